#!/usr/bin/env python3
"""Times a join, a change, a leave and a crash with real members on loopback and in the simulator, and compares them.

    benches/real_against_simulated.py TIDINGS TIDINGS_SIM [--members 20 50]

Prints the medians side by side. The exit code is that of `tidings-sim compare`: 1 unless each ratio is 0.7 to 1.4.
Needs root, optimised programs and idle cores. docs/design/simulator.md has the method.
"""

import argparse
import contextlib
import json
import os
import random
import statistics
import subprocess
import sys
import time
from collections.abc import Callable
from datetime import datetime
from pathlib import Path
from typing import Any

sys.path.append(str(Path(__file__).resolve().parents[1] / "tests/system"))

from harness.agents import GOSSIP_PORT, Agent, run_ahead
from harness.hosts import firewall
from harness.machine import Machine
from harness.waiting import until

# The gossip of a join ends in this time.
REST_S = 3
# Reading the events takes CPU time from the members, so it begins when they should be done.
READ_AFTER_S = 1
FAILURES = ("member_unreachable", "member_down")


class Cluster:
    """Members with one instance each. All but the first start at once, and join through the first."""

    def __init__(self, machine: Machine, size: int) -> None:
        self.machine = machine
        self.members = [self.start(0)]
        self.members[0].wait_until("the seed is ready", lambda: self.members[0].events("ready"))
        self.members += [self.start(number) for number in range(1, size - 1)]
        began = time.time()
        self.members.append(self.start(size - 1))
        self.join_ms = ms_until(began, self.members, lambda member: member.events("service_up")[size - 1 :])

    def start(self, number: int) -> Agent:
        options = f"--cluster timed --bind 127.0.0.1:{GOSSIP_PORT + number} --service name=web,id=web,addr=127.0.0.1:80"
        # Like a simulated member, it waits for no disk.
        options += " --no-data-dir"
        options += f" --join 127.0.0.1:{GOSSIP_PORT}" if number else ""
        return self.machine.launch(f"m{number}", *options.split(), port=None, is_observed=True)

    def time_news(self, cause: Callable[[Agent], None], *kinds: str) -> float:
        """Does something to the last member. Returns the milliseconds until all others have such an event about it."""
        *others, last = self.members
        # The rest varies, or each trial would begin in the same phase of the heartbeats.
        time.sleep(REST_S + random.random())
        known = {member: len(member.events(*kinds)) for member in others}
        began = time.time()
        cause(last)
        took = ms_until(began, others, lambda member: member.events(*kinds)[known[member] :])
        reported = {event["member"] for member in others for event in member.events(*kinds, *FAILURES)}
        assert reported == {last.name}, f"healthy members are among the reported ones: {reported}"
        return took

    def time_leave(self) -> float:
        took = self.time_news(lambda member: member.tell("leave"), "service_down")
        self.members.pop().wait(30)
        new = self.start(len(self.members))
        self.members.append(new)
        new.wait_until("a new member has joined", lambda: len(new.events("service_up")) >= len(self.members))
        return took

    def time_crash(self) -> float:
        """As in the simulator, the host falls silent: no error tells that the member's port is closed."""
        port = GOSSIP_PORT + len(self.members) - 1
        with contextlib.ExitStack() as silence:

            def crash(member: Agent) -> None:
                # nft takes some milliseconds, so the signal marks the beginning of the silence.
                member.pause()
                silence.enter_context(firewall(f"th dport {port} drop", f"th sport {port} drop"))

            return self.time_news(crash, *FAILURES)

    def kill(self) -> None:
        # One by one, each death would keep all others busy.
        for member in self.members:
            member.kill()
        for member in self.members:
            member.wait()


def ms_until(began: float, members: list[Agent], news: Callable[[Agent], list[dict[str, Any]]]) -> float:
    """The time until the last member has printed the first of its news."""
    time.sleep(READ_AFTER_S)
    until("all members have the news", lambda: all(map(news, members)), 60, READ_AFTER_S)
    return (max(datetime.fromisoformat(news(member)[0]["ts"]).timestamp() for member in members) - began) * 1000


def measure(machine: Machine, size: int, trials: int) -> list[dict[str, Any]]:
    """Each trial has a new cluster. The results have the format and the names that `tidings-sim compare` reads."""
    joins, changes, leaves, crashes = [], [], [], []
    for _ in range(trials):
        cluster = Cluster(machine, size)
        joins.append(cluster.join_ms)
        changes.append(cluster.time_news(lambda member: member.tell("update web tag=new"), "service_changed"))
        leaves.append(cluster.time_leave())
        crashes.append(cluster.time_crash())
        cluster.kill()

    def result(experiment: str, name: str, times: list[float]) -> dict[str, Any]:
        figure = {"name": name, "samples": len(times), "p50": statistics.median(times)}
        return {"experiment": experiment, "members": size, "by": "processes", "holds": True, "figures": [figure]}

    return [
        result("join", "the last view is complete", joins),
        result("change", "the last of the others tells it", changes),
        result("leave", "the last of the others drops it", leaves),
        result("crash", "killed: the last of the others tells it", crashes),
    ]


def simulate(simulator: Path, experiment: str, size: int, seeds: int, folder: Path) -> Path:
    file = folder / f"{experiment}-{size}.json"
    options = f"experiment {experiment} --nodes {size} --network loopback --seeds {seeds} --json"
    # The file says whether the experiment has passed, and `compare` refuses one that has not.
    subprocess.run([simulator, *options.split(), file], stdout=sys.stderr, check=False)
    return file


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("tidings")
    parser.add_argument("simulator", type=Path)
    parser.add_argument("--members", type=int, nargs="+", default=[20, 50], help="sizes, from 10; 20 and 50")
    parser.add_argument("--trials", type=int, default=20, help="real and simulated clusters of each size; 20")
    options = parser.parse_args()
    with Machine(options.tidings) as machine:
        run_ahead()
        real = [result for size in options.members for result in measure(machine, size, options.trials)]
        # The simulator uses all cores, and would starve the rest of the machine.
        os.sched_setscheduler(0, os.SCHED_OTHER, os.sched_param(0))
        measured = machine.folder / "real.json"
        measured.write_text(json.dumps(real))
        simulated = [
            simulate(options.simulator, one["experiment"], one["members"], options.trials, machine.folder)
            for one in real
        ]
        return subprocess.call([options.simulator, "compare", "--real", measured, "--simulated", *simulated])


if __name__ == "__main__":
    sys.exit(main())
