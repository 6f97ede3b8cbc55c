"""What has happened in a history, and when. Times are real seconds since its beginning."""

import contextlib
import math
import time
from dataclasses import dataclass
from typing import NamedTuple

FAULT = "FAULT"
# A write reaches an agent within the first time, and the agents catch up after a fault within the second.
SPREAD_S, RECOVERY_S = 1, 3.5


class Entry(NamedTuple):
    start: float
    end: float
    actor: str
    action: str
    result: str

    def __str__(self):
        return f"   {self.start:7.3f} {self.end:7.3f} {self.actor} {self.action} {self.result}"


@dataclass
class Outage:
    agent: object
    kind: str
    start: float
    end: float = math.inf


class Timeline:
    def __init__(self, clocks):
        self.began, self.entries, self.outages = time.monotonic(), [], []
        self.clocks, self.skips_from, self.skips_until = clocks, math.inf, -math.inf

    def now(self):
        return time.monotonic() - self.began

    def agents_now(self):
        """The time as the agents count it, with what their clocks have skipped."""
        return self.now() + self.clocks.skipped_s

    def sleep_until(self, at):
        time.sleep(max(0, at - self.now()))

    def note(self, start, actor, action, result=""):
        self.entries.append(Entry(start, self.now(), actor, action, result))

    def text(self, actors=None):
        return "".join(f"{entry}\n" for entry in sorted(self.entries) if actors is None or entry.actor in actors)

    @contextlib.contextmanager
    def outage(self, agent, kind):
        outage = Outage(agent, kind, self.now())
        self.outages.append(outage)
        yield
        # A member that was down is tried less often, so it takes longer to return.
        outage.end = self.now() + max(RECOVERY_S, (self.now() - outage.start) / 2)

    def outages_during(self, start, end):
        return [one for one in self.outages if one.start <= end and start <= one.end]

    def skips_during(self, start, end):
        return self.skips_from <= end and start <= self.skips_until

    def had_time_to_spread(self, agents, start, end):
        """Whether these agents were all free of faults for long enough, at some time in between."""
        outages = [one for one in self.outages_during(start, end) if one.agent in agents]
        for outage in sorted(outages, key=lambda one: one.start):
            if outage.start - start >= SPREAD_S:
                return True
            start = max(start, outage.end)
        return end - start >= SPREAD_S
