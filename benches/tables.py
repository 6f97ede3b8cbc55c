#!/usr/bin/env python3
"""Runs the benchmarks that do not write their own table, and writes their tables into the pages of results.

These are docs/reference/performance.md and docs/design/results.md.

    benches/tables.py NAME ...           runs the commands of these tables, one after another
    benches/tables.py --kept NAME ...    writes them from the output of the last run, which stays in target/tables

The variables TIDINGS, TIDINGS_SIM, CONSUL and ETCD name the programs; without
one, the program is taken from PATH. Most commands need root. The exit code is 2 if a command fails or prints no
figures, and its table then stays as it is.
"""

import argparse
import json
import os
import re
import shutil
import statistics
import subprocess
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from simulated import ROOT, put, stop

KEPT = ROOT / "target/tables"
PROGRAMS = {
    "TIDINGS": "tidings",
    "TIDINGS_SIM": "tidings-sim",
    "CONSUL": "consul",
    "ETCD": "etcd",
}
Rows = list[list[str]]


@dataclass(frozen=True)
class Table:
    """What stands between `<!-- NAME -->` and `<!-- end of NAME -->`. `rows` gets the output of each command."""

    name: str
    rows: Callable[..., Rows]
    commands: list[str]


def matches(pattern: str, output: str) -> Rows:
    """Returns the groups of each match."""
    found = [list(match.groups()) for match in re.finditer(pattern, output, re.MULTILINE)]
    if not found:
        stop(f"nothing matches {pattern} in:\n{output}")
    return found


def printed(output: str) -> Rows:
    """Returns the table that a command has printed, with its head."""
    return [[cell.strip() for cell in line.split("|")] for (line,) in matches(r"^\|(?!---)(.*)\|$", output)]


def side_by_side(head: list[str], *tables: Rows) -> Rows:
    """Joins tables that have no head, and the same first column."""
    return [head, *([rows[0][0], *(cell for row in rows for cell in row[1:])] for rows in zip(*tables, strict=True))]


def experiments(name: str, output: str) -> list[dict[str, Any]]:
    return [json.loads(line) for (line,) in matches(rf'^(\{{"experiment":"{name}".*)$', output)]


def medians(pattern: str, output: str) -> list[float]:
    """Returns the median of each group over all matches."""
    return [statistics.median(map(float, column)) for column in zip(*matches(pattern, output))]


def rounded(cell: str) -> str:
    """Leaves three digits of each figure, and writes a thousand milliseconds or more as seconds."""

    def figure(match: re.Match[str]) -> str:
        number, unit = match.groups("")
        if len(re.sub(r"\D", "", number).lstrip("0")) <= 3:
            return match[0]
        value = float(f"{float(number.replace(',', '')):.3g}")
        return f"{value / 1000:g} s" if unit and value >= 1000 else f"{value:,.12g}{unit}"

    return re.sub(r"(\d+(?:,\d{3})*(?:\.\d+)?)( ms)?", figure, cell)


def spaced(figure: str) -> str:
    """Puts a space before the unit of a duration as Rust prints it, such as 670.35ms."""
    return re.sub(r"(?<=\d)(?=[nµm]?s$)", " ", figure)


def size(count: float) -> str:
    unit, factor = next(pair for pair in [("GB", 1e9), ("MB", 1e6), ("KB", 1e3), ("bytes", 1)] if count >= pair[1])
    return f"{count / factor:.3g} {unit}"


def large(output: str) -> Rows:
    """Leaves out the CPU time, so that the run may share its machine."""
    head, *steps = ([step, time, sent, memory] for step, time, sent, _, memory in printed(output))
    rows = (
        [step, spaced(time), size(int(sent)), size(int(memory.split()[0]) * 1e6)] for step, time, sent, memory in steps
    )
    return [head, *rows]


def packed(*outputs: str) -> Rows:
    figures = (matches(r"^(.*?)(?: with \d{6,} instances)?: (\S+(?: bytes)?)", output) for output in outputs)
    tables = ([[name.replace("10000", "10,000"), spaced(text)] for name, text in rows] for rows in figures)
    return side_by_side(["instances", "100,000", "1,000,000"], *tables)


