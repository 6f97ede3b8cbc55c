#!/usr/bin/env python3
"""Kills an agent with SIGKILL at 100 moments while clients change its registrations. Every second kill aims at a
compaction of its file. After each restart, the agent must have every acknowledged change, and report no damage.

    tests/system/storage/kills.py TIDINGS

Needs Linux, ip (iproute2), and the right to make a network namespace, in which everything runs.
"""

import contextlib
import json
import os
import random
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from http.client import HTTPConnection, HTTPException
from pathlib import Path
from typing import Any

KILLS = 100
KILLS_IN_COMPACTION_MIN = 10
CLIENTS = 8
IDS_OF_CLIENT = 16
CHANGES_MAX = 100_000
# Large entries fill the file soon, and make a compaction long enough to be hit.
PADDING = "x" * 4_000
ADDRESS = "127.0.0.1:8500"
PATIENCE_S = 60

# By id: the acknowledged version, and that of a request without an answer. None means not registered.
Allowed = dict[str, list[str | None]]


def ask(connection: HTTPConnection, method: str, path: str, body: object = None) -> Any:
    connection.request(method, path, None if body is None else json.dumps(body))
    response = connection.getresponse()
    answer = response.read()
    if response.status != 200:
        sys.exit(f"FAILED: {path}: {response.status} {answer!r}")
    return json.loads(answer or "null")


def get(path: str) -> Any:
    with contextlib.closing(HTTPConnection(ADDRESS, timeout=PATIENCE_S)) as connection:
        return ask(connection, "GET", path)


def until(what: str, is_so: Callable[[], bool]) -> None:
    end = time.monotonic() + PATIENCE_S
    while not is_so():
        if time.monotonic() > end:
            sys.exit(f"FAILED: waited {PATIENCE_S} s until {what}")
        time.sleep(0.0002)


def is_listening() -> bool:
    with contextlib.suppress(OSError):
        return bool(get("/v2/stats"))
    return False


@contextlib.contextmanager
def agent(program: str, folder: Path) -> Iterator[None]:
    options = f"node --name a --cluster kills --bind 127.0.0.1:7900 --http {ADDRESS}".split()
    quiet = subprocess.DEVNULL
    command = [program, *options, "--data-dir", str(folder)]
    process = subprocess.Popen(command, env={}, stdin=quiet, stdout=quiet, stderr=quiet)
    try:
        until("the agent listens", is_listening)
        yield
    finally:
        process.kill()
        process.wait()


def change(allowed: Allowed, seed: str) -> int:
    """Registers and withdraws instances until the agent is gone. Returns the number of acknowledged changes."""
    draw = random.Random(seed)
    with contextlib.closing(HTTPConnection(ADDRESS, timeout=PATIENCE_S)) as connection:
        for number in range(CHANGES_MAX):
            name = draw.choice(list(allowed))
            version = None if allowed[name][0] and draw.random() < 0.25 else f"{seed}.{number}"
            allowed[name].append(version)
            body = {"Name": name, "Port": 80, "Meta": {"v": version, "padding": PADDING}, "Check": {"TTL": "1h"}}
            try:
                ask(connection, "PUT", f"/v1/agent/service/{'register' if version else f'deregister/{name}'}", body)
            except (OSError, HTTPException):
                return number
            allowed[name] = [version]
    sys.exit("FAILED: the agent was not killed")


def verify(clients: list[Allowed]) -> None:
    found = {name: service["Meta"]["v"] for name, service in get("/v1/agent/services").items()}
    for allowed in clients:
        for name, versions in allowed.items():
            if found.get(name) not in versions:
                sys.exit(f"FAILED: {name} has the version {found.get(name)}, and not one of {versions}")
            allowed[name] = [found.get(name)]
    if get("/v2/stats")["stats"]["agent_entries_lost"]:
        sys.exit("FAILED: the agent reports a damaged file")


def wait_for_compaction(file: Path, temporary: Path) -> None:
    """The temporary file of an earlier kill stays until the next compaction has ended."""
    until("the file is replaced", lambda: file.exists() and not temporary.exists())
    until("a compaction begins", temporary.exists)


def kill_often(program: str, folder: Path) -> None:
    clients: list[Allowed] = [{f"s{client}-{n}": [None] for n in range(IDS_OF_CLIENT)} for client in range(CLIENTS)]
    file, temporary = folder / "services.jsonl", folder / "services.jsonl.new"
    draw = random.Random(1)
    acknowledged = 0
    in_compaction = 0
    for kill in range(KILLS):
        began = time.time()
        with ThreadPoolExecutor(CLIENTS) as pool, agent(program, folder):
            verify(clients)
            changing = [pool.submit(change, allowed, f"{kill}.{n}") for n, allowed in enumerate(clients)]
            time.sleep(draw.uniform(0, 0.3))
            if kill % 2:
                wait_for_compaction(file, temporary)
        acknowledged += sum(client.result() for client in changing)
        in_compaction += temporary.exists() and temporary.stat().st_mtime > began
    with agent(program, folder):
        verify(clients)
    print(f"{KILLS} kills, {in_compaction} of them during a compaction, lost none of {acknowledged:,} changes")
    if in_compaction < KILLS_IN_COMPACTION_MIN:
        sys.exit("FAILED: too few kills have hit a compaction")


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    if "KILLS_ISOLATED" not in os.environ:
        unshare = ["unshare", "-n" if os.geteuid() == 0 else "-rn"]
        os.execvpe("unshare", [*unshare, sys.executable, *sys.argv], {**os.environ, "KILLS_ISOLATED": "1"})
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    with tempfile.TemporaryDirectory() as data:
        kill_often(sys.argv[1], Path(data))
