"""The truth about a world: what runs, what is in service, and what the manual leaves open. It asks no agent."""

from dataclasses import dataclass, field

HOME, OTHER = "home", "other"
SERVERS = ("file", "registered")
PROGRAMS = ("run", "container", "embedded")
PORTS = {"file": 8081, "registered": 8082, "run": 8083, "container": 8084}


@dataclass(eq=False)
class Unit:
    """What a machine starts: its agent, a plain server that the agent lists, or a program with a member."""

    machine: Machine
    kind: str
    service: str = ""
    runs: bool = False
    # It has run without a break since the world was last quiet.
    is_steady: bool = False
    # It has been in service since then, and its owner had only planned restarts.
    has_served: bool = False
    # It has ended by a fault, and is not back.
    is_lost: bool = False
    fails_check: bool = False
    # These two are for plain servers.
    is_listed: bool = False
    in_maintenance: bool = False

    @property
    def name(self):
        return f"{self.machine.name}.{self.kind}"

    @property
    def identity(self):
        """The id of the instance, the name of the member, and the answer of the server."""
        return f"{self.machine.name}{'r' * self.machine.replacements}-{self.kind}"

    @property
    def owner(self):
        return self.machine.agent if self.kind in SERVERS else self

    @property
    def is_published(self):
        return self.owner.runs and (self.is_listed or self.kind in PROGRAMS)

    @property
    def is_taken_out(self):
        return self.in_maintenance or self.machine.in_maintenance

    @property
    def serves(self):
        return self.runs and self.is_published and not self.fails_check and not self.is_taken_out


class Machine:
    def __init__(self, number, cluster, services):
        """`services` has the service of each kind of unit that the machine has beside its agent."""
        self.number, self.name, self.cluster = number, f"m{number}", cluster
        self.agent = Unit(self, "agent")
        self.instances = [Unit(self, kind, service) for kind, service in services.items()]
        self.units = [self.agent, *self.instances]
        self.programs = [unit for unit in self.instances if unit.kind in PROGRAMS]
        self.servers = [unit for unit in self.instances if unit.kind in SERVERS]
        self.is_on, self.replacements, self.former_clusters = False, 0, set()
        # Its agent has had only planned restarts since the world was last quiet.
        self.has_view = False
        # Its agent has begun a planned restart since then, and whether it has then ended in another way.
        self.has_restarted = self.may_be_awaited = False
        # The members on other hosts that its agent may have saved, and those of them that it may take to be running.
        self.met, self.awaits = set(), set()
        self.may_wait = False
        self.in_maintenance = False
        # The other agents that have seen the maintenance, and have run ever since.
        self.witnesses = set()
        # Its programs may have missed the last `maint on` or `maint off`.
        self.is_order_new = False


@dataclass
class Cluster:
    # The machines whose agents had the entry of Consul's catalog when the world was last quiet.
    carriers: set = field(default_factory=set)
    # The members that have ended without leaving, and the services that have lost an instance by a fault.
    crashed: set = field(default_factory=set)
    harmed: set = field(default_factory=set)
    has_changed_machines: bool = False


