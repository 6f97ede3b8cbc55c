"""What a seed decides about the cluster: its size, its clocks and its faults."""

import random
from typing import NamedTuple

FAULTS = ["kill", "term", "usr2", "pause", "cut"]
SERVICES = ["s0", "s1", "s2"]
# Each agent has an instance of these in its configuration. The third service vanishes now and then.
CONFIGURED_SERVICES = SERVICES[:2]
TTL_S = 12
# Longer than the TTL, and than the 30 s after which a member is down.
LONG_FAULT_S = 40
HOUR_S = 3600


class Fault(NamedTuple):
    number: int
    at: float
    kind: str
    agent_index: int
    seconds: float


class Plan:
    def __init__(self, seed, options):
        draw = random.Random(seed)
        self.seed, self.is_rolling, self.clients_stay = seed, options.rolling, options.stay
        self.size = draw.choice([3, 3, 4])
        drawn = draw.choice([[kind] for kind in FAULTS] + [FAULTS] * 3)
        self.kinds = ["usr2"] if self.is_rolling else given_or(options.faults, drawn)
        self.is_long = given_or(options.long, seed % 5 == 0) and bool(self.kinds) and not self.is_rolling
        self.seconds = options.seconds + LONG_FAULT_S * self.is_long
        # A long history has about as many requests and faults as a short one.
        self.stretch = self.seconds / options.seconds
        self.gap_s = options.gap * self.stretch
        # A client waits longer than any pause, because a request that timed out can take effect at any later time.
        self.timeout_s = 14 + LONG_FAULT_S * self.is_long
        self.faults = [fault for fault in self._draw_faults(draw) if fault.number not in options.skip_faults]
        self.has_wrong_clocks = given_or(options.wrong_clocks, seed % 3 == 0)
        self.clocks_s = draw.sample([HOUR_S, -HOUR_S, 0, 0], self.size) if self.has_wrong_clocks else None
        # Instances that only fill the journal: above 16 KiB, it appends its changes.
        self.ballast = 5 * (seed % 2)

    def __str__(self):
        parts = [f"{self.size} agents", f"{len(self.faults)} faults of {'+'.join(self.kinds) or 'none'}"]
        parts += [f"a long {fault.kind}" for fault in self.faults if fault.seconds == LONG_FAULT_S]
        return ", ".join(parts + [f"clocks {self.clocks_s}"] * self.has_wrong_clocks)

    def configured(self, services):
        """The addresses of the configured instances of these services."""
        services = set(services) & set(CONFIGURED_SERVICES)
        return {configured_address(n + 1, service) for n in range(self.size) for service in services}

    def _draw_faults(self, draw):
        faults, at = [], draw.uniform(2, 4) * self.stretch
        while self.kinds and at < self.seconds - 1:
            kind, agent, seconds = draw.choice(self.kinds), draw.randrange(self.size), draw.choice([0, 0.3, 1, 2, 4])
            faults.append(Fault(len(faults), at, kind, agent, LONG_FAULT_S if self.is_long and not faults else seconds))
            # Some faults overlap.
            at += (seconds * draw.choice([0.5, 1, 1]) + draw.uniform(0.5, 3)) * self.stretch
        return faults


def configured_address(agent_number, service):
    return f"10.9.253.{agent_number}:{1 + SERVICES.index(service)}"


def given_or(given, default):
    return default if given is None else given
