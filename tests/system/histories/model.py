"""The states of one instance that its acknowledged and unacknowledged writes allow.

An effect is a function from a state to the set of states that can follow it.
"""

from collections import defaultdict
from collections.abc import Callable
from dataclasses import dataclass
from typing import NamedTuple


class State(NamedTuple):
    # Counts the client's values. None if the instance is not registered.
    version: int | None = None
    weight: int = 1
    maintenance: bool = False
    override: bool = False

    def visible(self):
        """What a list shows of this state. Maintenance hides an override."""
        return self._replace(override=self.override and not self.maintenance) if self.version else ABSENT

    def __str__(self):
        changes = " in maintenance" * self.maintenance + " overridden" * self.override
        return f"v{self.version} weight {self.weight}{changes}" if self.version else "nothing"


ABSENT = State()


def registration(version, may_end_override):
    """The operator's changes stay. Only an override ends, if the lease had run out."""
    return lambda state: {
        state._replace(version=version),
        state._replace(version=version, override=state.override and not may_end_override),
    }


def removal(_state):
    return {ABSENT}


def removal_that_may_keep_changes(state):
    return {ABSENT, state._replace(version=None)}


def end_of_lease(version):
    """The operator's changes stay for ten minutes. After a longer time, `forgetting` follows."""
    return lambda state: {state._replace(version=None) if state.version == version else state}


def forgetting(state):
    """Each change of an operator may end if nobody has renewed the instance for minutes."""
    return {
        State(state.version, weight, maintenance, override)
        for weight in (state.weight, ABSENT.weight)
        for maintenance in (state.maintenance, False)
        for override in (state.override, False)
    }


def change(may_precede_registration, **values):
    def effect(state):
        if state.version:
            return {state._replace(**values)}
        return {state, state._replace(**values)} if may_precede_registration else {state}

    return effect


@dataclass(eq=False)
class Write:
    agent: object
    effect: Callable
    # The version or the weight by which a list shows this write, such as ("version", 2).
    mark: tuple | None
    # What the agent listed just before. Read only if the clocks are wrong or skip.
    listed: State
    start: float
    end: float = 0
    # Otherwise it counts either way.
    is_certain: bool = False


def states_in_order(writes):
    """With right clocks, the later write wins, whatever its agent had seen."""
    states = {ABSENT}
    for write in writes:
        states = states_after(write, states)
    return states


def states_in_any_causal_order(writes, timeline):
    """With wrong clocks, a write is sure to win only over the writes that its agent had seen."""
    seen = {write: seen_by(write, writes[:n], timeline) for n, write in enumerate(writes)}
    # The writes of one agent are in order, so the number of these sets is polynomial.
    reached = {frozenset(): {ABSENT}}
    for _ in writes:
        following = defaultdict(set)
        for applied, states in reached.items():
            for write in writes:
                if write not in applied and seen[write] <= applied:
                    following[applied | {write}] |= states_after(write, states)
        reached = following
    return reached[frozenset(writes)]


def forgettable_removals(writes, timeline):
    """The removals that may have been dropped, while the clocks skipped, before they met a write they had not seen."""
    return [
        write
        for n, write in enumerate(writes)
        if write.effect in (removal, removal_that_may_keep_changes)
        and write.start < timeline.skips_until
        and any(
            not timeline.had_time_to_spread((unseen.agent, write.agent), write.end, timeline.skips_until)
            for unseen in set(writes[:n]) - seen_by(write, writes[:n], timeline)
            if unseen.effect is not forgetting
        )
    ]


def seen_by(write, earlier, timeline):
    seen = {one for one in earlier if one.agent is write.agent}
    seen |= {one for one in earlier if timeline.had_time_to_spread((one.agent, write.agent), one.end, write.start)}
    for mark in write.listed._asdict().items():
        sources = {one for one in earlier if one.mark == mark}
        if len(sources) == 1:
            seen |= sources
    return seen


def states_after(write, states):
    after = {following for state in states for following in write.effect(state)}
    return after if write.is_certain else after | states
