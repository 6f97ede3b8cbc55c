#!/usr/bin/env python3
"""Compares partitions of nine real members, each in a network namespace, with the same ones in the simulator.

Each real member has a caller, which sends UDP calls in turn to the others that its member reports as reachable. It
needs root, ip and nft. The exit code is 1 if a median differs by more than 30 %, and for times also by over 100 ms,
and by more than chance explains.
"""

import argparse
import contextlib
import itertools
import json
import math
import random
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from concurrent.futures import Future, ProcessPoolExecutor
from datetime import datetime
from pathlib import Path
from typing import NamedTuple

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "tests/system"))

from harness.hosts import LIBC, Host, Network, checked, inside, isolate, with_port

MEMBERS = 9
INTERVALS = ["450ms", "2s"]
START_WITHIN_S = 2
REST_S = 12
PARTITION_S = 10
TIMELINE_S = 15
# Runs overlap, but their busy moments do not: members that wait for a core allow for stalls, and notice later.
RUNS_APART_S = 6
CALL_EVERY_S = 0.02
CALL_PORT = 8080
CLONE_NEWNS = 0x20000
DIFFERENCE_SHARE_MAX = 0.3
DIFFERENCE_MS_MAX = 100
FIGURES = {
    "fault1_noticed_first_ms": "first noticed",
    "fault1_noticed_last_ms": "noticed by all",
    "fault1_healed_ms": "healed",
    "fault1_calls_lost_share": "lost calls",
}
Figures = dict[str, float]


class Partition(NamedTuple):
    name: str
    step: str
    # The senders and receivers between which packets are dropped.
    dropped: list[tuple[int, int]]


