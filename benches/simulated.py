#!/usr/bin/env python3
"""Runs the simulator's scenarios that docs/reference/performance.md shows, and rewrites its tables.

The figures of every seed go to benches/simulated.json. Rows that are not run keep their stored figures. The exit code
is 1 if a run of tidings failed a check, and 2 if a run gave no result.
"""

import argparse
import json
import os
import re
import statistics
import subprocess
import sys
import tempfile
import textwrap
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import NoReturn, NotRequired, TypedDict

ROOT = Path(__file__).resolve().parent.parent
PAGE = ROOT / "docs/reference/performance.md"
FOR_MAINTAINERS = ROOT / "docs/design/results.md"
RESULTS = ROOT / "benches/simulated.json"


class Run(TypedDict):
    """One seed of a row."""

    passed: bool
    figures: dict[str, float]


class Measurement(TypedDict):
    """All seeds of a row, and where they ran."""

    machine: str
    runs: list[Run]
    pooled: NotRequired[dict[str, float]]


@dataclass(frozen=True)
class Column:
    """One figure of `tidings-sim run`, summed up over the seeds. A percentile is that of all their events."""

    title: str
    figure: str
    summary: Callable[[list[float]], float] | None
    text: Callable[[float], str]

    def cell(self, measurement: Measurement) -> str:
        runs = measurement["runs"]
        values = [run["figures"][self.figure] for run in runs if self.figure in run["figures"]]
        if not values:
            return "none"
        if self.summary is None and len(runs) > 1:
            if self.figure not in measurement.get("pooled", {}):
                return "not measured"
            values = [measurement["pooled"][self.figure]] * len(values)
        text = self.text((self.summary or max)(values))
        return text if len(values) == len(runs) else f"{text} (in {len(values)} runs)"


@dataclass(frozen=True)
class Row:
    """The arguments of `tidings-sim run`, for the seeds from 1 on."""

    title: str
    arguments: str
    seeds: int
    is_foca: bool = False

    @property
    def words(self) -> list[str]:
        return (f"{self.arguments} {FOCA}" if self.is_foca else self.arguments).split()

    @property
    def key(self) -> str:
        return " ".join([*self.words, "--seeds", str(self.seeds)])


@dataclass(frozen=True)
class Table:
    """What stands between `<!-- NAME -->` and `<!-- end of NAME -->`."""

    name: str
    title: str
    columns: list[Column]
    rows: list[Row]


def duration(ms: float) -> str:
    digits = 2 if ms < 10_000 else 0
    return f"{ms:.0f} ms" if ms < 100 else f"{ms / 1000:.{digits}f} s"


def short_duration(ms: float) -> str:
    return f"{ms:.1f} ms" if ms < 100 else f"{ms:.0f} ms"


def any_duration(ms: float) -> str:
    return short_duration(ms) if ms < 1000 else duration(ms)


def percent(share: float) -> str:
    return f"{share * 100:.3g} %"


def whole(number: float) -> str:
    return f"{number:,.0f}"


mean = statistics.fmean
POOLED = None
MEDIAN = Column("median", "detect_last_p50_ms", POOLED, duration)
WORST = Column("worst", "detect_last_max_ms", max, duration)
WRONG = Column("wrong", "false_downs", sum, whole)
HEALED = Column("healed after", "heal_ms", max, duration)
PACKETS = Column("packets/s", "packets_per_s_mean", mean, "{:.1f}".format)
BYTES = Column("bytes/s", "bytes_per_s_mean", mean, whole)
CHANGES = Column("changes a minute", "state_changes_per_min_max", max, whole)
LOST_CALLS = Column("avoidable lost calls", "calls_avoidable_share", mean, percent)
NOTICED = Column("noticed or over after", "held_marked_after_max_ms", max, duration)
BACK = Column("back after", "held_cleared_after_max_ms", max, duration)
PROPAGATION = [
    Column("true p50", "canary_took_p50_ms", POOLED, short_duration),
    Column("true p99", "canary_took_p99_ms", POOLED, short_duration),
    Column("reported p50", "canary_told_p50_ms", POOLED, short_duration),
    Column("reported p99", "canary_told_p99_ms", POOLED, short_duration),
    Column("received", "canaries_heard_share", mean, percent),
]
DROPPED = Column("local instances dropped", "local_dropped", sum, whole)
ARRIVAL = [
    Column("at home, median", "arrival_p50_ms", POOLED, short_duration),
    Column("worst", "arrival_max_ms", max, short_duration),
    Column("everywhere, median", "arrival_everywhere_p50_ms", POOLED, any_duration),
    Column("worst", "arrival_everywhere_max_ms", max, any_duration),
]
BUSY = [
    Column("median kill", "detect_median_p50_ms", POOLED, duration),
    Column("95 of 100 kills", "detect_median_p95_ms", POOLED, duration),
    WRONG,
    Column("packets/s", "running_packets_per_s_mean", mean, "{:.1f}".format),
    Column("bytes/s", "running_bytes_per_s_mean", mean, whole),
]
# The simulator does not print these two: `run_seed` takes them from the kernel.
COST = [
    Column("CPU time of a run", "processor_ms", mean, duration),
    Column("memory", "memory_mib", max, "{:,.0f} MiB".format),
]

