"""Draws a world and its history from a seed."""

import random

from model import HOME, OTHER, Machine, Model
from operations import OPERATIONS, Operator

QUIET = "quiet"
# Each history has these and four others, so that a frequent fault does not hide the rare ones.
ALWAYS = {"start", "stop", "boot", "forget"}
CHANCES = {"file": 0.7, "registered": 0.3, "run": 0.4, "container": 0.2, "embedded": 0.2}


class Nothing:
    """Takes the place of the real machines while a history is drawn."""

    def __getattr__(self, name):
        return lambda *arguments: None


def draw_world(seed, machines_max):
    """One to five machines. If there are several, the last one may belong to the other cluster."""
    draw = random.Random(f"world {seed}")
    count = draw.choice([count for count in (1, 1, 2, 2, 2, 3, 3, 3, 4, 5) if count <= machines_max])
    has_other_cluster = count > 1 and draw.random() < 0.45
    machines = []
    for number in range(1, count + 1):
        kinds = [kind for kind, chance in CHANCES.items() if draw.random() < chance] or ["run"]
        services = {kind: "rust" if kind == "embedded" else draw.choice(["web", "web", "shop"]) for kind in kinds}
        machines.append(Machine(number, OTHER if has_other_cluster and number == count else HOME, services))
    return Model(machines)


def draw_steps(seed, model, left_out):
    """Two rounds of steps that overlap. The world becomes quiet after each. This uses the model up."""
    draw = random.Random(f"steps {seed}")
    names = ALWAYS | set(draw.sample(sorted(OPERATIONS.keys() - ALWAYS - {"move"}), 4))
    if model.machines_of(OTHER):
        names.add("move")
    # A machine that begins in the other cluster stays there, so that the two clusters remain two.
    units = [unit for machine in model.machines_of(HOME) for unit in machine.units]
    operator, steps = Operator(model, Nothing()), []
    operator.create_world()
    for _ in range(2):
        model.become_quiet()
        for _ in range(draw.randint(2, 4)):
            targets = {name: list(filter(OPERATIONS[name][0], units)) for name in sorted(names - set(left_out))}
            if possible := [name for name in targets if targets[name]]:
                name = draw.choice(possible)
                steps.append(f"{name}:{draw.choice(targets[name]).name}")
                operator.do(steps[-1])
        steps.append(QUIET)
    return steps[:-1]


def describe(model):
    def units(machine):
        return " ".join(f"{unit.kind}={unit.service}" for unit in machine.instances)

    return "; ".join(f"{machine.name} ({machine.cluster}) {units(machine)}" for machine in model.machines)
