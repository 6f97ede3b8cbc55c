"""Times values, messages and queries in tidings, serf and chitchat, and counts lost messages. See README.md.

Arguments: the directory with the built members, and then `compare` or `load`. Needs root.

A member reads the commands `set VALUE`, `publish NAME`, `query NAME`, `load PER_SECOND` and `count`. It writes
`NANOSECONDS OBSERVER SUBJECT VALUE`: a member with its value or `-`, a message, or a query with its number of answers.
"""

import contextlib
import random
import re
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from processes import GROUP_BASE, MEMBERS, ProcessGroup, enter_new_network, holds_within, start_member

NAMES = [str(number) for number in range(1, MEMBERS + 1)]
PROGRAMS = {"tidings": "tidings-messaging", "serf": "serf-messaging", "chitchat": "chitchat"}
TRIALS = 15
TIMEOUT_S = 20
# serf repairs a miss when it exchanges its whole state with a member, every 30 s.
REPAIR_S = 45
FAULT_S = 20
MESSAGES_IN_FAULT = 200
LOAD_S = 300
LOAD_PER_SECOND = 200
KILLS = 5
LEFT, RIGHT = "127.0.1.1-127.0.1.8", "127.0.1.9-127.0.1.16"
PARTITION = [
    f"out meta skgid {GROUP_BASE + 1}-{GROUP_BASE + 8} meta mark set 1",
    f"out meta skgid {GROUP_BASE + 9}-{GROUP_BASE + 16} meta mark set 2",
    f"faults meta mark 1 ip daddr {RIGHT} drop",
    f"faults meta mark 2 ip daddr {LEFT} drop",
]
LOSS = ["faults numgen random mod 100 < 30 drop"]


class Cluster:
    """The members of one system, and what each has reported last."""

    def __init__(self, log: Path) -> None:
        self.log = log.open("w+")
        self.unread = ""
        self.members: dict[str, ProcessGroup] = {}
        self.reports: dict[tuple[str, str], tuple[str, float]] = {}
        self.drops = 0

    def tell(self, name: str, command: str) -> None:
        self.members[name].tell(command)

    def read(self) -> None:
        *lines, self.unread = (self.unread + self.log.read()).split("\n")
        for nanoseconds, observer, subject, value in map(str.split, lines):
            self.reports[observer, subject] = (value, int(nanoseconds) / 1e9)
            self.drops += value == "-"

    def missing(self, pairs: list[tuple[str, str]], value: str) -> int:
        self.read()
        return sum(self.reports.get(pair, ("", 0))[0] != value for pair in pairs)

    def timed(self, action: Callable[[], None], pairs: list[tuple[str, str]], value: str) -> float:
        """The milliseconds from the action until all pairs have the value; infinite after the timeout."""
        time.sleep(random.uniform(0.2, 1.2))
        began = time.time()
        action()
        if not holds_within(lambda: not self.missing(pairs, value), TIMEOUT_S):
            return float("inf")
        return (max(self.reports[pair][1] for pair in pairs) - began) * 1e3

    def heap_mib(self) -> float:
        statuses = (Path(f"/proc/{member.pid}/status").read_text() for member in self.members.values())
        return statistics.mean(int(re.findall(r"RssAnon:\s+(\d+)", status)[0]) for status in statuses) / 1024


@contextlib.contextmanager
def cluster_of(program: Path) -> Iterator[Cluster]:
    """Starts the members in a network namespace of this thread."""
    enter_new_network()
    with tempfile.TemporaryDirectory() as directory, contextlib.ExitStack() as running:
        reports = Path(directory, "reports")
        cluster = Cluster(reports)
        for name in NAMES:
            cluster.members[name] = running.enter_context(start_member(program, name, reports))
            time.sleep(0.5)
        time.sleep(10)
        yield cluster
        if ended := [name for name, member in cluster.members.items() if member.has_ended()]:
            raise ChildProcessError(f"the members {ended} of {program.name} have ended by themselves")


