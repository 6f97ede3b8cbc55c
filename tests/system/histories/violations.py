"""What must hold after the faults. Each check yields its violations."""

import json
import re
from typing import NamedTuple

import views
from model import ABSENT, State
from plan import SERVICES


class Violation(NamedTuple):
    kind: str
    # The client, the watcher or the interface.
    subject: str
    text: str

    def identity(self):
        """Equal if a later check finds the violation again. Watchers of one kind count as one."""
        return self.kind, self.subject.split()[0]

    def mentions(self, actor):
        return self.subject == actor.name or bool(re.search(rf": ?{actor.client.port}\b", self.text))


def agreement(lists):
    """All agents have the same records, and all interfaces give the same addresses."""
    first = records(next(iter(lists.values())))
    for agent, instances in lists.items():
        for interface, addresses in views.called_by_interface(agent).items():
            if differing := addresses ^ views.called_in_v2(instances):
                yield Violation("interfaces differ", interface, f"at {agent}: {sorted(differing)}")
        if records(instances) != first:
            yield Violation("agents differ", "v2", f"at {agent}: {sorted(set(records(instances)) ^ set(first))[:2]}")


def unchanged_instances(plan, agent, instances):
    configured = [one for one in instances if views.called_in_v2([one]) & plan.configured(SERVICES)]
    if len(configured) != len(plan.configured(SERVICES)):
        yield Violation("lost", "configured", f"only these get calls: {sorted(views.called_in_v2(configured))}")
    if len(agent.get("/v2/instances?namespace=ballast")["instances"]) != plan.ballast * plan.size:
        yield Violation("lost", "ballast", "an instance that never changed is gone")


def watcher_is_current(watcher, instances):
    fresh, seen = views.called_in_v2(instances, watcher.services), watcher.called()
    if seen != fresh:
        yield Violation("watcher differs", watcher.name, f"keeps {sorted(seen - fresh)}, lacks {sorted(fresh - seen)}")


def instance_is_allowed(actor, instances):
    listed, allowed = views.at_port(instances, actor.client.port), actor.allowed()
    if kind := deviation(listed, allowed):
        shown = [f"{views.state_of(one)} at {one['member']}" for one in listed]
        yield Violation(kind, actor.name, f"listed {shown}, allowed {sorted(map(str, allowed))}")


def log_is_clean(agent):
    for line in agent.process.log().splitlines():
        if re.search(r"panic|\bERROR\b|^error", line):
            yield Violation("error in the log", agent.name, line)


def deviation(listed, allowed):
    if len(listed) > 1:
        return "listed twice"
    if not listed:
        return None if ABSENT in allowed else "lost"
    seen = views.state_of(listed[0])
    if seen in allowed:
        should_get_calls = not (seen.maintenance or seen.override)
        if listed[0]["gets_calls"] == should_get_calls:
            return None
        return "no calls" if should_get_calls else "gets calls"
    if allowed == {ABSENT}:
        return "came back"
    similar = [state for state in allowed if state.version == seen.version]
    differing = [[name for name in State._fields if getattr(state, name) != getattr(seen, name)] for state in similar]
    return f"wrong {min(differing, key=len)[-1]}" if similar else "old version"


def records(instances):
    return sorted((one["member"], json.dumps(one["record"], sort_keys=True), one["gets_calls"]) for one in instances)
