#!/usr/bin/env python3
"""Kills an agent with SIGKILL at 100 moments while clients change its registrations. Every second kill aims at a
compaction of its file. After each restart, the agent must have every acknowledged change, and report no damage.

    tests/system/storage/kills.py TIDINGS

Needs Linux, ip (iproute2), and the right to make a network namespace, in which everything runs.
"""

import contextlib
import json
import random
import sys
import tempfile
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from http.client import HTTPConnection, HTTPException
from pathlib import Path
from typing import Any

sys.path.append(str(Path(__file__).resolve().parents[1]))

from harness.agents import HTTP_PORT, Agent
from harness.hosts import only_loopback
from harness.waiting import until

KILLS = 100
KILLS_IN_COMPACTION_MIN = 10
CLIENTS = 8
IDS_OF_CLIENT = 16
CHANGES_MAX = 100_000
# Large entries fill the file soon, and make a compaction long enough to be hit.
PADDING = "x" * 4_000
ADDRESS = f"127.0.0.1:{HTTP_PORT}"
PATIENCE_S = 60
# A compaction is over within milliseconds.
LOOK_EVERY_S = 0.0002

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


@contextlib.contextmanager
def agent(program: str, folder: Path) -> Iterator[None]:
    with Agent(program, "a", "--cluster", "kills", "--data-dir", f"{folder}/data", log=folder / "agent.log") as started:
        started.wait_until("the agent listens", lambda: get("/v2/stats"), PATIENCE_S, LOOK_EVERY_S)
        yield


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
    until("the file is replaced", lambda: file.exists() and not temporary.exists(), PATIENCE_S, LOOK_EVERY_S)
    until("a compaction begins", temporary.exists, PATIENCE_S, LOOK_EVERY_S)


def kill_often(program: str, folder: Path) -> None:
    clients: list[Allowed] = [{f"s{client}-{n}": [None] for n in range(IDS_OF_CLIENT)} for client in range(CLIENTS)]
    file, temporary = folder / "data/services.jsonl", folder / "data/services.jsonl.new"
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
    only_loopback()
    with tempfile.TemporaryDirectory() as data:
        kill_often(sys.argv[1], Path(data))
