"""Draws the networks of a world, and their changes, from a seed."""

import random
from dataclasses import dataclass

from plan import QUIET

FLOATING = "10.0.0.100"
# The chance that a machine has each of these.
FEATURES = {"second-network": 0.35, "bridge": 0.35, "late": 0.2, "nat": 0.2}


@dataclass(eq=False)
class Machine:
    number: int
    families: tuple
    features: set
    programs: int
    # It grows with each new lease.
    lease: int = 0

    @property
    def name(self):
        return f"m{self.number}"


@dataclass
class World:
    machines: list
    # The IPv4 network between the machines, and a second one that only some have. One of them is public.
    prefix: str
    second_prefix: str
    bind: str
    seeds: str
    dns: str
    has_firewalls: bool
    starts_together: bool

    def ips(self, machine):
        """The addresses at which the other machines reach this one, IPv4 first."""
        last = machine.number + 10 * machine.lease
        return [f"{self.prefix}.{last}" if family == 4 else f"fd00::{last}" for family in machine.families]

    def may_float_to(self, machine):
        return FLOATING.startswith(self.prefix) and 4 in machine.families and "nat" not in machine.features


# Each operation with the machines that it can strike. Seeds that are stated as addresses must keep these.
OPERATIONS = {
    "tunnel": lambda world, machine: True,
    "second-network": lambda world, machine: True,
    "float": lambda world, machine: world.may_float_to(machine),
    "unplug": lambda world, machine: True,
    "lease": lambda world, machine: "nat" not in machine.features and (machine.number > 1 or world.seeds == "dns"),
    "restart": lambda world, machine: True,
    "deploy": lambda world, machine: machine.programs > 0,
}


def draw_machine(draw, number, kind):
    families = {"4": (4,), "6": (6,), "both": (4, 6)}.get(kind) or ((4, 6) if number < 3 else (4,))
    features = {feature for feature, chance in FEATURES.items() if draw.random() < chance}
    if kind != "4":
        features.discard("nat")
    # three-machines.md: a program behind NAT should ask an agent instead.
    programs = 0 if "nat" in features else draw.choice([0, 0, 1, 3])
    return Machine(number, families, features, programs)


def draw_world(seed, machines_max):
    draw = random.Random(f"network {seed}")
    count = min(machines_max, draw.choice([1, 2, 3, 3, 3, 4]))
    kind = draw.choice(["4", "4", "6", "both", "mixed"])
    prefix, second_prefix = draw.choice([("10.0.0", "203.0.113")] * 3 + [("198.51.100", "192.168.77")])
    world = World(
        machines=[draw_machine(draw, number, kind) for number in range(1, count + 1)],
        prefix=prefix,
        second_prefix=second_prefix,
        bind=draw.choice(["0.0.0.0:7900", "[::]:7900"]),
        seeds=draw.choice(["addresses", "floating", "dns", "dns", "srv", "file"]),
        dns=draw.choice(["quick", "quick", "slow", "late"]),
        has_firewalls=draw.random() < 0.5,
        starts_together=draw.random() < 0.5,
    )
    if world.seeds == "floating" and not world.may_float_to(world.machines[0]):
        world.seeds = "addresses"
    return world


def draw_steps(seed, world, left_out):
    """Two rounds of one to three steps."""
    draw = random.Random(f"network steps {seed}")
    allowed = {name: may_strike for name, may_strike in OPERATIONS.items() if name not in left_out}
    steps = [f"{name}:{one.name}" for name in allowed for one in world.machines if allowed[name](world, one)]
    first, second = (draw.choices(steps, k=draw.randint(1, 3)) for _ in range(2))
    return [*first, QUIET, *second]


def describe(world):
    def words(machine):
        families = "+".join(f"IPv{family}" for family in machine.families)
        return " ".join([machine.name, families, *sorted(machine.features), f"programs={machine.programs}"])

    settings = " ".join(f"{name}={value}" for name, value in vars(world).items() if name != "machines")
    return "; ".join([settings, *map(words, world.machines)])