FOCA = "--set mode=foca --set topology.preloaded=true --set settle.within=300s"
LARGE = "--nodes 1000 --set topology.join_within=180s"
LOSS = "--set topology.link.loss"
SILENT = [
    Row("20, a host falls silent", "crashes --nodes 20", 20),
    Row("128, a host falls silent", "crashes", 10),
    Row("1,000, a host falls silent", f"crashes {LARGE}", 1),
]
KILLED = [
    Row("20, a process ends", "killed-processes --nodes 20", 20),
    Row("128, a process ends", "killed-processes --nodes 128", 10),
    Row("1,000, a process ends", f"killed-processes {LARGE}", 1),
]
# The seeds are chosen so that all rows together take about a quarter of an hour of CPU time.
TABLES = [
    Table("crashes", "members, fault", [MEDIAN, WORST, WRONG], SILENT + KILLED),
    Table("busy", "cluster", BUSY, [
        Row("quiet", "killed-processes --nodes 1000 --set topology.preloaded=true --set topology.rests=12s", 1),
        Row("busy, pauses of 300 ms", "benches/simulator/busy-fleet.toml", 2),
        Row("busy, pauses of 2 s", "busy-fleet-long-pauses", 2),
        Row("busy, pauses of 300 ms, plain foca", "benches/simulator/busy-foca.toml", 1, is_foca=True),
    ]),
    Table("loss", "loss", [MEDIAN, WORST, WRONG, PACKETS], [
        Row(f"{loss} %{', plain foca' * is_foca}", f"steady-loss {LOSS}={loss}%", 5, is_foca)
        for is_foca in (False, True) for loss in (0, 5, 10, 30)
    ]),
    Table("partitions", "partition", [HEALED, WRONG], [
        Row("0.7 s, half of 40 members", "short-split", 10),
        Row("3 s four times, half of 40", "split-again", 5),
        Row("one minute, half of 20", "half-split --nodes 20", 10),
        Row("one minute, half of 128", "half-split --nodes 128", 3),
        Row("one minute, one of 50", "isolated-and-returned", 5),
        Row("24 hours, a third of 12", "day-long-partition", 1),
    ]),
    Table("detection in regions", "clusters, fault", [MEDIAN, WORST, WRONG], [
        Row(f"{clusters}, {fault}", f"{scenario} {arguments}", 5)
        for fault, scenario in (("a process ends", "killed-processes"), ("a host falls silent", "crashes"))
        for clusters, arguments in (("one", "--nodes 30"), ("three", "--nodes 90 --set regions.gateways=2"))
    ]),
    Table("changes in regions", "clusters, loss", [*ARRIVAL, DROPPED], [
        Row("one", "steady-changes", 5),
        Row("three", "regions --nodes 90", 5),
        *(Row(f"three, {loss} %", f"regions-lossy --nodes 90 --set regions.loss={loss}%", 3)
          for loss in (10, 30, 60, 100)),
    ]),
    Table("faulty", "fault", [CHANGES, WRONG, PACKETS], [
        Row("one of 100 loses 80 % of its packets", "lossy-one-percent", 3),
        Row("the same, plain foca", "lossy-one-percent", 3, is_foca=True),
        Row("one of 100 receives nothing, 20 s of 40", "flip-flop", 2),
        Row("the same, plain foca", "flip-flop", 2, is_foca=True),
        Row("two of 100 hear only each other", "deaf-pair", 2),
    ]),
    Table("flapping", "the link is down", [CHANGES, LOST_CALLS, PACKETS], [
        Row("0.8 s of every 3 s", "blinking-link", 3),
        Row("2 s of every 4 s", "flapping-link", 3),
        Row("2 s of every 7 s", "flapping-slowly", 3),
    ]),
    Table("stalls", "fault", [NOTICED, BACK, WRONG], [
        Row("eight of 128 freeze for 8 s, 20 times", "long-stalls", 1),
        Row("two of 128 run 100 ms of each second", "throttled", 2),
    ]),
    Table("traffic", "members", [PACKETS, BYTES], [
        Row("20", "quiet --nodes 20", 5),
        Row("50", "quiet", 3),
    ]),
    Table("propagation", "network, loss", PROPAGATION, [
        Row("`lan`, 10 %", "canary", 1),
    ]),
    Table("cost", "members, fault", COST, SILENT),
]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("simulator", nargs="?", help="an optimised tidings-sim; without it, only the page is written")
    parser.add_argument("--only", metavar="REGEX", default="", help="run only the rows whose arguments match")
    options = parser.parse_args()

    rows = {row.key: row for table in TABLES for row in table.rows}
    stored: dict[str, Measurement] = json.loads(RESULTS.read_text()) if RESULTS.exists() else {}
    results = {key: measurement for key, measurement in stored.items() if key in rows}
    chosen = [row for row in rows.values() if options.simulator and re.search(options.only, row.key)]
    if options.only and not chosen:
        stop("name the simulator, and let --only match one of these rows:\n  " + "\n  ".join(rows))
    for row in chosen:
        results[row.key] = measure(options.simulator, row)
        # After each row, so that an interrupted run loses little.
        write(results)
    write(results)
    failed = [row.key for row in chosen if not row.is_foca and failures(results[row.key]["runs"])]
    for key in failed:
        print(f"a check failed: tidings-sim run {key}", file=sys.stderr)
    return 1 if failed else 0


