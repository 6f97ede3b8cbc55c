#!/usr/bin/env python3
"""Pauses and crashes real members, does the same in the simulator, and compares ejections and detection time.

  benches/pauses.py measure target/release/tidings real.json --pauses-of process
  benches/pauses.py compare target/release/tidings-sim real.json

`measure` starts members in a network namespace of their own (Linux, with nft). For --lasts seconds it pauses one random
member after the other. Then the pauses continue, and hosts crash as well. The members and this script run ahead of all
other processes, as with `chrt -f 1`, if that is allowed.

A paused process gets SIGSTOP, and its kernel still accepts connections. For a paused machine, the TCP packets of its
port are dropped too, so nothing answers. Its datagrams wait, as in the queue of a virtual machine and in the simulator.
A crashed host is a paused machine whose member never continues: it is killed later, and started again.

`compare` writes the same faults as a scenario and simulates it. The exit code is 1 if real and simulated figures differ
by more than a factor of 1.5, unless both counts of ejections are near zero. It is 2 if there is nothing to compare.

A member is ejected if it runs and another member reports it as unreachable or down. That counts once, until all members
count it as reachable again. Ejections are counted until the first crash. The detection time is the time from a crash
until the last member has reported it.
"""

import argparse
import json
import math
import random
import re
import signal
import statistics
import subprocess
import sys
import tempfile
import time
from collections import defaultdict
from collections.abc import Callable
from dataclasses import asdict, dataclass
from datetime import datetime
from pathlib import Path
from typing import Literal

sys.path.append(str(Path(__file__).resolve().parents[1] / "tests/system"))

from harness.agents import Agent, run_ahead
from harness.hosts import only_loopback, shell
from harness.waiting import until

FACTOR_MAX = 1.5
# Ejections are near zero if no more than this share of the pauses causes one.
NEAR_ZERO_PER_PAUSE = 0.02
JOIN_WITHIN_S = 30
# Between the join and the first fault, so that the gossip of the join ends.
REST_S = 15
# The shortest time from the end of a pause or a restart to the next fault of the same member.
RECOVERY_S = 1.0
# By this time, the members should have learned how long their machines pause.
LEARNED_AFTER_S = 120
# nft takes some milliseconds, so it runs this long before SIGSTOP, which marks the beginning of a fault.
FIREWALL_LEAD_S = 0.1
FIREWALL = """table ip pauses {
    set silent { type inet_service; }
    chain in { type filter hook input priority 0; tcp dport @silent drop; tcp sport @silent drop; }
}"""
FIRST_PORT = 7900
GONE = ("member_unreachable", "member_down")
BACK = ("member_up", "member_reachable")

# The names of the simulator's steps.
Kind = Literal["stop", "freeze", "crash"]
PAUSE_OF: dict[str, Kind] = {"process": "stop", "machine": "freeze"}


class NotMeasured(Exception):
    """The experiment gave no figures."""


@dataclass
class Fault:
    """A pause or a crash of a member. Times are in seconds from the beginning of the timeline."""

    kind: Kind
    member: int
    at: float
    lasts: float

    def is_near(self, other: Fault) -> bool:
        return self.at < other.at + other.lasts + RECOVERY_S and other.at < self.at + self.lasts + RECOVERY_S


@dataclass
class Report:
    """A member has printed that another one is gone, or that it is back."""

    at: float
    observer: int
    subject: int
    is_gone: bool


@dataclass
class Measurement:
    """All that `compare` needs to know of a run with real members."""

    members: int
    tuning: list[str]
    pauses_of: str
    # The length of the first phase, which has only pauses.
    pauses_last: float
    faults: list[Fault]
    reports: list[Report]

    @staticmethod
    def read(path: Path) -> Measurement:
        saved = json.loads(path.read_text())
        faults, reports = [Fault(**one) for one in saved["faults"]], [Report(**one) for one in saved["reports"]]
        return Measurement(**{**saved, "faults": faults, "reports": reports})

    def first_phase(self) -> list[Fault]:
        return [fault for fault in self.faults if fault.kind != "crash" and fault.at < self.pauses_last]

    def ejections(self, since: float = 0) -> int:
        crashes_begin = min(fault.at for fault in self.faults if fault.kind == "crash")
        count = 0
        observers: defaultdict[int, set[int]] = defaultdict(set)
        for report in (report for report in self.reports if 0 <= report.at < crashes_begin):
            if report.is_gone:
                count += report.at >= since and not observers[report.subject]
                observers[report.subject].add(report.observer)
            else:
                observers[report.subject].discard(report.observer)
        return count

    def detection_ms(self, crash: Fault) -> float:
        """The time until the last member reported the crash. Infinite if one did not before the restart."""
        waiting = set(range(self.members)) - {crash.member}
        for report in self.reports:
            if report.is_gone and report.subject == crash.member and crash.at <= report.at < crash.at + crash.lasts:
                waiting.discard(report.observer)
                if not waiting:
                    return (report.at - crash.at) * 1000
        return math.inf