def catalogue(*outputs: str) -> Rows:
    return side_by_side(["instances", "10,000", "100,000"], *(printed(output)[1:] for output in outputs))


def of_100000_instances(output: str) -> Rows:
    return [["", "100,000 instances"], *printed(output)[1:]]


def beside_consul(output: str) -> Rows:
    return [["", "tidings", "Consul"], *printed(output)[1:]]


def waiting(output: str) -> Rows:
    return [["services", "share of a core", "answers a second"], *printed(output)[1:]]


def restarts(output: str) -> Rows:
    rows = [["a server ends", "retries", "restarts", "failed calls"]]
    for title, name, retries in (
        ("after a drain", "drained_without", "no"),
        ("after a leave alone", "leave_only_without", "no"),
        ("without a word", "no_word_without", "no"),
        ("without a word", "no_word_with", "yes"),
    ):
        (run,) = experiments(f"rolling_restart_{name}_retries", output)
        rows.append([title, retries, str(run["restarts"]), f"{run['calls_failed']:,} of {run['calls']:,}"])
    return rows


def kills(output: str) -> Rows:
    rows = [["the killed process", "known after", "failed calls"]]
    for title, setup in (
        ("is small", "Default"),
        ("has 500 MiB", "LargeProcess"),
        ("has no connections to neighbours", "NoNeighbourConnections"),
    ):
        runs = experiments(f"kill_without_retries_{setup}", output)
        after, failed = (statistics.median(run[key] for run in runs) for key in ("gossip_after_ms", "calls_failed"))
        rows.append([title, f"{after:.0f} ms", f"{failed:g}"])
    return rows


def soak(output: str) -> Rows:
    ((heaps,),) = matches(r"^MB of heap.*: (.*)$", output)
    return [["sixth of the hour", *"123456"], ["MB of heap", *heaps.split(", ")]]


def watchers(of_etcd: str, of_zookeeper: str) -> Rows:
    rows = [["protocol", "server", "the last has a change after", "memory"]]
    for server in "tidings", "etcd":
        kib, ms = medians(rf"^{server}: (\d+) KiB for each .* after (\S+) ms", of_etcd)
        rows.append(["etcd", server, f"{ms:.0f} ms", f"{kib:.0f} KiB for each watcher"])
    for server in "tidings", "ZooKeeper":
        ms, kib = medians(rf"^{server}: last event after (\S+) ms.* (\d+) KiB", of_zookeeper)
        rows.append(["ZooKeeper", server, f"{ms:.0f} ms", f"{kib / 1024:.0f} MiB in all"])
    return rows


def prometheus(output: str) -> Rows:
    delays: dict[str, list[float]] = {}
    for discovery, delay in matches(r"kill \d+, (\w+): .* Prometheus (\S+) s after", output):
        delays.setdefault(discovery, []).append(float(delay))
    rows = ([f"`{discovery}`", f"{min(times):.1f} s", f"{max(times):.1f} s"] for discovery, times in delays.items())
    return [["job", "soonest", "latest"], *rows]


def trust(process: str, machine: str) -> Rows:
    head = ["figure", "real, processes", "simulated", "ratio", "real, machines", "simulated", "ratio"]
    return side_by_side(head, printed(process)[1:], printed(machine)[1:])


def measured(output: str) -> Rows:
    figures = matches(r"^figure (.*): (.*) in the scenario, (.*) in truth$", output)
    return [["figure", "in the scenario", "by `ping`, or as set"], *figures]


def sizes(of_files: str, of_archive: str) -> Rows:
    files = [[count, f"`{name}`"] for count, name in matches(r"^(\d+)\tdist/(.*(?:linux|xz|deb|tar))$", of_files)]
    ((simulator,),) = matches(r"^\S+ \S+ +(\d+) .*/tidings-sim$", of_archive)
    files.append([simulator, "`tidings-sim`, unpacked"])
    return [["file", "size"], *([name, f"{int(count) / 1e6:.0f} MB"] for count, name in files)]


