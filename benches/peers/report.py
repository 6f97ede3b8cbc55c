"""Turns results.json into the table of docs/reference/performance.md and into results.svg."""

import json
import math
import re
import statistics
import textwrap
from html import escape
from pathlib import Path

RESULTS = json.loads(Path("results.json").read_text())
SAMPLES = RESULTS["samples"]
PANEL_HEIGHT = 41 + 17 * len(SAMPLES)


def number(value):
    return f"{float(f'{value:.3g}'):,g}"


def duration(seconds):
    if seconds == math.inf:
        return f"> {RESULTS['timeout_s']} s"
    unit, size = next(pair for pair in [("s", 1), ("ms", 1e-3), ("µs", 1e-6), ("ns", 1e-9)] if seconds >= pair[1])
    return f"{number(seconds / size)} {unit}"


ROWS = {
    "join": ("Join", duration),
    "change": ("Change", duration),
    "leave": ("Leave", duration),
    "kill": ("Crash by kill", duration),
    "silence": ("Crash by silence", duration),
    "freeze reported": ("Freeze of 3 s reported", lambda after: "never" if after == math.inf else duration(after)),
    "lookup": ("Lookup", duration),
    "freeze 0.3": ("Wrong verdicts: frozen for 0.3 s", number),
    "freeze 3": ("Wrong verdicts: frozen for 3 s", number),
    "freeze others": ("Wrong verdicts: others in a freeze", number),
    "loss 10": ("Wrong verdicts: 10 % loss", number),
    "loss 30": ("Wrong verdicts: 30 % loss", number),
    "packets": ("Idle: packets/s", number),
    "bytes": ("Idle: bytes/s", number),
    "wakes": ("Idle: wake-ups/s", number),
    "cpu": ("Idle: CPU ms/s", lambda share: number(share * 1000)),
    "memory": ("Idle: resident memory, MiB", lambda size: number(size / 2**20)),
    "heap": ("Idle: private memory, MiB", lambda size: number(size / 2**20)),
}


def figures(system, row):
    """The median and the worst trial, or nothing if the row has no samples. A timeout counts as infinite."""
    values = [math.inf if value is None else value for value in SAMPLES[system].get(row, [])]
    return [statistics.median(values), max(values)] if values else []


def cell(system, row, mark):
    """The text of a cell. A figure that is better than that of tidings goes through the format `mark`."""
    show = ROWS[row][1]
    texts = [
        mark.format(show(value)) if value < ours and show(value) != show(ours) else show(value)
        for value, ours in zip(figures(system, row), figures("tidings", row))
    ]
    if not texts:
        return "does not apply" if (system, row) == ("chitchat", "leave") else "not measured"
    trials = SAMPLES[system][row]
    timeouts = f", {trials.count(None)} of {len(trials)}" if None in trials else ""
    return f"{texts[0]} [{texts[1]}{timeouts}]"


def caption():
    run = RESULTS["run"]
    versions = ", ".join(f"{system} {version}" for system, version in run["versions"].items())
    text = (
        f"Median [worst] of at least {run['trials']} trials with {RESULTS['members']} members. Lower is better. "
        "★ marks a figure that is better than that of tidings with its defaults; tidings-5s has a heartbeat interval "
        f"of 5 s. All figures are from one run on {run['machine']}, "
        f"with rustc {run['rustc']}, {versions}."
    )
    return textwrap.wrap(text, 120, break_on_hyphens=False)


def table():
    rows = [["", *SAMPLES], ["---"] * (len(SAMPLES) + 1)]
    rows += [[title, *(cell(system, row, "**{}** ★") for system in SAMPLES)] for row, (title, _) in ROWS.items()]
    return "\n".join([*caption(), "", *(f"| {' | '.join(row)} |" for row in rows)])


def panel(row):
    """One bar for each median, on a linear scale."""
    medians = {system: (figures(system, row) or [0])[0] for system in SAMPLES}
    longest = max(median for median in [0, *medians.values()] if median < math.inf) or 1
    yield f'<text class="title">{ROWS[row][0]}</text>'
    for index, (system, median) in enumerate(medians.items()):
        y, width = 21 + 17 * index, median and max(1, 80 * min(1, median / longest))
        text = cell(system, row, '<tspan class="better">{} ★</tspan>')
        yield (
            f'<g class="{system}"><text y="{y}">{system}</text>'
            f'<rect x="78" y="{y - 10}" width="{width:.1f}" height="11"/>'
            f'<text x="{83 + width:.1f}" y="{y}">{text}</text></g>'
        )


STYLE = """<style>
svg { font: 12px Helvetica, Arial, sans-serif; --page: #fff; --ink: #1f2328; --ours: #0969da; --better: #a04100 }
@media (prefers-color-scheme: dark) { svg { --page: #0d1117; --ink: #e6edf3; --ours: #58a6ff; --better: #ffa657 } }
text { fill: var(--ink) } rect { fill: #8c959f } .page { fill: var(--page) }
.title { font-size: 14px; font-weight: bold }
.tidings * { fill: var(--ours); font-weight: bold } .better { fill: var(--better); font-weight: bold }
</style>"""


def picture():
    bottom = 30 + PANEL_HEIGHT * math.ceil(len(ROWS) / 3)
    yield f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 930 {bottom + 17 * len(caption())}" role="img">'
    yield f'<title>tidings beside other systems</title>{STYLE}<rect class="page" width="100%" height="100%"/>'
    for index, row in enumerate(ROWS):
        yield f'<g transform="translate({16 + 305 * (index % 3)} {30 + PANEL_HEIGHT * (index // 3)})">'
        yield from panel(row)
        yield "</g>"
    for index, line in enumerate(caption()):
        yield f'<text x="16" y="{bottom + 17 * index}">{escape(line)}</text>'
    yield "</svg>\n"


page = Path(__file__).resolve().parents[2] / "docs/reference/performance.md"
page.write_text(re.sub(r"(?s)(?<=<!-- peers -->).*(?=<!-- end of peers -->)", f"\n{table()}\n\n", page.read_text()))
Path("results.svg").write_text("\n".join(picture()))
print(table())
