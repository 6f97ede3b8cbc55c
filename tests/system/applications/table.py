"""The last results of the rows as a table in Markdown, and its place in the manual."""

import re
from collections.abc import Iterable

from results import EVENTS, Outcome, Result
from row import Row
from tools import ROOT

PAGE = ROOT / "docs/reference/applications.md"
BEGIN, END = "<!-- results -->", "<!-- end of results -->"
# These are judged, but they would only repeat the column of the second instance.
COLUMNS = [event for event in EVENTS if event not in ("start", "third")]


def table(rows: Iterable[Row]) -> str:
    lines = [["application", "registry", *(EVENTS[event] for event in COLUMNS)], ["---"] * (len(COLUMNS) + 2)]
    for row in rows:
        if ours := Result.load(row.name, "tidings"):
            lines.append([f"`{row.name}`", "tidings", *cells(ours)])
        if ours and row.original and (original := Result.load(row.name, "original")):
            lines.append(["", row.original.title, *cells(original)])
    return markdown(lines)


def markdown(lines: list[list[str]]) -> str:
    return "".join(f"| {' | '.join(line)} |\n" for line in lines)


def cells(result: Result) -> list[str]:
    return [cell(result.events.get(event)) for event in COLUMNS]


def cell(outcome: Outcome | None) -> str:
    if not outcome:
        return "-"
    return "never" if outcome.knows_s is None else f"{outcome.failed} / {outcome.knows_s:.1f}"


def write(text: str) -> None:
    PAGE.write_text(re.sub(f"(?s){BEGIN}.*{END}", lambda _: f"{BEGIN}\n\n{text}\n{END}", PAGE.read_text()))
