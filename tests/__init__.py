"""The tests that are written in Python. `sh tests/run pytest` runs them."""
