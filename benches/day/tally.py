"""Counts the lines of the callers, for each event and each way of finding servers."""

import json
from collections import Counter
from dataclasses import asdict, dataclass
from pathlib import Path

from events import EVENTS
from settings import CALLS_PER_SECOND, DNS_TIMEOUT_S

OWN_RESTART = "failed lookups while the caller's agent restarts"
OTHER_LOOKUPS = "other failed lookups"
# A caller that has stopped would lose no call. A few calls can start late, and so fall into the next event.
SHARE_OF_CALLS_MIN = 0.8


@dataclass
class Timeline:
    """When each event and each restart of the callers' agent began and ended, in seconds of Unix time."""

    events: dict[str, tuple[float, float]]
    own_restarts: list[tuple[float, float]]

    def save(self, logs: Path) -> None:
        (logs / "timeline.json").write_text(json.dumps(asdict(self), indent=1))

    @staticmethod
    def load(logs: Path) -> Timeline:
        return Timeline(**json.loads((logs / "timeline.json").read_text()))

    def event_at(self, time: float) -> str | None:
        return next((name for name, (start, end) in self.events.items() if start <= time < end), None)

    def is_own_restart(self, time: float) -> bool:
        """A query that the old agent did not answer fails only after its timeout."""
        return any(start <= time <= end + DNS_TIMEOUT_S for start, end in self.own_restarts)


class Tally:
    """The counts of one day. Raises ValueError if it had other events, or a caller has not done its work."""

    def __init__(self, logs: Path, ways: list[str]) -> None:
        self.timeline = Timeline.load(logs)
        if list(self.timeline.events) != [event.name for event in EVENTS]:
            raise ValueError(f"the day in {logs} had other events: play it again")
        self.calls: Counter[tuple[str, str, str]] = Counter()
        self.failed_lookups: Counter[tuple[str, str]] = Counter()
        for file in logs.glob("callers.*calls.out"):
            # The last line can be cut off.
            for line in file.read_text().splitlines()[:-1]:
                time, way, _, outcome = line.split()[:4]
                self.add(float(time), way, outcome)
        for way in ways:
            self.check_rate(way)
            if not any(self.changes(event, way) for event in self.timeline.events):
                raise ValueError(f"the caller through {way} has seen no changed answer all day")

    def add(self, time: float, way: str, outcome: str) -> None:
        event = self.timeline.event_at(time)
        if event is None:
            return
        if outcome == "lookup-failed":
            self.failed_lookups[OWN_RESTART if self.timeline.is_own_restart(time) else OTHER_LOOKUPS, way] += 1
        else:
            self.calls[event, way, outcome] += 1

    def check_rate(self, way: str) -> None:
        for event, (start, end) in self.timeline.events.items():
            sent = self.calls[event, way, "answered"] + sum(self.losses(event, way))
            due = (end - start) * sum(CALLS_PER_SECOND.values())
            if sent < SHARE_OF_CALLS_MIN * due:
                raise ValueError(f"the caller through {way} has sent {sent} of {due:.0f} calls in {event!r}")

    def losses(self, event: str, way: str) -> tuple[int, int]:
        """The failed calls and the empty answers."""
        return self.calls[event, way, "failed"], self.calls[event, way, "empty"]

    def changes(self, event: str, way: str) -> int:
        """How often an answer differed from the one before, or a watcher was woken."""
        return self.calls[event, way, "changed"]