class Model:
    def __init__(self, machines):
        self.machines = machines
        self.clusters = {HOME: Cluster(), OTHER: Cluster()}

    def machines_of(self, cluster):
        return [machine for machine in self.machines if machine.cluster == cluster]

    def instances(self, cluster, service=None):
        units = [unit for machine in self.machines_of(cluster) for unit in machine.instances]
        return [unit for unit in units if service in (None, unit.service)]

    def agents(self, cluster):
        return [machine.agent for machine in self.machines_of(cluster) if machine.agent.runs]

    def members(self, cluster):
        return self.agents(cluster) + [unit for unit in self.instances(cluster) if unit.runs and unit.kind in PROGRAMS]

    def start(self, unit):
        machine = unit.machine
        unit.runs, unit.is_lost = True, False
        if unit.kind != "container":
            # A container has no data directory, so it returns as a new member.
            self.clusters[machine.cluster].crashed.discard(unit.identity)
        if unit is machine.agent:
            self.reload(machine)
            machine.may_wait = bool(machine.awaits)
        for agent in self.agents(machine.cluster):
            members = self.members(machine.cluster)
            remote = {one.identity for one in members if one.machine is not agent.machine or one.kind == "container"}
            agent.machine.met |= remote
            agent.machine.awaits |= remote

    def reload(self, machine):
        for server in machine.servers:
            server.is_listed |= server.kind == "file"

    def end(self, unit, how):
        """`how` is `stop`, `kill`, or `restart` for the planned restart of an agent."""
        machine, cluster = unit.machine, self.clusters[unit.machine.cluster]
        if how == "stop" and unit.is_steady:
            for agent in self.agents(machine.cluster):
                if agent.is_steady:
                    agent.machine.awaits.discard(unit.identity)
        if unit.kind in PROGRAMS and not unit.is_steady:
            # diagnostics.md, "Outages": it may have failed its first check, and is now removed.
            cluster.harmed.add(unit.service)
        unit.runs = unit.is_steady = unit.has_served = False
        if unit is machine.agent:
            self._end_agent(machine, how)
        if how == "kill":
            for lost in machine.instances:
                if unit in (lost, lost.owner):
                    lost.is_lost = True
                    cluster.harmed.add(lost.service)
            if unit.kind not in SERVERS:
                cluster.crashed.add(unit.identity)

    def _end_agent(self, machine, how):
        for other in self.machines:
            other.witnesses.discard(machine)
        if how == "kill":
            # A change of the view is saved within 10 s.
            machine.awaits |= machine.met
        machine.has_restarted |= how == "restart"
        if how != "restart":
            machine.may_be_awaited = machine.has_restarted
            machine.has_view = False
            for server in machine.servers:
                server.has_served = False

    def become_quiet(self):
        for name, cluster in self.clusters.items():
            agents = self.agents(name)
            cluster.carriers = {agent.machine for agent in agents if self.must_have_entry(name)}
            for machine in self.machines_of(name):
                machine.has_view = machine.agent.runs
                machine.has_restarted = machine.may_be_awaited = False
                machine.may_wait = self.may_wait(machine)
                if machine.agent.runs:
                    machine.is_order_new = False
                    machine.witnesses = {agent.machine for agent in agents if machine.in_maintenance}
                for unit in machine.units:
                    unit.is_steady = unit.runs and not self.may_miss_order(unit)
                    unit.has_served = unit.serves and unit.is_steady and bool(agents)
                    unit.is_lost &= not unit.serves

    # Each function below is an excuse, and names the place in the manual that allows it.

    def may_wait(self, machine):
        """data-directory.md, "A start without the other members": a saved member may run, and no agent answers."""
        return machine.may_wait and self.agents(machine.cluster) == [machine.agent]

    def may_await_restart(self):
        """operate.md, "A planned restart": an agent that ends before it is back keeps its calls until its timeout."""
        return any(machine.may_be_awaited for machine in self.machines)

    def may_be_isolated(self, machine):
        """failures.md, "Network partitions": the other agents are gone, and a host has fallen silent."""
        crashed = self.clusters[machine.cluster].crashed
        silent = [unit for other in self.machines if not other.is_on for unit in other.units]
        return self.agents(machine.cluster) == [machine.agent] and any(unit.identity in crashed for unit in silent)

    def may_be_kept_after_move(self, unit, name):
        """failures.md, "Self-preservation": this cluster has lost the instance before its machine moved away."""
        is_served = any(peer.serves for peer in self.instances(name, unit.service))
        return unit.owner.identity in self.clusters[name].crashed and not is_served

    def may_be_listed(self, unit, name):
        """failures.md: what has crashed in this cluster before its machine moved is listed until it is down."""
        return name in unit.machine.former_clusters and unit.service in self.clusters[name].harmed

    def may_be_kept(self, unit):
        """failures.md, "Self-preservation": two lost instances, or silent hosts, and no healthy instance is left."""
        peers = self.instances(unit.machine.cluster, unit.service)
        is_mass_loss = sum(peer.is_lost for peer in peers) >= 2
        return unit.is_lost and (is_mass_loss or not unit.machine.is_on) and not any(peer.serves for peer in peers)

    def may_miss_order(self, unit):
        """services.md, "The maintenance of a machine": no running agent can tell the program of it."""
        machine = unit.machine
        if unit.kind not in PROGRAMS or machine.agent.runs:
            return False
        return machine.is_order_new or (machine.in_maintenance and not unit.is_steady and not machine.witnesses)

    def must_have_entry(self, name):
        """shared-instances.md: entries are on the disks of agents, so a replaced or moved machine may take the last."""
        cluster = self.clusters[name]
        is_whole = len(self.agents(name)) == len(self.machines_of(name)) and not cluster.has_changed_machines
        return is_whole or any(machine.has_view for machine in cluster.carriers)

    def must_know(self, asker, unit):
        """operate.md, "A planned restart": a member that starts without a view lacks the absent agent's instances.

        data-directory.md: a member that reaches no seed may take itself for the first of a new cluster.
        """
        if asker.is_steady or (asker.kind == "agent" and asker.machine.has_view):
            return True
        has_seed = any(agent.is_steady for agent in self.agents(asker.machine.cluster))
        return asker.kind == "agent" and has_seed and unit.owner.is_steady

    def may_be_broken(self, name):
        """diagnostics.md: `doctor` reports crashed members, failing checks and outages."""
        cluster = self.clusters[name]
        unfit = [unit for unit in self.instances(name) if unit.is_published and not unit.serves]
        served = {unit.service for unit in self.instances(name) if unit.serves}
        is_failing = any(not unit.runs or unit.fails_check for unit in unfit)
        outages = (cluster.harmed | {unit.service for unit in unfit}) - served
        has_maintenance = any(machine.in_maintenance for machine in self.machines_of(name))
        return bool(cluster.crashed or is_failing or outages or has_maintenance)

    def is_broken(self, name):
        """A service has instances that should serve, and none of them does."""
        wanted = [unit for unit in self.instances(name) if unit.is_published and not unit.is_taken_out]
        possible = {unit.service for unit in self.instances(name) if unit.serves or self.may_miss_order(unit)}
        return any(unit.service not in possible for unit in wanted)
