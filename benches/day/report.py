"""Compares the two days: as a table in Markdown, and with the goals of tidings."""

from collections.abc import Callable, Iterator, Sequence
from functools import partial

from events import EVENTS, Goal
from tally import OTHER_LOOKUPS, OWN_RESTART, Tally

# For each way of tidings, the way of Consul to compare it with. Libraries for Consul use its API.
RIVALS = {"library": "API", "DNS": "DNS", "API": "API"}
CONSUL_WAYS = ["DNS", "API"]
CONSUL_IS_BETTER = "▲"

Counts = Callable[[str], Sequence[int]]


def table(tidings: Tally, consul: Tally) -> str:
    head = ["event", *(f"tidings, {way}" for way in RIVALS), *(f"Consul, {way}" for way in CONSUL_WAYS)]
    rows = [head, ["---", *["---:"] * (len(head) - 1)]]
    for event in EVENTS:
        rows.append(row(event.name, partial(tidings.losses, event.name), partial(consul.losses, event.name)))
    for kind in (OWN_RESTART, OTHER_LOOKUPS):
        rows.append(row(kind, failed_lookups(tidings, kind), failed_lookups(consul, kind)))
    return "".join(f"| {' | '.join(cells)} |\n" for cells in rows)


def missed_goals(tidings: Tally, consul: Tally) -> Iterator[str]:
    for event in EVENTS:
        for way, rival in RIVALS.items():
            failed, empty = tidings.losses(event.name, way)
            failed_at_consul, _ = consul.losses(event.name, rival)
            if event.goal is Goal.NO_CHANGE and (changed := tidings.changes(event.name, way)):
                yield f"{event.name}, {way}: {changed} changed answers, but none are allowed"
            if event.goal in (Goal.NO_LOSS, Goal.NO_CHANGE) and failed + empty > 0:
                yield f"{event.name}, {way}: {failed} failed calls and {empty} empty answers, but none are allowed"
            # An empty answer must not be a way to fail fewer calls.
            if event.goal is Goal.TENTH_OF_CONSUL and 10 * (failed + empty) > failed_at_consul:
                yield f"{event.name}, {way}: {failed + empty} lost calls, over a tenth of Consul's {failed_at_consul}"


def failed_lookups(tally: Tally, kind: str) -> Counts:
    return lambda way: [tally.failed_lookups[kind, way]]


def row(name: str, tidings: Counts, consul: Counts) -> list[str]:
    ours = [marked(tidings(way), consul(rival)) for way, rival in RIVALS.items()]
    return [name, *ours, *(cell(consul(way)) for way in CONSUL_WAYS)]


def marked(tidings: Sequence[int], consul: Sequence[int]) -> str:
    is_consul_better = any(theirs < ours for ours, theirs in zip(tidings, consul, strict=True))
    return f"**{cell(tidings)}** {CONSUL_IS_BETTER}" if is_consul_better else cell(tidings)


def cell(counts: Sequence[int]) -> str:
    return " / ".join(f"{count:,}" for count in counts)
