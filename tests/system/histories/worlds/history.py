"""Plays one history on real machines, up to the first quiet point that has a violation."""

import time

from checks import Checks
from harness.endpoint import Failed
from machines import DATABASES, Machines, Refused
from operations import Operator
from plan import QUIET

# Views converge within 60 s, but a wrong address must go sooner: checks and failure detection take a few seconds.
WRONG_ADDRESS_S_MAX = 15
RESTART_TIMEOUT_S = 30
WRONG_ADDRESSES = {"other-cluster", "wrong-address", "gone", "maintenance", "closed-port", "failing-check"}


class History:
    def __init__(self, network, model, patience_s):
        self.model, self.patience_s, self.played = model, patience_s, []
        self.checks = Checks(model)
        self.real = self.checks.real = Machines(network, model, self.checks.watch)
        self.operator = Operator(model, self.real)

    def play(self, steps):
        """Returns a text for each kind of violation."""
        try:
            self.create_world()
            for step in [QUIET, *steps, QUIET]:
                self.played.append(step)
                if step != QUIET:
                    self.operator.do(step)
                elif violations := self.settle() | self.checks.seen_meanwhile:
                    return violations
        except (Refused, Failed, TimeoutError) as error:
            return {"command": " ".join(str(error).split())} | self.checks.seen_meanwhile
        return {}

    def create_world(self):
        self.operator.create_world()
        for cluster, address in DATABASES.items():
            for agent in self.model.agents(cluster)[:1]:
                self.real.wait_until_up(agent)
                self.real.endpoint(agent, 30).catalog_register("db", f"db-{cluster}", address)

    def settle(self):
        """Waits until a quick check and then a thorough one find nothing. Otherwise returns what remains wrong."""
        for agent in self.agents():
            self.real.wait_until_up(agent)
        start, is_thorough, since = time.monotonic(), False, {}
        wrong_s_max = WRONG_ADDRESS_S_MAX + RESTART_TIMEOUT_S * self.model.may_await_restart()
        while True:
            now = time.monotonic()
            is_overdue = any(now - since[kind] > wrong_s_max for kind in since.keys() & WRONG_ADDRESSES)
            is_last = is_overdue or now - start > self.patience_s
            found = self.check(is_thorough or is_last)
            if is_last or (is_thorough and not found):
                self.model.become_quiet()
                return found
            since = {kind: since.get(kind, now) for kind in found}
            self.real.pause(3 if is_thorough else 1)
            is_thorough |= not found

    def agents(self):
        return [unit for unit in self.checks.askers() if unit.kind == "agent"]

    def check(self, is_thorough):
        """The first violation of each kind."""
        found = {}
        for asker in self.checks.askers():
            violations = self.checks.of_lookups(asker, is_thorough)
            if is_thorough and asker.kind == "agent":
                violations += self.checks.of_doctor(asker, bool(violations))
            found = dict(reversed(violations)) | found
        return found
