"""Judges the result of a row with tidings, beside that with its original."""

from results import EVENTS, Outcome, Result
from row import Row

PLANNED = ("second", "maintenance", "maintenance-end", "weight", "restart-a", "restart-b", "sigterm", "third")
CALLS_PER_S = 20
# An error that is logged this often before the first event is one that repeats.
REPEATED = 3


def faults(row: Row) -> list[str]:
    ours, original = Result.load(row.name, "tidings"), Result.load(row.name, "original")
    if not ours or (row.original and not original):
        return ["a result is missing"]
    original = original or Result()
    found = [f"the play has ended early: {ours.abort}"] if ours.abort else []
    # Many clients do not get over a server that has lost its data, and some end then.
    if original.abort and "return" not in original.events:
        found.append(f"the play with the original has ended early: {original.abort}")
    if len(ours.start_errors) >= max(REPEATED, len(original.start_errors) + 1):
        found.append(f"{len(ours.start_errors)} errors at the start, such as: {ours.start_errors[-1]:.300}")
    for event, outcome in ours.events.items():
        fault = event_fault(row, event, outcome, original)
        found += [f"{EVENTS[event]}: {fault}"] if fault else []
    return found


def event_fault(row: Row, event: str, ours: Outcome, control: Result) -> str | None:
    if ours.knows_s is None:
        is_excused = event in row.misses and not gets_over(control, event)
        return None if is_excused else f"the consumer does not know within {row.limit_s} s"
    if ours.failed > row.lost_max.get(event, ours.failed):
        return f"{ours.failed} calls have failed, and the limit is {row.lost_max[event]}"
    original = control.events.get(event)
    lost_by_original = original.failed if original else 0
    if event in PLANNED and ours.failed > lost_by_original + chance(row, event):
        return f"{ours.failed} calls have failed" + (f", and {lost_by_original} with the original" if original else "")
    return None


def gets_over(result: Result, event: str) -> bool:
    """A consumer can keep its last list from a server that has lost its data. Only a new consumer shows the loss."""
    needed = [event, "new-consumer"] if event == "bare-a" else [event]
    return all(name in result.events and result.events[name].knows_s is not None for name in needed)


def chance(row: Row, event: str) -> float:
    """How many calls more than with the original may fail, whatever the registry does.

    Only SIGTERM takes a provider away. One call can be on its way then, and a client that polls goes on until its
    next poll. A consumer that needs its agent gets two seconds for that agent's restart.
    """
    if event == "restart-b" and row.needs_its_agent:
        return 2 * CALLS_PER_S
    return 1 + row.poll_s * CALLS_PER_S if event == "sigterm" else 0
