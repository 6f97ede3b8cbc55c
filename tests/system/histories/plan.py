"""What a seed decides about the cluster: its size, its clocks and its faults."""

import random
from typing import NamedTuple

from clocks import HOUR_S

FAULTS = ["kill", "term", "usr2", "pause", "cut"]
SERVICES = ["s0", "s1", "s2"]
# Each agent has an instance of these in its configuration. The third service vanishes now and then.
CONFIGURED_SERVICES = SERVICES[:2]
# Longer than a lease, and than the 30 s after which a member is down.
LONG_FAULT_S = 40
# An absence is a fault during which the clocks skip. It outlasts the removals of leased instances, or all removals.
ABSENCES = ["none", "minutes", "days"]
ABSENCE_MINUTES, ABSENCE_DAYS = 13, 8
# About the real time that an absence or the replacement of one agent takes.
ABSENCE_S, REPLACEMENT_S = 20, 5
# By the seed modulo 11, which is independent of the other choices by the seed.
ABSENCE_OF_SEED = {1: "minutes", 4: "minutes", 8: "minutes", 6: "days", 9: "days"}
REPLACING_SEEDS = (3, 10)


class Fault(NamedTuple):
    number: int
    at: float
    kind: str
    agent_index: int
    seconds: float
    absence: str = "none"


class Plan:
    def __init__(self, seed, options):
        draw = random.Random(seed)
        self.seed, self.is_rolling, self.clients_stay = seed, options.rolling, options.stay
        self.size = draw.choice([3, 3, 4])
        drawn = draw.choice([[kind] for kind in FAULTS] + [FAULTS] * 3)
        self.kinds = ["usr2"] if self.is_rolling else given_or(options.faults, drawn)
        self._choose_long_fault(options)
        more_s = LONG_FAULT_S * self.is_long + ABSENCE_S * self.skips_time
        self.seconds = options.seconds + more_s + REPLACEMENT_S * self.replaces_agents
        # A lease must outlast a few skips of the clocks, and its client must renew after each.
        self.ttl_s, self.renew_every_s = (60, 0.4) if self.skips_time else (12, 1.5)
        # A long history has about as many requests and faults as a short one.
        self.stretch = self.seconds / options.seconds
        self.gap_s = options.gap * self.stretch
        # A client waits longer than any pause, because a request that timed out can take effect at any later time.
        self.timeout_s = 14 + more_s
        if self.replaces_agents:
            faults = self._draw_replacements(draw)
        elif self.skips_time:
            faults = self._with_absence(draw, self._draw_faults(draw, options.seconds))
        else:
            faults = self._draw_faults(draw, self.seconds, self.stretch)
        self.faults = [fault for fault in faults if fault.number not in options.skip_faults]
        # With wrong clocks, the model takes it that an agent knows the earlier writes on its host.
        self.has_wrong_clocks = given_or(options.wrong_clocks, seed % 3 == 0) and not self.replaces_agents
        self.clocks_s = draw.sample([HOUR_S, -HOUR_S, 0, 0], self.size) if self.has_wrong_clocks else None
        # Instances that only fill the journal: above 16 KiB, it appends its changes.
        self.ballast = 0 if self.replaces_agents else 5 * (seed % 2)

    def __str__(self):
        parts = [f"{self.size} agents", f"{len(self.faults)} faults of {'+'.join(self.kinds) or 'none'}"]
        parts += [f"a long {fault.kind}" for fault in self.faults if fault.seconds == LONG_FAULT_S]
        parts += [f"a {fault.kind} of {fault.absence}" for fault in self.faults if fault.absence != "none"]
        return ", ".join(parts + [f"clocks {self.clocks_s}"] * self.has_wrong_clocks)

    def configured(self, services):
        """The addresses of the configured instances of these services."""
        services = set(services) & set(CONFIGURED_SERVICES)
        return {configured_address(n + 1, service) for n in range(self.size) for service in services}

    def _choose_long_fault(self, options):
        """A history has at most one of the three. An option counts before the seed."""
        if not self.kinds or self.is_rolling:
            chosen = "none"
        elif options.long or options.replace:
            chosen = "long" if options.long else "replace"
        elif options.absence not in (None, "none"):
            chosen = options.absence
        elif self.seed % 5 == 0:
            chosen = "long" if options.long is None else "none"
        elif self.seed % 11 in REPLACING_SEEDS:
            chosen = "replace" if options.replace is None else "none"
        else:
            chosen = options.absence or ABSENCE_OF_SEED.get(self.seed % 11, "none")
        self.is_long, self.replaces_agents = chosen == "long", chosen == "replace"
        self.absence = chosen if chosen in ABSENCES else "none"
        self.skips_time = self.absence != "none"
        if self.replaces_agents:
            self.kinds = ["replace"]

    def _draw_replacements(self, draw):
        order = draw.sample(range(self.size), self.size)
        return [Fault(n, 3 + n * REPLACEMENT_S, "replace", agent, 0) for n, agent in enumerate(order)]

    def _with_absence(self, draw, faults):
        """One of the first faults becomes the absence, and the later ones wait for its end."""
        if not faults:
            return []
        absent = draw.choice(faults[:3])
        # No process is paused for a week.
        kind = "cut" if (absent.kind, self.absence) == ("pause", "days") else absent.kind
        later = [fault._replace(at=fault.at + ABSENCE_S) for fault in faults[absent.number + 1 :]]
        return [*faults[: absent.number], absent._replace(kind=kind, absence=self.absence), *later]

    def _draw_faults(self, draw, history_s, stretch=1):
        faults, at = [], draw.uniform(2, 4) * stretch
        while self.kinds and at < history_s - 1:
            kind, agent, seconds = draw.choice(self.kinds), draw.randrange(self.size), draw.choice([0, 0.3, 1, 2, 4])
            faults.append(Fault(len(faults), at, kind, agent, LONG_FAULT_S if self.is_long and not faults else seconds))
            # Some faults overlap.
            at += (seconds * draw.choice([0.5, 1, 1]) + draw.uniform(0.5, 3)) * stretch
        return faults


def configured_address(agent_number, service):
    return f"10.9.253.{agent_number}:{1 + SERVICES.index(service)}"


def given_or(given, default):
    return default if given is None else given