class Cluster:
    """Real members, which print their events to files in `folder`."""

    def __init__(self, program: Path, tuning: list[str], folder: Path) -> None:
        self.program, self.tuning, self.folder = program, tuning, folder
        self.processes: dict[int, Agent] = {}

    def start(self, member: int) -> None:
        options = ["--cluster", "pauses", "--bind", f"127.0.0.1:{FIRST_PORT + member}", "--data-dir", str(member)]
        options += ["--join", f"127.0.0.1:{FIRST_PORT}"] if member else []
        options += [f"--tuning={setting}" for setting in self.tuning]
        log = self.folder / f"{member}.log"
        self.processes[member] = Agent(
            self.program, str(member), *options, log=log, cwd=self.folder, port=None, is_observed=True
        )

    def send(self, member: int, sent: signal.Signals) -> None:
        self.check_all_run()
        self.processes[member].send_signal(sent)

    def set_silent(self, member: int, is_silent: bool) -> None:
        shell(f"nft {'add' if is_silent else 'delete'} element ip pauses silent {{ {FIRST_PORT + member} }}")

    def restart(self, member: int) -> None:
        self.send(member, signal.SIGKILL)
        self.processes[member].wait()
        self.start(member)

    def kill_all(self) -> None:
        for process in self.processes.values():
            process.kill()
            process.wait()

    def check_all_run(self) -> None:
        for member, process in self.processes.items():
            if process.poll() is not None:
                raise NotMeasured(f"member {member} has ended:\n{(self.folder / f'{member}.log').read_text()}")

    def wait_until_joined(self) -> None:
        def have_joined() -> bool:
            self.check_all_run()
            return len({(report.observer, report.subject) for report in self.reports(0)}) >= len(self.processes) ** 2

        until("the members find each other", have_joined, JOIN_WITHIN_S, 0.5)

    def reports(self, began: float) -> list[Report]:
        """What the members have reported so far, by time from the Unix time `began`."""
        reports = []
        for member in self.processes:
            # The last line may be incomplete.
            for line in (self.folder / f"{member}.jsonl").read_text().split("\n")[:-1]:
                event = json.loads(line)
                if event["event"] in GONE + BACK:
                    at = datetime.fromisoformat(event["ts"]).timestamp() - began
                    reports.append(Report(at, member, int(event["member"]), event["event"] in GONE))
        return sorted(reports, key=lambda report: report.at)


def plan(options: argparse.Namespace) -> list[Fault]:
    """Draws the faults. Their times vary, or each member would meet all of them in the same phase of its heartbeat."""
    rng = random.Random(options.seed)
    faults: list[Fault] = []

    def add(kind: Kind, at: float, lasts: float, members: range) -> None:
        fault = Fault(kind, 0, round(at, 3), lasts)
        busy = {other.member for other in faults if other.is_near(fault)}
        free = [member for member in members if member not in busy]
        if not free:
            raise NotMeasured("no member is left to pause: use more --members, or a longer --pause-every")
        fault.member = rng.choice(free)
        faults.append(fault)

    crashes_begin = options.lasts + options.pause_ms / 1000 + options.crash_every
    for number in range(options.crashes):
        at = crashes_begin + (number + rng.uniform(0, 0.1)) * options.crash_every
        # The others join through member 0.
        add("crash", at, options.crash_every * 0.6, range(1, options.members))
    for number in range(int((crashes_begin + options.crashes * options.crash_every) / options.pause_every)):
        at = (number + rng.uniform(0, 0.5)) * options.pause_every
        if not options.lasts <= at < crashes_begin:
            add(PAUSE_OF[options.pauses_of], at, options.pause_ms / 1000, range(options.members))
    return sorted(faults, key=lambda fault: fault.at)


