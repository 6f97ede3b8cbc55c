"""Runs random worlds, each in a process with namespaces of its own, and cuts down those that fail."""

import argparse
import json
import os
import shutil
import subprocess
import sys
import time
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import history
import networks.history
import networks.plan
import operations
import plan
from harness.hosts import Network, inside, isolate

RUN_SECONDS_MAX = 600


def parse_options():
    parser = argparse.ArgumentParser(prog="run.sh worlds", description=__doc__)
    add = parser.add_argument
    names = operations.OPERATIONS | networks.plan.OPERATIONS
    add("--networks", action="store_true", help="worlds in which the networks vary, and not the operators' work")
    add("--seed", type=int, default=1, help="the first seed")
    add("--count", type=int, default=1, help="the number of histories")
    add("--jobs", type=int, default=1, help="how many run at once")
    add("--machines", type=int, default=5, help="the most machines of a world; it changes the world of a seed")
    add("--without", nargs="+", choices=names, default=[], help="leave out these operations")
    add("--steps", nargs="*", help="play these steps in the world of the seed, such as stop:m1.agent quiet")
    add("--cut", action=argparse.BooleanOptionalAction, default=True, help="cut down each history that fails")
    add("--patience", type=float, default=60, help="the seconds in which a world must become right")
    add("--list", action="store_true", help="only print the worlds and their steps")
    add("--logs", type=Path, help="a folder for the members' logs of each failure")
    add("--child", action="store_true", help=argparse.SUPPRESS)
    return parser.parse_args()


def planner(options):
    return networks.plan if options.networks else plan


def world_of(options, seed):
    return planner(options).draw_world(seed, options.machines)


def described(options, seed):
    return planner(options).describe(world_of(options, seed))


def words_of_world(options, seed):
    return [*(["--networks"] if options.networks else []), f"--seed={seed}", f"--machines={options.machines}"]


def run_child(options):
    isolate()
    with Network(os.environ["TIDINGS"]) as network, inside(network.router):
        kind = networks.history.History if options.networks else history.History
        player = kind(network, world_of(options, options.seed), options.patience)
        violations = player.play(options.steps)
        if violations and options.logs:
            folder = options.logs / str(options.seed)
            folder.mkdir(parents=True, exist_ok=True)
            for log in network.dir.glob("*.log"):
                shutil.copy(log, folder)
    print(json.dumps([violations, player.played[1:-1] if player.played[-1:] == ["quiet"] else player.played[1:]]))


def play(options, seed, steps, logs=None):
    """Returns the violations, and the steps up to them."""
    words = ["--child", *words_of_world(options, seed), f"--patience={options.patience}"]
    if logs:
        words.append(f"--logs={logs}")
    command = [sys.executable, "-B", __file__, *words, "--steps", *steps]
    try:
        child = subprocess.run(command, capture_output=True, text=True, timeout=RUN_SECONDS_MAX, check=False)
    except subprocess.TimeoutExpired:
        return {"test-error": f"no end within {RUN_SECONDS_MAX} s"}, steps
    return json.loads(child.stdout) if child.returncode == 0 else ({"test-error": child.stderr}, steps)


def cut_down(options, seed, steps, kind):
    """Leaves out steps for as long as the kind of violation remains, until no single one can be left out."""
    index, needed = 0, 0
    while needed < len(steps):
        index %= len(steps)
        violations, played = play(options, seed, steps[:index] + steps[index + 1 :])
        if kind in violations:
            steps, needed = played, 0
        else:
            index, needed = index + 1, needed + 1
    return steps


def steps_of(options, seed):
    if options.steps is not None:
        return options.steps
    return planner(options).draw_steps(seed, world_of(options, seed), options.without)


def run_seed(options, seed):
    start = time.monotonic()
    violations, steps = play(options, seed, steps_of(options, seed), options.logs)
    lines = [f"{seed}: {'FAILED' if violations else 'passed'} in {time.monotonic() - start:.0f} s"]
    if violations:
        lines += [f"  world: {described(options, seed)}", f"  steps: {' '.join(steps)}"]
        lines += [f"  {kind}: {text}" for kind, text in violations.items()]
    print("\n".join(lines), flush=True)
    # A fault of `doctor` mostly follows from another one.
    kinds = sorted(violations, key=lambda kind: kind.startswith("doctor"))
    if kinds and options.cut:
        fewest = cut_down(options, seed, steps, kinds[0])
        words = " ".join([*words_of_world(options, seed), "--steps", *fewest])
        print(f"{seed}: {kinds[0]} needs only: {words}", flush=True)
    return violations


def main():
    options = parse_options()
    seeds = range(options.seed, options.seed + options.count)
    if options.child:
        run_child(options)
        return
    if options.list:
        for seed in seeds:
            print(f"{seed}: {described(options, seed)}\n  {' '.join(steps_of(options, seed))}")
        return
    with ThreadPoolExecutor(options.jobs) as pool:
        results = dict(zip(seeds, pool.map(lambda seed: run_seed(options, seed), seeds), strict=True))
    by_kind = defaultdict(list)
    for seed, violations in results.items():
        for kind in violations:
            by_kind[kind].append(str(seed))
    for kind, found in sorted(by_kind.items()):
        print(f"{kind:16} {len(found):3}  seeds {' '.join(found)}")
    if failed := [seed for seed, violations in results.items() if violations]:
        sys.exit(f"FAILED: {len(failed)} of {len(seeds)}")
    print(f"{len(seeds)} of {len(seeds)} passed")


if __name__ == "__main__":
    main()
