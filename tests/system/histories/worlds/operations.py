"""What operators do. Each operation changes the model, and does the same to the real machines."""

from model import HOME, OTHER, PROGRAMS, SERVERS

OPERATIONS = {}


def operation(applies):
    """`applies` says whether the operation can be done to a unit now. For a machine, that unit is its agent."""

    def add(function):
        OPERATIONS[function.__name__.replace("_", "-")] = (applies, function)
        return function

    return add


def is_running_agent(unit):
    return unit.kind == "agent" and unit.runs


def is_running_machine(unit):
    return unit.kind == "agent" and unit.machine.is_on


def is_listed_server(unit):
    return unit.kind in SERVERS and unit.is_published


class Operator:
    """`real` has the real machines, or ignores all calls while a plan is drawn."""

    def __init__(self, model, real):
        self.model, self.real = model, real

    def do(self, step):
        """A step is `OPERATION:UNIT`. One that does not apply is left out, so each part of a history is a history."""
        name, target = step.split(":")
        applies, function = OPERATIONS[name]
        units = {unit.name: unit for machine in self.model.machines for unit in machine.units}
        if applies(units[target]):
            function(self, units[target])

    def create_world(self):
        for machine in self.model.machines:
            self.boot(machine.agent)
        for machine in self.model.machines:
            for server in machine.servers:
                if not server.is_listed:
                    self.register(server)

    def begin(self, units):
        for unit in units:
            self.model.start(unit)
            self.real.start(unit)

    def end(self, units, how):
        units = [unit for unit in units if unit.runs]
        for unit in units:
            self.model.end(unit, how)
        self.real.end(units, how)

    def switch_off(self, machines):
        """The order is that of the package's units: programs, agents, and then the servers."""
        self.end([unit for machine in machines for unit in machine.programs], "stop")
        agents = [machine.agent for machine in machines if machine.agent.runs]
        steady = {agent.identity for agent in agents if agent.is_steady}
        # An agent with an instance drains for 3 s, and so hears that the others have begun to drain.
        hearing = [one.machine for one in agents if one.is_steady and any(it.has_served for it in one.machine.servers)]
        self.end(agents, "stop")
        for machine in hearing:
            machine.awaits -= steady
        for machine in machines:
            self.end(machine.servers, "stop")
            machine.is_on = False
        self.real.apply_power()

    def cut_power(self, machines):
        for machine in machines:
            machine.is_on = False
        self.real.apply_power()
        self.end([unit for machine in machines for unit in machine.units], "kill")

    @operation(lambda unit: unit.machine.is_on and not unit.runs)
    def start(self, unit):
        self.begin([unit])
        if unit.kind in SERVERS and unit.owner.runs and not unit.is_listed:
            self.register(unit)

    @operation(lambda unit: unit.runs and unit.kind not in SERVERS)
    def stop(self, unit):
        self.end([unit], "stop")

    @operation(lambda unit: unit.runs and unit.kind not in SERVERS)
    def kill(self, unit):
        """systemd starts it again after 2 s."""
        self.end([unit], "kill")
        self.real.pause(2)
        self.begin([unit])

    @operation(lambda unit: unit.runs)
    def crash(self, unit):
        """Nothing starts it again."""
        self.end([unit], "kill")

    @operation(lambda unit: unit.runs and unit.kind in ("run", "container"))
    def spoil(self, unit):
        """All such programs of its service crash, and return with a failing check until the next deployment."""
        peers = self.model.instances(unit.machine.cluster, unit.service)
        programs = [peer for peer in peers if peer.runs and peer.kind in PROGRAMS]
        self.end(programs, "kill")
        for program in programs:
            program.fails_check = True
        self.real.pause(2)
        self.begin(programs)

    @operation(is_running_agent)
    def restart(self, agent):
        self.real.wait_until_up(agent)
        self.end([agent], "restart")
        self.begin([agent])

    @operation(is_running_agent)
    def restart_all(self, first):
        """A package upgrade on all machines at once. This agent is back 3 s before the others."""
        agents = self.model.agents(first.machine.cluster)
        for agent in agents:
            self.real.wait_until_up(agent)
        self.end(agents, "restart")
        self.begin([first])
        self.real.pause(3)
        self.begin([agent for agent in agents if agent is not first])

    @operation(is_running_agent)
    def reload(self, agent):
        self.model.reload(agent.machine)
        self.real.reload(agent)

    @operation(lambda unit: unit.kind in SERVERS and unit.owner.runs and not unit.is_listed)
    def register(self, server):
        """The server need not listen yet."""
        if server.kind == "file":
            self.reload(server.owner)
        else:
            server.is_listed = True
            self.real.register(server)

    @operation(is_listed_server)
    def drain(self, server):
        server.is_listed = server.in_maintenance = server.has_served = False
        self.real.command(server.owner, "drain", server.identity)
        self.end([server], "stop")

    @operation(lambda unit: unit.kind != "agent" and unit.is_published)
    def deploy(self, unit):
        if unit.kind in SERVERS:
            self.drain(unit)
        else:
            self.stop(unit)
        unit.fails_check = False
        self.start(unit)

    @operation(lambda unit: is_running_agent(unit) or is_listed_server(unit))
    def maint(self, unit):
        """Begins the maintenance of a machine or a plain server, or ends it."""
        machine = unit.machine
        if unit is machine.agent:
            subject, instances, words = machine, machine.instances, []
            machine.is_order_new, machine.witnesses = True, set()
        else:
            subject, instances, words = unit, [unit], [unit.identity]
        subject.in_maintenance = not subject.in_maintenance
        for instance in instances:
            instance.has_served = False
        self.real.command(machine.agent, "maint", "on" if subject.in_maintenance else "off", *words)

    @operation(lambda unit: is_running_agent(unit) and unit.machine.may_wait and unit.is_steady)
    def forget(self, agent):
        """Ends the wait for saved members."""
        agent.machine.may_wait = False
        self.real.run(agent, "forget", "--unreachable", "--force")

    @operation(lambda unit: unit.kind == "agent" and not unit.machine.is_on)
    def boot(self, agent):
        machine = agent.machine
        machine.is_on = True
        self.real.boot(machine)
        self.begin([*machine.servers, agent, *machine.programs])

    @operation(is_running_machine)
    def reboot(self, agent):
        self.switch_off([agent.machine])
        self.boot(agent)

    @operation(is_running_machine)
    def power_cut(self, agent):
        self.cut_power([agent.machine])

    @operation(is_running_machine)
    def blackout(self, agent):
        """All machines of the cluster lose their power, and this one returns."""
        self.cut_power(self.model.machines_of(agent.machine.cluster))
        self.boot(agent)

    @operation(is_running_machine)
    def scale(self, agent):
        """The cluster is scaled to zero, and back to this machine."""
        self.switch_off(self.model.machines_of(agent.machine.cluster))
        self.boot(agent)

    @operation(lambda unit: unit.kind == "agent")
    def replace(self, agent):
        """A machine with another name and an empty disk takes the address."""
        machine = agent.machine
        self.switch_off([machine])
        self.model.clusters[machine.cluster].has_changed_machines = True
        machine.replacements += 1
        machine.met, machine.awaits, machine.in_maintenance = set(), set(), False
        for unit in machine.instances:
            unit.is_listed = unit.in_maintenance = unit.fails_check = False
        self.boot(agent)

    @operation(lambda unit: unit.kind == "agent" and not unit.machine.in_maintenance)
    def move(self, agent):
        """The machine keeps its disk, and gets the seeds and the key of the other cluster."""
        machine = agent.machine
        self.switch_off([machine])
        former = self.model.clusters[machine.cluster]
        former.has_changed_machines = True
        former.carriers.discard(machine)
        machine.former_clusters.add(machine.cluster)
        machine.cluster = OTHER if machine.cluster == HOME else HOME
        self.boot(agent)