def inject(faults: list[Fault], cluster: Cluster, began: float) -> None:
    """Injects the faults, and sets the times of each to when it really began and ended."""

    def silence(fault: Fault) -> None:
        cluster.set_silent(fault.member, True)

    def stop(fault: Fault) -> None:
        cluster.send(fault.member, signal.SIGSTOP)
        fault.at = time.time() - began

    def end(fault: Fault) -> None:
        if fault.kind != "crash":
            cluster.send(fault.member, signal.SIGCONT)
        fault.lasts = time.time() - began - fault.at
        if fault.kind != "stop":
            cluster.set_silent(fault.member, False)
        if fault.kind == "crash":
            cluster.restart(fault.member)

    steps: list[tuple[float, Callable[[Fault], None], Fault]] = [(fault.at, stop, fault) for fault in faults]
    steps += [(fault.at - FIREWALL_LEAD_S, silence, fault) for fault in faults if fault.kind != "stop"]
    steps += [(fault.at + fault.lasts, end, fault) for fault in faults]
    for at, act, fault in sorted(steps, key=lambda step: step[0]):
        time.sleep(max(0.0, began + at - time.time()))
        act(fault)


def measure(options: argparse.Namespace) -> bool:
    faults = plan(options)
    only_loopback()
    shell(f"nft '{FIREWALL}'")
    run_ahead()
    # Opened first, so that a wrong path does not waste the run.
    with options.results.open("w") as results, tempfile.TemporaryDirectory() as folder:
        cluster = Cluster(options.tidings.resolve(), options.tuning, Path(folder))
        try:
            for member in range(options.members):
                cluster.start(member)
            cluster.wait_until_joined()
            print(f"{options.members} members have joined; this takes {REST_S + faults[-1].at:.0f} s", file=sys.stderr)
            began = time.time() + REST_S
            inject(faults, cluster, began)
            reports = cluster.reports(began)
        finally:
            cluster.kill_all()
        measurement = Measurement(options.members, options.tuning, options.pauses_of, options.lasts, faults, reports)
        json.dump(asdict(measurement), results)
    return True


def scenario(real: Measurement, faults: list[Fault]) -> str:
    """The text of a scenario with the members and settings of a measurement, and these faults."""
    lasts = math.ceil(max(fault.at + fault.lasts for fault in faults) + RECOVERY_S)
    text = f'# The faults that {real.members} real members had on one machine.\n\nlasts = "{lasts}s"\n'
    text += f'\n[topology]\nnodes = {real.members}\nnetwork = "loopback"\nrests = "{REST_S}s"\n'
    settings = dict(setting.split("=") for listed in real.tuning for setting in listed.split(","))
    text += "\n[tuning]\n" + "".join(f'{name} = "{value}"\n' for name, value in settings.items())
    for fault in faults:
        text += f'\n[[timeline]]\nat = "{fault.at * 1000:.0f}ms"\nlasts = "{fault.lasts * 1000:.0f}ms"\n'
        text += f'{fault.kind} = "{fault.member}"\n'
    return text


def simulate(options: argparse.Namespace, name: str, text: str, *metrics: str) -> list[float]:
    """The means of these metrics over all seeds. The scenario is kept beside the results, under this name."""
    file = options.results.with_suffix(f".{name}.toml")
    file.write_text(text)
    # The real cluster made one run, so its maximum is compared with that of one run, and not with that of all.
    runs = [simulate_seed(options.simulator, file, seed, metrics) for seed in range(1, options.seeds + 1)]
    return [statistics.fmean(values) for values in zip(*runs, strict=True)]


def simulate_seed(simulator: Path, file: Path, seed: int, metrics: tuple[str, ...]) -> list[float]:
    command = [str(simulator.resolve()), "run", str(file), "--seed", str(seed)]
    run = subprocess.run(command, capture_output=True, text=True, check=False)
    values = dict(re.findall(r"^ +(\S+) +([\d.]+)\s", run.stdout, re.MULTILINE))
    if run.returncode != 0 or not values.keys() >= set(metrics):
        raise NotMeasured(f"`{' '.join(command)}` failed, or lacks {', '.join(metrics)}:\n{run.stdout}{run.stderr}")
    return [float(values[metric]) for metric in metrics]


