"""Runs random histories or minimal cases, each in a process with namespaces of its own."""

import argparse
import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import long_cases  # noqa: F401 (it adds its cases to CASES)
import stand_in_cases  # noqa: F401 (so does this)
from cases import CASES
from clients import KINDS
from cluster import Cluster
from harness.hosts import Network, inside, isolate
from history import History
from plan import ABSENCES, FAULTS

# The longest case takes a quarter of an hour in real time.
RUN_SECONDS_MAX, REAL_TIME_SECONDS_MAX = 600, 1500


def parse_options():
    common = argparse.ArgumentParser(add_help=False)
    common.add_argument("--jobs", type=int, default=1, help="how many run at once")
    common.add_argument("--logs", type=Path, help="a folder for the agents' logs and the whole history of each failure")
    common.add_argument("--child", help=argparse.SUPPRESS)
    parser = argparse.ArgumentParser(prog="run.sh", description=__doc__)
    commands = parser.add_subparsers(dest="command", required=True)

    add = commands.add_parser("cases", parents=[common]).add_argument
    add("names", nargs="*", help="NAME or NAME:VARIANT; by default all")
    add("--list", action="store_true", help="only describe the cases")
    add("--real-time", action="store_true", help="wait for minutes to pass, and skip only days")

    add = commands.add_parser("random", parents=[common]).add_argument
    add("--seed", type=int, default=1, help="the first seed")
    add("--count", type=int, default=1, help="the number of histories")
    add("--faults", nargs="*", choices=FAULTS, help="without a value, none; by default the seed chooses")
    add("--long", action=argparse.BooleanOptionalAction, help="a fault of 40 s; by default in every fifth seed")
    add("--absence", choices=ABSENCES, help="a fault of 13 minutes or 8 days; by default in a third of the seeds")
    add("--replace", action=argparse.BooleanOptionalAction, help="replace all agents; by default in a seventh")
    add("--wrong-clocks", action=argparse.BooleanOptionalAction, help="by default in every third seed")
    add("--rolling", action="store_true", help="only planned restarts, one by one, which no watcher may notice")
    add("--stay", action="store_true", help="each client and its operator use only one agent")
    add("--kinds", nargs="+", choices=KINDS, default=list(KINDS), help="the kinds of clients")
    add("--clients", type=int, default=5, help="the number of clients of each kind")
    add("--only", nargs="+", help="run only these clients of the plan, such as etcd2 zk0")
    add("--skip-faults", nargs="+", type=int, default=[], help="leave out these faults of the plan, such as 0 2")
    add("--seconds", type=float, default=16, help="the length of a history without a long fault")
    add("--gap", type=float, default=1.5, help="the mean seconds between two requests of a client")
    parser.set_defaults(real_time=False)
    return parser.parse_args()


def chosen_runs(options):
    if options.command == "random":
        return [str(options.seed + n) for n in range(options.count)]
    chosen = []
    for name in options.names:
        found = [case for case in CASES if name in (case, case.split(":")[0])]
        if not found:
            sys.exit(f"there is no case {name}; --list names all")
        chosen += found
    return chosen or list(CASES)


def passes(name, seconds):
    command = [sys.executable, "-B", *sys.argv, "--child", name]
    try:
        child = subprocess.run(command, capture_output=True, text=True, timeout=seconds, check=False)
    except subprocess.TimeoutExpired:
        print(f"{name}: FAILED: no end within {seconds} s", flush=True)
        return False
    print(child.stdout + (child.stderr if child.returncode else ""), end="", flush=True)
    return child.returncode == 0


def run_child(options):
    isolate()
    with Network(os.environ["TIDINGS"]) as network, inside(network.router):
        cluster, has_passed = Cluster(network, options.real_time), False
        try:
            if options.command == "random":
                has_passed = History(cluster, int(options.child), options).run()
            else:
                has_passed = CASES[options.child].run(cluster)
        finally:
            if options.logs and not has_passed:
                cluster.save_logs(options.logs / options.child)
    # A normal exit would wait for kazoo, which tries to reconnect.
    os._exit(not has_passed)


def main():
    options = parse_options()
    if options.child:
        run_child(options)
    names = chosen_runs(options)
    if options.command == "cases" and options.list:
        print(*(f"{name}: {CASES[name].function.__doc__}" for name in names), sep="\n")
        return
    seconds = REAL_TIME_SECONDS_MAX if options.real_time else RUN_SECONDS_MAX
    with ThreadPoolExecutor(options.jobs) as pool:
        results = pool.map(lambda name: passes(name, seconds), names)
        failed = [name for name, has_passed in zip(names, results, strict=True) if not has_passed]
    if failed:
        sys.exit(f"FAILED: {len(failed)} of {len(names)}: {' '.join(failed)}")
    print(f"{len(names)} of {len(names)} passed")


if __name__ == "__main__":
    main()
