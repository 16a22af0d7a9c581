"""The smallest application with a database and files: an upload is a file and a row. It runs on the hosts."""

import os
import subprocess
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path


def sql(text: str) -> bool:
    login = {"PGPASSWORD": Path("/etc/album.password").read_text().strip(), "PATH": "/usr/bin"}
    program = str(max(Path("/usr/lib/postgresql").glob("*/bin/psql")))
    command = [program, "-Xqw", "-h", "localhost", "-U", "album", "-c", text]
    return subprocess.run(command, env=login, capture_output=True, check=False).returncode == 0


class Handler(BaseHTTPRequestHandler):
    def answer(self, is_done: bool) -> None:
        self.send_response(200 if is_done else 500)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def do_GET(self) -> None:
        self.answer(sql("select 1 from uploads limit 1"))

    def do_POST(self) -> None:
        name = f"N{int(self.path[1:])}.txt"
        with open(f"/srv/album/{name}", "w") as file:
            file.write(name)
            file.flush()
            os.fsync(file.fileno())
        self.answer(sql(f"insert into uploads values ('{name}')"))


ThreadingHTTPServer(("", 80), Handler).serve_forever()
