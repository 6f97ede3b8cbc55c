#!/usr/bin/env python3
"""Runs 30 agents for an hour under constant changes and restarts, and fails if their memory grows in the second half.

    benches/soak.py TIDINGS [--minutes 60]

Each agent has 50 instances. Twenty times a second, one gets another weight, or is replaced by one with a new id. Every
15 s an agent is killed or stopped, and starts again as a new member. Five agents are never restarted, answer a query
for each change, and are measured.

Needs Linux, ip (iproute2), and the right to make a network namespace, in which everything runs.
"""

import argparse
import contextlib
import itertools
import random
import signal
import statistics
import sys
import time
from collections.abc import Iterator
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "tests/system"))

from agents import Agent, ask, wait_until
from harness.hosts import only_loopback

AGENTS = 30
MEASURED = 5
INSTANCES = 50
SERVICES = 40
CHANGES_PER_SECOND = 20
RESTART_EVERY_S = 15
END_WAIT_S = 30
# The last sixth of the run may need this much more memory than the sixth after the middle.
GROWTH_MAX = 1.03


class Owner:
    """An agent with the ids of its instances."""

    def __init__(self, program: str, number: int, serials: Iterator[int]) -> None:
        self.stack = contextlib.ExitStack()
        self.agent = Agent(self.stack, program, number, joins=number > 0)
        self.serials = serials
        self.ids = [self.register() for _ in range(INSTANCES)]

    def register(self) -> str:
        serial = next(self.serials)
        self.agent.tell(f"register name=service-{serial % SERVICES},id=i{serial},addr=10.1.0.1:8080,meta.n={serial}\n")
        return f"i{serial}"

    def change(self, chance: random.Random) -> None:
        index = chance.randrange(INSTANCES)
        if chance.random() < 0.5:
            self.agent.tell(f"update {self.ids[index]} weight={chance.randrange(1, 1_000)}\n")
        else:
            self.agent.tell(f"withdraw {self.ids[index]}\n")
            self.ids[index] = self.register()

    def end(self, how: signal.Signals) -> None:
        self.agent.process.send_signal(how)
        self.agent.process.wait(END_WAIT_S)
        self.stack.close()


def churn(owners: list[Owner], chance: random.Random) -> None:
    deadline = time.monotonic() + RESTART_EVERY_S
    while time.monotonic() < deadline:
        chance.choice(owners).change(chance)
        ask(chance.randrange(MEASURED), f"/v1/health/service/service-{chance.randrange(SERVICES)}")
        time.sleep(1 / CHANGES_PER_SECOND)


def soak(owners: list[Owner], program: str, minutes: int) -> list[float]:
    """Returns the mean heap of the measured agents in MB, after each restart."""
    serials, chance = itertools.count(), random.Random(1)
    owners.extend(Owner(program, number, serials) for number in range(AGENTS))
    wait_until("all are ready", lambda: all(owner.agent.is_ready() for owner in owners))
    heaps = []
    deadline = time.monotonic() + minutes * 60
    while time.monotonic() < deadline:
        churn(owners, chance)
        for owner in owners:
            owner.agent.read_output()
        number = chance.randrange(MEASURED, AGENTS)
        owners[number].end(chance.choice([signal.SIGKILL, signal.SIGTERM]))
        owners[number] = Owner(program, number, serials)
        heaps.append(statistics.mean(owner.agent.heap_bytes() for owner in owners[:MEASURED]) / 1e6)
        print(f"{len(heaps)} restarts: {heaps[-1]:.2f} MB", file=sys.stderr, flush=True)
    return heaps


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("tidings")
    parser.add_argument("--minutes", type=int, default=60, choices=range(2, 1_441), metavar="2..1440")
    arguments = parser.parse_args()
    only_loopback()
    owners: list[Owner] = []
    try:
        heaps = soak(owners, arguments.tidings, arguments.minutes)
    finally:
        for owner in owners:
            owner.stack.close()
    sixths = [statistics.median(heaps[part * len(heaps) // 6 : (part + 1) * len(heaps) // 6]) for part in range(6)]
    print(f"MB of heap, median of each sixth of the run: {', '.join(f'{heap:.2f}' for heap in sixths)}")
    if sixths[5] > GROWTH_MAX * sixths[3]:
        sys.exit("memory grows in the second half")


if __name__ == "__main__":
    main()
