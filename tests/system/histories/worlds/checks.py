"""Compares what the interfaces hand out with the model, and calls it. A violation is a kind and a text."""

import contextlib
import random
import time
import uuid

import lookups
from harness.endpoint import Endpoint, Failed
from machines import DATABASES, host_of
from model import PORTS

WATCH_EVERY_S = 0.5


class Checks:
    def __init__(self, model):
        self.model, self.real = model, None
        self.seen_meanwhile, self.watched_at = {}, 0
        self.draw = random.Random(0)
        self.services = sorted({unit.service for machine in model.machines for unit in machine.instances})

    def askers(self):
        units = [unit for machine in self.model.machines for unit in machine.units]
        return [unit for unit in units if unit.runs and unit.kind in ("agent", "embedded")]

    def watch(self):
        """No interface says "none" about a service that has run all along. Each member gets one lookup at a time."""
        if time.monotonic() - self.watched_at < WATCH_EVERY_S:
            return
        for asker in self.askers():
            instances = self.model.instances(asker.machine.cluster)
            if known := [unit for unit in instances if unit.has_served and self.model.must_know(asker, unit)]:
                with contextlib.suppress(Failed):
                    self.watch_instance(asker, self.draw.choice(known))
        self.watched_at = time.monotonic()

    def watch_instance(self, asker, unit):
        if asker.kind == "agent":
            lookup = self.draw.choice(lookups.INTERFACES)
            name, found = lookup.__name__, lookup(self.real.endpoint(asker, 1), unit.service)
        else:
            name, found = "the library", lookups.embedded(self.real.processes[asker], unit.service)
        if found is not None and not found:
            kind = "none" if asker.is_steady or unit.owner.is_steady else "joint-restart"
            text = f"{name} at {asker.name} has no {unit.service}, while {unit.name} serves"
            self.seen_meanwhile.setdefault(kind, text)

    def of_lookups(self, asker, is_thorough):
        """The violations at an agent or an embedded member of a quiet world. A quick check asks only /v2."""
        try:
            check = self.of_agent if asker.kind == "agent" else self.of_embedded
            return [(kind, f"at {asker.name}, {text}") for kind, text in check(asker, is_thorough)]
        except Failed as error:
            return [("no-answer", f"at {asker.name}: {error}")]

    def is_waiting(self, agent):
        return self.real.endpoint(agent).get("/v2/instances")["stale"]

    def of_agent(self, agent, is_thorough):
        machine, endpoint, calls = agent.machine, self.real.endpoint(agent), {}
        is_waiting = self.is_waiting(agent)
        may_be_isolated = self.model.may_be_isolated(machine)
        if is_waiting and not self.model.may_wait(machine) and not may_be_isolated:
            yield "needless-wait" if machine.met else "alone", "the agent waits, but no saved member can still run"
        interfaces = lookups.INTERFACES if is_thorough else [lookups.v2]
        for_command = self.draw.choice(self.services)
        for service in [*self.services, "db"]:
            answers = {lookup.__name__: lookup(endpoint, service) for lookup in interfaces}
            # A command costs a process, so it looks up only one of the services.
            if is_thorough and service == for_command:
                answers["tidings_get"] = lookups.tidings_get(self.real, agent, service)
            for name, found in answers.items():
                if found is None and not is_waiting and not may_be_isolated:
                    yield "no-answer", f"{name} fails for {service}"
                is_refused_in_isolation = name == "consul_health" and may_be_isolated
                if found is None and (name not in lookups.MARKING_STALE or is_refused_in_isolation):
                    continue
                reached = set()
                for address, stated in (found or {}).items():
                    if address not in calls:
                        calls[address] = self.call(agent, address)
                    identity = calls[address]
                    reached.add(identity)
                    kind = self.fault_of(agent, service, address, stated, identity, is_waiting)
                    if kind and (name != "consul_catalog" or self.is_foreign_listing(agent, kind, address)):
                        yield kind, f"{name} gives {address} for {service}, where {identity or 'nothing'} answers"
                for identity in self.expected(agent, service, is_waiting) - reached:
                    yield "missing", f"{name} lacks {identity}"

    def is_foreign_listing(self, agent, kind, address):
        """Consul's catalog also lists what gets no calls, so it is wrong only with an instance of another cluster."""
        unit = self.unit_at(address)
        return kind == "other-cluster" and not (unit and self.model.may_be_listed(unit, agent.machine.cluster))

    def expected(self, agent, service, is_waiting):
        cluster = agent.machine.cluster
        if service == "db":
            # shared-instances.md: an entry follows the maintenance of its holder.
            may_be_out = is_waiting or any(machine.in_maintenance for machine in self.model.machines_of(cluster))
            return {f"db-{cluster}"} if self.model.must_have_entry(cluster) and not may_be_out else set()
        return {unit.identity for unit in self.serving(cluster, service)}

    def serving(self, cluster, service):
        units = self.model.instances(cluster, service)
        return [unit for unit in units if unit.serves and not self.model.may_miss_order(unit)]

    def fault_of(self, agent, service, address, stated, identity, is_waiting):
        """Why this address must not be handed out, if there is a reason."""
        cluster = agent.machine.cluster
        if service == "db":
            return None if address == DATABASES[cluster] else "other-cluster"
        unit = self.unit_at(address)
        if unit is None or unit.service != service:
            return "wrong-address"
        # data-directory.md, "A start without the other members": the saved view serves, marked as stale.
        may_be_saved = is_waiting and (unit.machine is not agent.machine or unit.kind == "container")
        if unit.machine.cluster != cluster:
            may_be_old = may_be_saved or self.model.may_be_kept_after_move(unit, cluster)
            return None if may_be_old and cluster in unit.machine.former_clusters else "other-cluster"
        if may_be_saved and not unit.is_published:
            return None
        if identity is not None and unit.kind != "embedded" and stated not in (None, identity):
            return "wrong-address"
        return self.unfit(unit) or (None if identity == unit.identity or not unit.serves else "wrong-address")

    def unfit(self, unit):
        if unit.serves or self.model.may_be_kept(unit):
            return None
        if not unit.is_published:
            return "gone"
        if unit.is_taken_out and not self.model.may_miss_order(unit):
            return "maintenance"
        if not unit.runs:
            return "closed-port"
        return "failing-check" if unit.fails_check else None

    def unit_at(self, address):
        host, port = address.split(":")
        kind = next((kind for kind, own in PORTS.items() if own == int(port)), "embedded")
        units = [unit for machine in self.model.machines for unit in machine.instances]
        return next((unit for unit in units if unit.kind == kind and host_of(unit) == host), None)

    def call(self, caller, address):
        """The identity of the server that answers the caller's machine. An embedded member prints what it gets."""
        host, port = address.split(":")
        token = uuid.uuid4().hex
        endpoint = Endpoint(address, host, namespace=self.real.namespaces[caller], timeout_s=1)
        with contextlib.suppress(Failed):
            text = endpoint.ask("GET", f"/calls/{token}", port=int(port)).text
            embedded = (unit for unit in self.askers() if unit.kind == "embedded")
            return text or next((unit.identity for unit in embedded if token in self.real.processes[unit].log()), None)

    def of_embedded(self, asker, is_thorough):
        cluster = asker.machine.cluster
        # failures.md, "Guarantees": views converge if a seed runs.
        if not self.model.agents(cluster):
            return
        # The lookup of an unknown service ends the program of 0.2.0, so it gets only those that it must know by now.
        known = {unit.service for unit in self.model.instances(cluster) if unit.is_published and is_thorough}
        for service in sorted(known | {asker.service}):
            found = lookups.embedded(self.real.processes[asker], service)
            for owner in {unit.owner.identity for unit in self.serving(cluster, service)} - found:
                yield "missing", f"the library lacks {service} of {owner}"
            for owner in found:
                units = [unit for unit in self.model.instances(cluster, service) if unit.owner.identity == owner]
                kinds = [self.unfit(unit) for unit in units] or ["gone"]
                if all(kinds):
                    yield kinds[0], f"the library gives {service} of {owner}"

    def of_doctor(self, agent, has_violations):
        cluster = agent.machine.cluster
        code, output = self.real.run(agent, "doctor")
        reasons = {
            "its lookups are wrong": has_violations,
            "the agent waits": self.is_waiting(agent),
            "a service has no instance that works": self.model.is_broken(cluster),
        }
        reason = next((reason for reason, holds in reasons.items() if holds), None)
        if code == 0 and reason:
            return [("doctor-healthy", f"at {agent.name}, doctor is healthy although {reason}")]
        if code != 0 and not reason and not self.model.may_be_broken(cluster):
            lines = [" ".join(line.split()) for line in output.splitlines() if not line.startswith("ok")]
            return [("doctor-fails", f"at {agent.name}, doctor says: {' '.join(lines)[:400]}")]
        return []
