"""The tests that are written in Python. Run one as a module, in the top folder: `python3 -m tests.system.service_with_folders.cases`."""