# The profile of `cargo install`.
BENCH = "cargo bench --profile release -p tidings-benches --bench"
EXAMPLE = "cargo run --release -p tidings-benches --features simulator --example"
TABLES = [
    Table("large", large, [f"{EXAMPLE} large -- 10000"]),
    Table("layers", printed, [f"{EXAMPLE} layers"]),
    Table("packed", packed, [f"{BENCH} packed -- {count}" for count in (100_000, 1_000_000)]),
    Table("identity", printed, [f"{BENCH} identity"]),
    Table("catalogue", catalogue, [f"benches/catalogue.py size {count} $TIDINGS" for count in (10_000, 100_000)]),
    Table("burst", printed, ["benches/burst.py $TIDINGS $ETCD"]),
    Table("all_apis", of_100000_instances, ["benches/all_apis.py $TIDINGS"]),
    Table("queries", beside_consul, ["benches/catalogue.py queries $TIDINGS --consul $CONSUL"]),
    Table("rolling", beside_consul, ["benches/catalogue.py rolling $TIDINGS --consul $CONSUL"]),
    Table("saved", of_100000_instances, ["benches/catalogue.py saved 100000 $TIDINGS"]),
    Table("delay", printed, ["benches/waiting.py delay $TIDINGS $CONSUL"]),
    Table("waiting", waiting, ["benches/waiting.py load $TIDINGS"]),
    Table("restarts", restarts, [f"{BENCH} survive"]),
    Table("kills", kills, [f"{BENCH} survive -- --kills 10"]),
    Table("soak", soak, ["benches/soak.py $TIDINGS"]),
    Table("watchers", watchers, [f"benches/watchers.py {name} $TIDINGS" for name in ("etcd", "zookeeper")]),
    Table("proxies", printed, ["tests/system/servers/deployment.py $TIDINGS"]),
    Table("prometheus", prometheus, [".ci/full prometheus -k follows -rP"]),
    Table("trust", trust, [
        f"benches/pauses.py measure $TIDINGS target/{name}.json --seed 2 --lasts 300 --crashes 24 --pauses-of {name}"
        f" && benches/pauses.py compare $TIDINGS_SIM target/{name}.json"
        for name in ("process", "machine")
    ]),
    Table("real partitions", printed, ["benches/partitions.py $TIDINGS $TIDINGS_SIM"]),
    Table("measured", measured, [".ci/full measure -rP"]),
    Table("sizes", sizes, ["contrib/release.sh", "tar -tvf dist/*.tar.xz"]),
]


def main() -> None:
    tables = {table.name: table for table in TABLES}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="+", choices=tables, metavar="NAME", help=", ".join(tables))
    parser.add_argument("--kept", action="store_true", help="run nothing")
    options = parser.parse_args()
    for name in options.names:
        table = tables[name]
        outputs = [KEPT / f"{name}-{number}.txt" for number in range(len(table.commands))]
        for command, output in zip(table.commands, outputs):
            if not options.kept:
                run(command, output)
            elif not output.exists():
                stop(f"{output} is missing: run the table {name} without --kept")
        text = markdown(table, outputs)
        print(text, flush=True)
        put(name, text)


def run(command: str, output: Path) -> None:
    """Keeps what the command prints, unless it fails."""
    in_path = {variable: path for variable, name in PROGRAMS.items() if (path := shutil.which(name))}
    environment = {**in_path, **os.environ}
    for variable in re.findall(r"\$(\w+)", command):
        if variable not in environment:
            stop(f"{PROGRAMS[variable]} is not in PATH: install it, or set {variable}")
    KEPT.mkdir(parents=True, exist_ok=True)
    result = subprocess.run(["sh", "-c", command], cwd=ROOT, env=environment, stdout=subprocess.PIPE, check=False)
    if result.returncode != 0:
        stop(f"{result.stdout.decode()}{command} failed with code {result.returncode}")
    output.write_bytes(result.stdout)


def markdown(table: Table, outputs: list[Path]) -> str:
    head, *exact = table.rows(*(output.read_text() for output in outputs))
    rows = ([title, *map(rounded, cells)] for title, *cells in exact)
    spans = [f"`{step}`" for command in table.commands for step in command.split(" && ")]
    origin = "Measured by" + (f" {spans[0]}." if len(spans) == 1 else ":\n\n- " + "\n- ".join(spans))
    lines = "".join(f"| {' | '.join(line)} |\n" for line in [head, ["---"] * len(head), *rows])
    return f"{lines}\n{origin}"


if __name__ == "__main__":
    main()