PAIRS = list(itertools.permutations(range(MEMBERS), 2))
PARTITIONS = [
    Partition("five to four", 'split = "5-8"', [(a, b) for a, b in PAIRS if a // 5 != b // 5]),
    Partition("three-way", 'split = ["0-2", "3-5"]', [(a, b) for a, b in PAIRS if a // 3 != b // 3]),
    Partition("one-way", 'cut = { from = "5-8", to = "0-4" }', [(a, b) for a, b in PAIRS if a >= 5 > b]),
]


def ip_of(member: int) -> str:
    return f"10.9.0.{member + 1}"


class Caller:
    """Calls the other members, and answers their calls."""

    def __init__(self, host: Host) -> None:
        self.agent = host.agent
        self.reachable: set[int] = set()
        # The time, the member, and whether it is reachable.
        self.changes: list[tuple[float, int, bool]] = []
        self.calls = 0
        self.answers = 0
        with inside(host.namespace):
            self.socket = host.network.enter_context(socket.socket(type=socket.SOCK_DGRAM | socket.SOCK_NONBLOCK))
        self.socket.bind((host.ip, CALL_PORT))

    def follow_view(self) -> None:
        for event in self.agent.new_events():
            is_reachable = event["event"] in ("member_up", "member_reachable")
            is_out = event["event"] in ("member_suspect", "member_unreachable", "member_down")
            if (is_reachable or is_out) and event["member"] != self.agent.name:
                member = int(event["member"].removeprefix("n"))
                self.changes.append((datetime.fromisoformat(event["ts"]).timestamp(), member, is_reachable))
                self.reachable = self.reachable | {member} if is_reachable else self.reachable - {member}

    def call(self) -> None:
        self.follow_view()
        self.calls += 1
        if callees := sorted(self.reachable):
            self.socket.sendto(b"call", (ip_of(callees[self.calls % len(callees)]), CALL_PORT))

    def receive(self) -> None:
        with contextlib.suppress(BlockingIOError):
            for _ in range(2 * MEMBERS):
                text, sender = self.socket.recvfrom(16)
                if text == b"call":
                    self.socket.sendto(b"answer", sender)
                else:
                    self.answers += 1

    def reports_ms(self, member: int, is_reachable: bool, since: float) -> list[float]:
        return [(at - since) * 1e3 for at, *change in self.changes if at > since and change == [member, is_reachable]]


def call_until(end: float, callers: list[Caller]) -> None:
    while time.time() < end:
        for caller in callers:
            caller.call()
        # First the calls arrive, and then their answers.
        for caller in callers * 2:
            caller.receive()
        time.sleep(CALL_EVERY_S - time.time() % CALL_EVERY_S)


def start_members(network: Network, interval: str) -> list[Caller]:
    hosts = [Host(network, ip_of(member)) for member in range(MEMBERS)]
    starts = sorted(time.time() + random.uniform(0, START_WITHIN_S) for _ in hosts)
    for member, host in enumerate(hosts):
        time.sleep(max(0, starts[member] - time.time()))
        join = ["--join", with_port(ip_of(0))] if member else []
        host.start(f"n{member}", "--tuning", f"probe_interval={interval}", *join, is_observed=True)
    callers = [Caller(host.wait_until_ready()) for host in hosts]
    time.sleep(REST_S)
    return callers


def real_run(program: str, partition: Partition, interval: str) -> Figures:
    # Each network mounts its own /etc/hosts.
    checked(LIBC.unshare(CLONE_NEWNS))
    with Network(program) as network:
        callers = start_members(network, interval)
        network.drop_only([f"ip saddr {ip_of(a)} ip daddr {ip_of(b)}" for a, b in partition.dropped])
        began = time.time()
        call_until(began + PARTITION_S, callers)
        # The rules are gone before nft ends, so a quick healing would otherwise be missed.
        ended = time.time()
        network.drop_only([])
        call_until(began + TIMELINE_S, callers)
    separated = {pair for a, b in partition.dropped for pair in [(a, b), (b, a)]}
    noticed = [min(callers[a].reports_ms(b, False, began), default=math.inf) for a, b in separated]
    healed = [max(callers[a].reports_ms(b, True, ended), default=math.inf) for a, b in separated]
    lost = 1 - sum(caller.answers for caller in callers) / sum(caller.calls for caller in callers)
    figures = dict(zip(FIGURES, [min(noticed), max(noticed), max(healed), lost], strict=True))
    print(partition.name, interval, *(written(*figure) for figure in figures.items()), sep="; ", file=sys.stderr)
    return figures


def simulated_run(simulator: str, partition: Partition, interval: str, seed: int) -> Figures:
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "s.toml").write_text(f"""
            lasts = "{TIMELINE_S}s"
            topology = {{ nodes = {MEMBERS}, start_within = "{START_WITHIN_S}s", rests = "{REST_S}s" }}
            tuning.probe_interval = "{interval}"
            workload.instances = 0
            timeline = [{{ lasts = "{PARTITION_S}s", {partition.step} }}]""")
        command = [simulator, "run", f"{folder}/s.toml", f"--seed={seed}", f"--result={folder}/result.json"]
        subprocess.run(command, stdout=subprocess.DEVNULL, check=True, timeout=60)
        figures = json.loads(Path(folder, "result.json").read_text())["figures"]
    return {name: figures.get(name, math.inf) for name in FIGURES}


def written(name: str, value: float) -> str:
    return f"{value:.0f} ms" if name.endswith("_ms") else f"{value * 100:.1f} %"


def is_likely_median(median: float, runs: int, ascending: list[float]) -> bool:
    """Whether the median lies within the range that 95 % of the medians of so many runs of these values have.

    With an interval of 2 s, two sides heal either within a second or after three, so few runs can have either median.
    """
    outside = int(len(ascending) * max(0, 0.5 - 0.98 / math.sqrt(runs)))
    return ascending[outside] <= median <= ascending[-1 - outside]


def cell(name: str, real_runs: list[Figures], simulated_runs: list[Figures]) -> str:
    real = statistics.median(run[name] for run in real_runs)
    values = sorted(run[name] for run in simulated_runs)
    simulated = statistics.median(values)
    allowed = max(real * DIFFERENCE_SHARE_MAX, DIFFERENCE_MS_MAX if name.endswith("_ms") else 0)
    is_chance = is_likely_median(real, len(real_runs), values)
    agrees = math.isfinite(real) and (abs(real - simulated) <= allowed or is_chance)
    return f"{written(name, real)} / {written(name, simulated)}{'' if agrees else ' (differs)'}"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", help="an optimised tidings")
    parser.add_argument("simulator", help="tidings-sim")
    # With an interval of 2 s, the times of single runs differ by a factor of four.
    parser.add_argument("--runs", type=int, default=15, help="real runs of each case")
    parser.add_argument("--seeds", type=int, default=100, help="simulated runs of each case")
    options = parser.parse_args()
    isolate()
    cases = list(itertools.product(PARTITIONS, INTERVALS))
    futures: list[list[Future[Figures]]] = [[] for _ in cases]
    with ProcessPoolExecutor(len(cases)) as pool:
        for case, runs in list(zip(cases, futures, strict=True)) * options.runs:
            runs.append(pool.submit(real_run, options.program, *case))
            time.sleep(RUNS_APART_S)
    lines = [["partition", "`probe_interval`", *FIGURES.values()]]
    for (partition, interval), runs in zip(cases, futures, strict=True):
        real = [run.result() for run in runs]
        simulated = [simulated_run(options.simulator, partition, interval, seed + 1) for seed in range(options.seeds)]
        lines.append([partition.name, interval, *(cell(name, real, simulated) for name in FIGURES)])
    table = "\n".join(f"| {' | '.join(line)} |" for line in lines)
    print(table)
    return int("differs" in table)


if __name__ == "__main__":
    sys.exit(main())
