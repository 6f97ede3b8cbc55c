"""Plays one history of a network, up to the first quiet point that has a violation."""

import time

from networks import checks
from networks.members import Members
from networks.names import SLOW_LOOKUPS_S, Names
from networks.wiring import Wiring, build_switches
from plan import QUIET

# Without loss, nothing needs the minute in which views converge. Names are resolved again within seconds.
RIGHT_WITHIN_S = 20
# A member notices a new address within 3 s.
STAYS_RIGHT_S = 5
LATE_BY_S, UNPLUGGED_S = 3, 6


class History:
    def __init__(self, network, world, patience_s):
        self.world, self.patience_s, self.played = world, patience_s, []
        build_switches(network)
        self.wirings = {machine: Wiring(network, world, machine) for machine in world.machines}
        self.names = Names(network, world, self.wirings)
        targets = self.names.targets()
        self.members = {machine: Members(network, wiring, targets) for machine, wiring in self.wirings.items()}
        self.holder, self.hosts = None, {}

    def play(self, steps):
        """Returns a text for each kind of violation."""
        self.create_world()
        for step in [QUIET, *steps, QUIET]:
            self.played.append(step)
            if step != QUIET:
                self.do(*step.split(":"))
            elif violations := self.settle():
                return violations
        return {}

    def create_world(self):
        machines = self.world.machines
        late = [machine for machine in machines if "late" in machine.features]
        self.connect([machine for machine in machines if machine not in late])
        for machine in machines:
            self.members[machine].start(0)
            time.sleep(0 if self.world.starts_together else 2)
        time.sleep(LATE_BY_S if late or self.world.dns == "late" else 0)
        self.connect(late)
        self.names.publish()
        for members in self.members.values():
            for index in members.indexes[1:]:
                members.start(index)

    def connect(self, machines):
        for machine in machines:
            self.wirings[machine].connect()
            if self.world.seeds == "floating" and machine.number == 1:
                self.float_to(machine)

    def float_to(self, machine):
        if self.holder:
            self.wirings[self.holder].set_floating(False)
        self.wirings[machine].set_floating(True)
        self.holder = machine
        # The new holder announces the address, as keepalived does.
        for wiring in self.wirings.values():
            wiring.forget_neighbours()

    def do(self, operation, name):
        machine = next(machine for machine in self.world.machines if machine.name == name)
        wiring, members = self.wirings[machine], self.members[machine]
        match operation:
            case "tunnel":
                wiring.toggle_tunnel()
            case "second-network":
                wiring.toggle_second_network()
            case "float":
                self.float_to(machine)
            case "unplug":
                wiring.set_cable(False)
                time.sleep(UNPLUGGED_S)
                wiring.set_cable(True)
            case "lease":
                wiring.take_new_lease()
                self.names.publish()
            case "restart":
                members.restart(0)
            case "deploy":
                members.restart(members.indexes[-1])
            case _:
                raise ValueError(f"no operation is called {operation}")

    def settle(self):
        """Waits until the lookups have been right for a while, and `doctor` agrees. Otherwise returns what is wrong."""
        everyone = list(self.members.values())
        start = wrong_at = time.monotonic()
        limit_s = min(self.patience_s, RIGHT_WITHIN_S) + SLOW_LOOKUPS_S * (self.world.dns == "slow")
        while time.monotonic() - wrong_at < STAYS_RIGHT_S:
            time.sleep(1)
            if found := dict(checks.of_lookups(everyone)):
                wrong_at = time.monotonic()
                if wrong_at - start > limit_s:
                    return found
        while (found := dict(checks.of_doctor(everyone))) and time.monotonic() - start < self.patience_s:
            time.sleep(3)
        before, self.hosts = self.hosts, checks.own_hosts(everyone)
        return found | dict(checks.of_moves(before, self.hosts))