def print_row(name: str, real: float, simulated: float, near_zero: float = 0) -> bool:
    """Prints the comparison of a figure, and returns whether both sides agree."""
    is_near_zero = max(real, simulated) <= near_zero
    ratio = simulated / real if real else math.inf
    agree = is_near_zero or 1 / FACTOR_MAX <= ratio <= FACTOR_MAX
    verdict = "both near zero" if is_near_zero else f"{ratio:.2f}" + ("" if agree else " (!)")
    print(f"| {name} | {real:.0f} | {simulated:.1f} | {verdict} |")
    return agree


def compare(options: argparse.Namespace) -> bool:
    real = Measurement.read(options.results)
    pauses = real.first_phase()
    detections = [real.detection_ms(fault) for fault in real.faults if fault.kind == "crash"]
    [ejections] = simulate(options, "pauses", scenario(real, pauses), "ejections")
    early_pauses = [pause for pause in pauses if pause.at < LEARNED_AFTER_S]
    [early_ejections] = simulate(options, "early", scenario(real, early_pauses), "ejections")
    all_faults = scenario(real, real.faults)
    median, slowest = simulate(options, "crashes", all_faults, "detect_last_p50_ms", "detect_last_max_ms")
    settings = ", ".join(real.tuning) or "default settings"
    print(f"{real.members} members, pauses of a {real.pauses_of}, {settings}, {options.seeds} seeds\n")
    print("| figure | real | simulated | ratio |\n|---|---:|---:|---:|")
    agreements = [
        print_row(f"ejections by {len(pauses)} pauses", real.ejections(), ejections, NEAR_ZERO_PER_PAUSE * len(pauses)),
        print_row(
            f"of these, after the first {LEARNED_AFTER_S} s",
            real.ejections(since=LEARNED_AFTER_S),
            ejections - early_ejections,
            NEAR_ZERO_PER_PAUSE * (len(pauses) - len(early_pauses)),
        ),
        print_row(f"median detection time of {len(detections)} crashes, ms", statistics.median(detections), median),
        print_row("longest detection time, ms", max(detections), slowest),
    ]
    if math.inf in detections:
        print(f"\n{detections.count(math.inf)} crashes were not known to all in time: use a longer --crash-every")
    return all(agreements)


def between(least: int, most: int) -> Callable[[str], int]:
    def whole_number(text: str) -> int:
        if not least <= int(text) <= most:
            raise argparse.ArgumentTypeError(f"must be {least} to {most}, not {text}")
        return int(text)

    return whole_number


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    commands = parser.add_subparsers(required=True)
    with_defaults = argparse.ArgumentDefaultsHelpFormatter

    real = commands.add_parser("measure", help="run real members", formatter_class=with_defaults)
    real.set_defaults(command=measure)
    real.add_argument("tidings", type=Path, help="the agent's program")
    real.add_argument("results", type=Path, help="the file to write")
    real.add_argument("--tuning", action="append", default=[], metavar="NAME=VALUE", help="a setting; repeatable")
    real.add_argument("--members", type=between(3, 300), default=20, help="number of members")
    real.add_argument("--lasts", type=between(10, 3600), default=600, help="seconds with pauses alone")
    real.add_argument("--pauses-of", choices=PAUSE_OF, default="machine", help="what stands still")
    real.add_argument("--pause-ms", type=between(1, 10_000), default=400, help="length of a pause")
    real.add_argument("--pause-every", type=between(1, 10), default=5, help="seconds between pauses in the cluster")
    real.add_argument("--crashes", type=between(1, 100), default=30, help="number of crashes")
    real.add_argument("--crash-every", type=between(5, 120), default=10, help="seconds between crashes")
    real.add_argument("--seed", type=int, default=1, help="chooses the members and the times")

    simulated = commands.add_parser("compare", help="simulate the same, and compare", formatter_class=with_defaults)
    simulated.set_defaults(command=compare)
    simulated.add_argument("simulator", type=Path, help="the simulator's program")
    simulated.add_argument("results", type=Path, help="a file that `measure` wrote")
    simulated.add_argument("--seeds", type=between(2, 1000), default=20, help="number of simulated clusters")
    return parser.parse_args()


def main() -> int:
    options = parse_options()
    try:
        return 0 if options.command(options) else 1
    except (NotMeasured, OSError, subprocess.CalledProcessError, json.JSONDecodeError) as error:
        print(f"error: {error}", file=sys.stderr)
        return 2


if __name__ == "__main__":
    sys.exit(main())
