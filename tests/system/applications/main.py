"""Builds the chosen rows, plays them, and judges the results. run.sh starts it, and describes its arguments."""

import argparse
import fnmatch
import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import table
from excerpts import stray_blocks
from results import SIDES, folder
from row import Row, all_rows
from tools import HERE, turn
from verdict import faults

PLAY_LIMIT_S = 3600
# These scripts are chosen like rows, but have no line in the table. Each has the text for its failure.
SCRIPTS = {
    "mixed": ("mixed.py", "the services do not all reach each other"),
    "from-eureka": ("from_eureka.py", "a caller with the settings of the guide does not do what the guide says"),
}


def main() -> None:
    options, rows = parse_options(), all_rows()
    if options.list:
        print(*rows, *SCRIPTS, sep="\n")
        return
    for pattern in options.rows:
        if not fnmatch.filter([*rows, *SCRIPTS], pattern):
            sys.exit(f"there is no row '{pattern}'; --list names all rows")
    chosen = [row for row in rows.values() if any(fnmatch.fnmatch(row.name, one) for one in options.rows or ["*"])]
    if not options.no_run:
        run(chosen, [options.only] if options.only else list(SIDES), options.jobs)
    print(table.table(chosen))
    if options.write:
        table.write(table.table(rows.values()))
    found = {row.name: faults(row) for row in chosen} | {"guides": stray_blocks()}
    for name, (script, failure) in SCRIPTS.items():
        if not options.no_run and any(fnmatch.fnmatch(name, one) for one in options.rows or ["*"]):
            code = subprocess.run([sys.executable, "-B", str(HERE / script)], check=False).returncode
            found[name] = [failure] if code else []
    for name, texts in found.items():
        print(*(f"FAILED: {name}: {text}\n" for text in texts), sep="", end="")
    failed = sum(map(bool, found.values()))
    print(f"{len(found) - failed} passed, {failed} failed")
    sys.exit(1 if failed else 0)


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="run.sh")
    parser.add_argument("rows", nargs="*")
    parser.add_argument("--jobs", type=int, default=8)
    parser.add_argument("--only", choices=SIDES)
    for flag in ("--list", "--no-run", "--write"):
        parser.add_argument(flag, action="store_true")
    return parser.parse_intermixed_args()


def run(rows: list[Row], sides: list[str], jobs: int) -> None:
    for row in rows:
        row.build()
        if row.original and "original" in sides:
            row.original.install()
    plays = [(row.name, side) for row in rows for side in sides if side == "tidings" or row.original]
    with ThreadPoolExecutor(jobs) as pool:
        for done in [pool.submit(play, name, side) for name, side in plays]:
            done.result()


def play(name: str, side: str) -> None:
    logs = folder(name, side)
    with turn(f"play-{name}-{side}"):
        shutil.rmtree(logs, ignore_errors=True)
        logs.mkdir(parents=True)
        print(f"playing {name}, with logs in {logs}")
        with (logs / "play.log").open("w") as log:
            command = [sys.executable, "-B", str(HERE / "play.py"), name, side]
            subprocess.run(command, stdout=log, stderr=log, timeout=PLAY_LIMIT_S, check=False)


if __name__ == "__main__":
    main()
