"""The result of a play, and its file."""

import json
from dataclasses import asdict, dataclass, field
from pathlib import Path

from tools import BUILT

SIDES = ("tidings", "original")
# The events in their order, with their titles.
EVENTS = {
    "start": "start",
    "second": "second instance",
    "maintenance": "maintenance",
    "maintenance-end": "its end",
    "weight": "weight",
    "restart-a": "planned restart of a",
    "restart-b": "planned restart of b",
    "sigterm": "SIGTERM",
    "third": "next instance",
    "kill": "`kill -9`",
    "return": "return of the last",
    "bare-a": "a without data",
    "new-consumer": "new consumer",
    "bare-b": "b without data",
}


@dataclass
class Outcome:
    begin_s: float
    # The time until the consumer knows; None if it does not within the limit.
    knows_s: float | None = None
    calls: int = 0
    failed: int = 0


@dataclass
class Result:
    events: dict[str, Outcome] = field(default_factory=dict)
    # The errors that the provider or the consumer, whichever has more, has logged before the first event.
    start_errors: list[str] = field(default_factory=list)
    # Why the play has not reached its end.
    abort: str | None = None

    def save(self, row: str, side: str) -> None:
        (folder(row, side) / "result.json").write_text(json.dumps(asdict(self), indent=1))

    @staticmethod
    def load(row: str, side: str) -> Result | None:
        file = folder(row, side) / "result.json"
        if not file.exists():
            return None
        fields = json.loads(file.read_text())
        return Result(**fields | {"events": {name: Outcome(**one) for name, one in fields["events"].items()}})


def folder(row: str, side: str) -> Path:
    """Has the result and the logs of the last play."""
    return BUILT / "results" / row / side