def trial(cluster: Cluster, row: str, number: int) -> float:
    name = NAMES[number % MEMBERS]
    others = [other for other in NAMES if other != name]
    command, pairs, value = {
        "value": (f"set {number}", [(other, name) for other in others], str(number)),
        "message": (f"publish m{number}", [(other, f"m{number}") for other in others], "1"),
        "query": (f"query q{number}", [(name, f"q{number}")], str(MEMBERS)),
    }[row]
    return cluster.timed(lambda: cluster.tell(name, command), pairs, value)


def lost_in(cluster: Cluster, fault: str, rules: list[str]) -> str:
    run("nft", "; ".join(f"add rule peers {rule}" for rule in rules))
    for number in range(MESSAGES_IN_FAULT):
        cluster.tell(NAMES[number % MEMBERS], f"publish {fault}{number}")
        time.sleep(FAULT_S / MESSAGES_IN_FAULT)
    run("nft", "flush chain peers faults")
    ended = time.time()
    pairs = [(name, f"{fault}{number}") for name in NAMES for number in range(MESSAGES_IN_FAULT)]
    holds_within(lambda: not cluster.missing(pairs, "1"), REPAIR_S)
    last = max(cluster.reports[pair][1] for pair in pairs if pair in cluster.reports) - ended
    return f"{cluster.missing(pairs, '1')} of {len(pairs)} deliveries lost; the last came {last:.1f} s after its end"


def compare(system: str, program: Path) -> list[str]:
    rows = {"tidings": ["message", "query", "value"], "serf": ["message", "query"], "chitchat": ["value"]}[system]
    lines = []
    with cluster_of(program) as cluster:
        for row in rows:
            if trial(cluster, row, TRIALS + 1) == float("inf"):
                raise TimeoutError(f"the first {row} of {system} has not arrived")
            times = [trial(cluster, row, number) for number in range(1, TRIALS + 1)]
            lines.append(f"{row:9} {system:8} median {statistics.median(times):.1f} ms, longest {max(times):.1f} ms")
        if "message" in rows:
            for fault, rules in [("loss", LOSS), ("partition", PARTITION)]:
                lines.append(f"{fault:9} {system:8} {lost_in(cluster, fault, rules)}")
    return lines


def load(program: Path) -> None:
    with cluster_of(program) as cluster:
        for name in NAMES:
            cluster.tell(name, f"load {LOAD_PER_SECOND / MEMBERS}")
        heaps = [cluster.heap_mib()]
        for _ in range(LOAD_S // 30):
            time.sleep(30)
            heaps.append(cluster.heap_mib())
        for name in NAMES:
            cluster.tell(name, "count")
        time.sleep(1)
        cluster.read()
        delivered, notices = (
            [int(cluster.reports[name, row][0]) for name in NAMES] for row in ["delivered", "notices"]
        )
        print(f"each got at least {min(delivered)} messages; {sum(notices)} notices; {cluster.drops} wrong verdicts")
        print("heap of a member every 30 s, in MiB:", " ".join(f"{heap:.1f}" for heap in heaps))
        times = [time_kill(cluster, name) for name in NAMES[-KILLS:]]
        print(f"a kill is known to all: median {statistics.median(times):.1f} ms, longest {max(times):.1f} ms")


def time_kill(cluster: Cluster, name: str) -> float:
    time.sleep(3)
    victim = cluster.members.pop(name)
    return cluster.timed(victim.kill, [(other, name) for other in cluster.members], "-")


def run(*command: str) -> None:
    subprocess.run(command, check=True, timeout=TIMEOUT_S)


def main() -> None:
    if len(sys.argv) != 3 or sys.argv[2] not in ("compare", "load"):
        sys.exit(__doc__)
    programs = {system: Path(sys.argv[1], program).resolve() for system, program in PROGRAMS.items()}
    if sys.argv[2] == "load":
        load(programs["tidings"])
        return
    with ThreadPoolExecutor(len(programs)) as pool:
        print("\n".join(sorted(line for lines in pool.map(compare, programs, programs.values()) for line in lines)))


if __name__ == "__main__":
    main()