def measure(simulator: str, row: Row) -> Measurement:
    runs = [run_seed(simulator, row, seed) for seed in range(1, row.seeds + 1)]
    print(f"{sum(run['figures']['processor_ms'] for run in runs) / 1000:6.1f} s  {row.key}", flush=True)
    columns = [column for table in TABLES if row in table.rows for column in table.columns]
    shown = {column.figure for column in columns}
    for run in runs:
        run["figures"] = {name: round(value, 6) for name, value in run["figures"].items() if name in shown}
    measurement: Measurement = {"machine": machine(), "runs": runs}
    if row.seeds > 1 and any(column.summary is POOLED for column in columns):
        measurement["pooled"] = {name: value for name, value in run_all_seeds(simulator, row).items() if name in shown}
    return measurement


def run_all_seeds(simulator: str, row: Row) -> dict[str, float]:
    output = subprocess.run([simulator, "run", *row.key.split()], stdout=subprocess.PIPE, text=True, check=False).stdout
    return {name: float(value) for name, value in re.findall(r"^  (\w+_ms) +([\d.]+) ", output, re.MULTILINE)}


def run_seed(simulator: str, row: Row, seed: int) -> Run:
    with tempfile.TemporaryDirectory() as directory:
        path = Path(directory, "result.json")
        command = [simulator, "run", *row.words, "--seed", str(seed), "--result", str(path)]
        try:
            with subprocess.Popen(command, stdout=subprocess.DEVNULL) as process:
                _, _, usage = os.wait4(process.pid, 0)
            result = json.loads(path.read_text())
        except OSError as error:
            stop(f"no result from {' '.join(command)}: {error}")
    # Linux counts resident memory in KiB.
    cost = {"processor_ms": (usage.ru_utime + usage.ru_stime) * 1000, "memory_mib": usage.ru_maxrss / 1024}
    figures = {name: value for name, value in result["figures"].items() if value is not None}
    return {"passed": not result["failures"], "figures": figures | cost}


def machine() -> str:
    model = re.search(r"^model name\s*: (.*)$", Path("/proc/cpuinfo").read_text(), re.MULTILINE)
    return model[1] if model else os.uname().machine


def failures(runs: list[Run]) -> int:
    return sum(not run["passed"] for run in runs)


def write(results: dict[str, Measurement]) -> None:
    lines = (f"{json.dumps(key)}: {json.dumps(measurement)}" for key, measurement in sorted(results.items()))
    RESULTS.write_text("{\n" + ",\n".join(lines) + "\n}\n")
    put("origin", origin(results))
    for table in TABLES:
        put(table.name, markdown(table, results))


def put(name: str, text: str) -> None:
    """Writes a table into the page that has its marks."""
    page = FOR_MAINTAINERS if f"<!-- {name} -->" in FOR_MAINTAINERS.read_text() else PAGE
    page.write_text(replace(page.read_text(), name, text))


def origin(results: dict[str, Measurement]) -> str:
    """Names the machine only for the cost of a simulation: simulated times do not depend on it."""
    timed = (results[row.key] for row in SILENT if row.key in results)
    places = sorted({f"on one core of {measurement['machine']}" for measurement in timed})
    return textwrap.fill(f"Measured {'; '.join(places)}." if places else "Not measured.", 120)


def markdown(table: Table, results: dict[str, Measurement]) -> str:
    head = [table.title, *(column.title for column in table.columns), "seeds", "`tidings-sim run`"]
    lines = [head, ["---"] * len(head)]
    for row in table.rows:
        cells, seeds = ["not measured"] + [""] * (len(table.columns) - 1), str(row.seeds)
        if row.key in results:
            runs = results[row.key]["runs"]
            cells = [column.cell(results[row.key]) for column in table.columns]
            # The limits of a scenario are those of tidings, so plain foca is not held to them.
            if failures(runs) and not row.is_foca:
                seeds += f", {failures(runs)} failed a check"
        lines.append([row.title, *cells, seeds, f"`{row.arguments}`"])
    return "".join(f"| {' | '.join(line)} |\n" for line in lines)


def replace(page: str, name: str, text: str) -> str:
    before, start, rest = page.partition(f"<!-- {name} -->\n")
    _, end, after = rest.partition(f"<!-- end of {name} -->")
    if not end:
        stop(f"{PAGE} needs the lines <!-- {name} --> and <!-- end of {name} -->")
    return f"{before}{start}{text}\n{end}{after}"


def stop(message: str) -> NoReturn:
    print(message, file=sys.stderr)
    sys.exit(2)


if __name__ == "__main__":
    sys.exit(main())
