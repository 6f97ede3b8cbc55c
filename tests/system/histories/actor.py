"""The program and the operator of one instance. They make one request at a time, and record it for the model."""

import contextlib
import dataclasses
import random
import threading
from typing import NamedTuple

import model
import views
from clients import KINDS, V2, NodeExists, ZooKeeper
from clocks import MINUTE_S
from harness.endpoint import Failed
from timeline import SPREAD_S

ACTIONS = ["register"] * 4 + ["deregister"] * 3 + ["weight", "maint_on", "maint_on", "maint_off"]
# An operator's change outlasts its lease by ten minutes. The rest is a margin for the skips of the clocks.
CHANGES_STAY_S = 8 * MINUTE_S
# An agent ends the operator's changes this long after a ZooKeeper session has deleted its node.
RECREATION_S = 5


class Step(NamedTuple):
    at: float
    action: str
    agent: object


class Actor:
    def __init__(self, kind, number, cluster, plan, timeline):
        self.kind, self.name, self.cluster, self.plan, self.timeline = kind, f"{kind}{number}", cluster, plan, timeline
        self.draw = random.Random(f"{plan.seed}/{self.name}")
        self.client = KINDS[kind](self.name, 10000 + 1000 * list(KINDS).index(kind) + number, self.draw, plan.ttl_s)
        if self.client.needs_server:
            cluster.listen(self.client.port)
        self.agent = self.draw.choice(cluster.agents)
        self.can_move = self.client.moves and not self.client.is_on_loopback and not plan.clients_stay
        # The other clients wait for the end of a long pause, so their leases run out.
        self.avoids_silent_agents = (plan.is_long or plan.skips_time) and number % 2 == 0 and not plan.clients_stay
        self.steps, self.finished = self._draw_steps(), threading.Event()
        self.writes, self.crashes, self.node_deletions = [], [], []
        self.is_wanted = self.must_register = self.has_open_request = self.has_lapsed = False
        self.renewed_at, self.renewed_by = 0, None

    @property
    def member(self):
        return "*" if self.client.moves else self.agent.name

    def run(self, ending):
        renew_at = self.plan.renew_every_s
        while not ending.is_set():
            if self.steps and self.steps[0].at <= self.timeline.now():
                self._take(self.steps.pop(0))
            elif renew_at <= self.timeline.now():
                self._keep_registered()
                renew_at = self.timeline.now() + self.plan.renew_every_s
            else:
                self.timeline.sleep_until(min([renew_at] + [step.at for step in self.steps]))
            if not self.steps:
                self.finished.set()

    def allowed(self):
        """The states that a list may show now."""
        for crash in self.crashes:
            # An agent that ends at that moment may miss the end of the connection.
            outages = self.timeline.outages_during(crash.start, crash.end + SPREAD_S)
            crash.is_certain &= not any(one.agent is crash.agent and one.kind != "cut" for one in outages)
            # A skip is a pause of all agents, after which one may close the connection itself.
            crash.is_certain &= not self.timeline.skips_during(crash.start, crash.end + SPREAD_S)
        for deletion in filter(self._may_keep_changes, self.node_deletions):
            deletion.effect = model.removal_that_may_keep_changes
        writes = self.writes + self._forgetting()
        # An absence of minutes outlasts only the removals of leased instances.
        may_forget = self.client.has_lease or (self.plan.absence == "days" and not isinstance(self.client, V2))
        forgettable = model.forgettable_removals(writes, self.timeline) if may_forget else []
        writes = [dataclasses.replace(one, is_certain=False) if one in forgettable else one for one in writes]
        states = model.states_in_order(writes)
        may_run_out = not self.is_wanted
        if forgettable or (self.plan.has_wrong_clocks and self._may_be_reordered()):
            states = model.states_in_any_causal_order(writes, self.timeline)
            # An earlier value can win with an earlier lease, which the client no longer renews.
            may_run_out |= any(state.version != self.client.version for state in states)
        if self.client.has_lease and may_run_out:
            states.add(model.ABSENT)
        return {state.visible() for state in states}

    def _may_keep_changes(self, deletion):
        """Whether the node was created again at the same agent, or that agent was killed, before the changes ended."""
        until = deletion.end + RECREATION_S
        later = [one for one in self.writes if one.agent is deletion.agent and deletion.end <= one.start <= until]
        outages = [one for one in self.timeline.outages_during(deletion.start, until) if one.agent is deletion.agent]
        return any(one.mark and one.mark[0] == "version" for one in later) or any(one.kind == "kill" for one in outages)

    def _may_be_reordered(self):
        # An instance of /v2 or of Consul's agent has only one writer.
        return (self.plan.has_wrong_clocks or self.plan.skips_time) and not isinstance(self.client, V2)

    def _forgetting(self):
        """A step for the model if the lease has not been renewed for so long that the operator's changes may end."""
        if not self.client.has_lease or self.timeline.agents_now() - self.renewed_at < CHANGES_STAY_S:
            return []
        now = self.timeline.now()
        return [model.Write(self.agent, model.forgetting, None, model.ABSENT, now, now)]

    def _note_renewal(self, sent_at):
        self.writes += self._forgetting()
        self.renewed_at = sent_at

    def _draw_steps(self):
        of_lease = ["crash" if self.client.is_on_loopback else "move"] * 3 * self.client.has_lease
        actions = [*ACTIONS, *of_lease, *self.client.more_actions]
        steps, at, end = [], self.draw.uniform(0, 2), self.draw.uniform(0.3, 1) * self.plan.seconds
        while at < end:
            action, agent = self.draw.choice(actions) if steps else "register", self.draw.choice(self.cluster.agents)
            steps.append(Step(at, action, self.agent if self.plan.clients_stay else agent))
            at += self.draw.expovariate(1 / self.plan.gap_s)
        return steps

    def _take(self, step):
        agent, client = self._responsive(step.agent), self.client
        if step.action == "register":
            # A program on loopback stays with its agent, but its successor may start on any host.
            if self.can_move or (client.is_on_loopback and not self.is_wanted):
                self.agent = agent
            client.version += 1
            self._register()
        elif not any(state.version for state in model.states_in_order(self.writes)):
            return
        elif step.action == "deregister":
            self.is_wanted = False
            self._deregister(self.agent if client.is_on_loopback else agent)
        elif step.action == "drain":
            with contextlib.suppress(Failed), self._write("drain", agent, model.removal):
                agent.operate("POST", client.id, "/drain", {"timeout_ms": 500}, self.member)
        elif not self.is_wanted:
            return
        elif step.action == "move":
            self.agent = agent
            self._keep_registered()
        elif step.action == "crash":
            self._crash()
        else:
            with contextlib.suppress(Failed):
                self._operate(step.action, agent)

    def _register(self, may_delete=True):
        self.is_wanted = self.must_register = True
        version, sent_at = self.client.version, self.timeline.agents_now()
        try:
            with self._write(f"register v{version}", self.agent, None, ("version", version)) as write:
                try:
                    self.client.register(self._endpoint(self.agent))
                finally:
                    write.effect = model.registration(version, self._may_have_run_out())
        except NodeExists:
            # Curator does the same.
            if may_delete and self._deregister(self.agent):
                self._register(may_delete=False)
        except Failed:
            return
        else:
            self.must_register = self.has_lapsed = False
            self._note_renewal(sent_at)

    def _may_have_run_out(self):
        now = self.timeline.now()
        # An agent that was away for a whole TTL has missed the renewals at the others, and they have missed its own.
        outages = [one for one in self.timeline.outages_during(now, now) if one.kind in ("cut", "pause")]
        is_divided = any(now - one.start > self.plan.ttl_s - self.plan.renew_every_s for one in outages)
        # While the clocks skip, a renewal can take a whole TTL to reach the other agents.
        has_skipped = bool(self.timeline.clocks.skipped_s) and now < self.timeline.skips_until + self.plan.ttl_s
        return self.has_lapsed or self._is_overdue() or is_divided or has_skipped

    def _is_overdue(self):
        return self.timeline.agents_now() - self.renewed_at > self.plan.ttl_s

    def _deregister(self, agent):
        with contextlib.suppress(Failed), self._write("deregister", agent, model.removal) as write:
            self.client.deregister(self._endpoint(agent))
        if isinstance(self.client, ZooKeeper) and self.client.session.id:
            self.node_deletions.append(write)
        return write.is_certain

    def _operate(self, action, agent):
        # The record of a lease that has ended still takes changes.
        is_loose, instance = self._may_be_reordered() or bool(self.crashes), self.client.id
        if action == "weight":
            weight = self.draw.randint(2, 99)
            with self._write(f"weight {weight}", agent, model.change(is_loose, weight=weight), ("weight", weight)):
                agent.set_weight(instance, weight, self.member)
        elif action == "override":
            with self._write(action, agent, model.change(is_loose, override=True)):
                agent.eureka_override(instance)
        else:
            with self._write(action, agent, model.change(is_loose, maintenance=action == "maint_on")):
                agent.set_maintenance(instance, action == "maint_on", self.member)

    def _crash(self):
        # A lease of etcd ends with its connection only after two renewals over it.
        is_bound = False
        with contextlib.suppress(Failed):
            is_bound = self._renew() and self._renew()
        with self._write("crash", self.agent, model.end_of_lease(self.client.version)) as write:
            self.client.crash()
        write.is_certain, self.is_wanted = is_bound, False
        self.crashes.append(write)

    def _keep_registered(self):
        """Acts as a real client: it registers again if the lease is gone, and takes the next agent after an error."""
        if not self.client.has_lease or not self.is_wanted:
            return
        if self.can_move:
            self.agent = self._responsive(self.agent)
        with contextlib.suppress(Failed):
            if not self._renew():
                self._register()
            if not self.must_register:
                return
        if self.can_move:
            self.agent = self.cluster.after(self.agent)

    def _renew(self):
        if self.must_register:
            return False
        start, sent_at, action = self.timeline.now(), self.timeline.agents_now(), f"renew at {self.agent}"
        before, self.renewed_by = self.renewed_by, None
        try:
            is_renewed = self.client.renew(self._endpoint(self.agent))
        except Failed as failure:
            self.timeline.note(start, self.name, action, f"failed: {failure}")
            raise
        if not is_renewed or before is not self.agent:
            self.timeline.note(start, self.name, action, "ok" if is_renewed else "gone")
        if is_renewed:
            self.has_lapsed |= self._is_overdue()
            self._note_renewal(sent_at)
            self.renewed_by = self.agent
        return is_renewed

    @contextlib.contextmanager
    def _write(self, action, agent, effect, mark=None):
        """Records the request that is made within the context."""
        write = model.Write(agent, effect, mark, self._listed_at(agent), self.timeline.now())
        result, was_sent = "ok", True
        try:
            yield write
            write.is_certain = True
        except Failed as failure:
            result, was_sent = f"failed: {failure}", failure.was_sent
            self.has_open_request |= failure.may_still_arrive
            raise
        finally:
            write.end = self.timeline.now()
            if was_sent:
                self.writes.append(write)
            listed = f" (which listed {write.listed})" if write.listed.version else ""
            self.timeline.note(write.start, self.name, f"{action} at {agent}{listed}", result)

    def _listed_at(self, agent):
        if self._may_be_reordered():
            with contextlib.suppress(Failed):
                instances = agent.get(f"/v2/services/{self.client.service}?healthy=false")["instances"]
                return next(map(views.state_of, views.at_port(instances, self.client.port)), model.ABSENT)
        return model.ABSENT

    def _responsive(self, agent):
        return self.cluster.after(agent) if self.avoids_silent_agents and not agent.is_live() else agent

    def _endpoint(self, agent):
        return agent.loopback if self.client.is_on_loopback else agent
