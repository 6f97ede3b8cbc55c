"""Times idle servers from SIGTERM until their port closes, and until they have ended, for two builds in turn.

    python idle_drain.py BUILD BUILD

Each BUILD is a folder with the package for Python as `tidings`, and that for Node.js as `node_modules/tidings`. Use the
interpreter that `.ci/bindings --build` prints. A caller keeps one idle connection to each server.
"""

import contextlib
import http.client
import os
import random
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

RUNS = 15
SEED = "127.0.0.1:17900"
PORT = 18000
TIMEOUT_S = 30
FILES = {
    "gunicorn.conf.py": "from tidings.gunicorn import registering\nwhen_ready = registering('web')",
    "app.py": "def app(_, start): start('200 OK', []); return []",
}
NODE = f"""const {{ Member, serve }} = require("tidings");
const server = http.createServer((_, response) => response.end());
Member.start().then((member) => serve(member, "web", server.listen({PORT}, "127.0.0.1")))"""
UVICORN = f"""import tidings.uvicorn, uvicorn, starlette.applications as apps
tidings.uvicorn.Server(uvicorn.Config(apps.Starlette(), port={PORT}), tidings.AsyncMember(), "web").run()"""
SERVERS = {
    "Node.js": ["node", "-e", NODE],
    "uvicorn": [sys.executable, "-c", UVICORN],
    "gunicorn": [sys.executable, "-m", "gunicorn", f"--bind=127.0.0.1:{PORT}", "app:app"],
}


def is_listening() -> bool:
    with socket.socket() as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            probe.bind(("127.0.0.1", PORT))
        except OSError:
            return True
        return False


def start(stack: contextlib.ExitStack, command: list[str], build: Path, **variables: str) -> subprocess.Popen[bytes]:
    variables |= {"PYTHONPATH": str(build), "NODE_PATH": str(build / "node_modules")}
    variables |= {"PATH": os.environ["PATH"], "HOME": os.getcwd()}
    process = subprocess.Popen(command, env=variables, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
    stack.callback(stack.enter_context(process).kill)
    return process


def measure(command: list[str], build: Path) -> tuple[float, float]:
    watching = "import tidings, time; m = tidings.Member().start(); print(); m.discover('web'); print(); time.sleep(60)"
    with contextlib.ExitStack() as stack:
        seen = start(stack, [sys.executable, "-uc", watching], build, TIDINGS_BIND=SEED).stdout
        assert seen and seen.readline()
        server = start(stack, command, build, TIDINGS_JOIN=SEED)
        assert seen.readline(), "the server has not registered"
        connection = stack.enter_context(contextlib.closing(http.client.HTTPConnection("127.0.0.1", PORT)))
        connection.request("GET", "/")
        connection.getresponse().read()
        # uvicorn looks for signals every 100 ms.
        time.sleep(0.2 + 0.1 * random.random())
        began = time.monotonic()
        server.terminate()
        times = []
        for goes_on in (is_listening, lambda: server.poll() is None):
            while goes_on():
                assert time.monotonic() < began + TIMEOUT_S, "the server does not end"
                time.sleep(0.001)
            times.append(1e3 * (time.monotonic() - began))
        return times[0], times[1]


def main() -> None:
    builds = [Path(one).resolve() for one in sys.argv[1:]]
    with tempfile.TemporaryDirectory() as folder, contextlib.chdir(folder):
        for name, text in FILES.items():
            Path(name).write_text(text)
        for name, command in SERVERS.items():
            runs = [[measure(command, build) for build in builds] for _ in range(RUNS)]
            for build, times in zip(builds, zip(*runs)):
                closed, ended = map(statistics.median, zip(*times))
                print(f"{name}, {build.name}: the port closes after {closed:.0f} ms, it ends after {ended:.0f}")


main()
