"""One random history: runs the clients and the faults of a plan, checks the result, and prints it."""

import contextlib
import signal
import threading
import time
import traceback

import violations
from actor import Actor
from harness.endpoint import Failed
from harness.waiting import until
from plan import CONFIGURED_SERVICES, Plan, configured_address
from timeline import FAULT, RECOVERY_S, Timeline
from violations import Violation
from watchers import start_watchers

EXIT_CODES = (0, 8, -signal.SIGKILL)
# A violation that ends by itself within seconds does not count.
CHECKS, CHECK_EVERY_S = 3, 1.5


class History:
    def __init__(self, cluster, seed, options):
        self.cluster, self.violations, self.ending = cluster, [], threading.Event()
        threading.excepthook = self._note_exception
        self.plan = plan = Plan(seed, options)
        self.agents = cluster.start(plan.size, configured_services, plan.clocks_s, plan.timeout_s)
        self._add_ballast()
        # An agent has one fault at a time. In a rolling restart, the whole cluster has.
        shared = threading.Lock()
        self.locks = [shared if plan.is_rolling else threading.Lock() for _ in self.agents]
        self.watchers = start_watchers(self.agents)
        self.timeline = Timeline()
        actors = [
            Actor(kind, n, cluster, plan, self.timeline) for kind in options.kinds for n in range(options.clients)
        ]
        self.actors = [actor for actor in actors if not options.only or actor.name in options.only]

    def run(self):
        """True if there is no violation."""
        for actor in self.actors:
            in_background(actor.run, self.ending)
        if self.plan.is_rolling:
            in_background(self._follow_configured)
        faults = [in_background(self._inject, fault) for fault in self.plan.faults]
        try:
            until("the faults have ended", lambda: not any(one.is_alive() for one in faults), self.plan.seconds + 120)
            until("the clients have finished", self._have_finished, self.plan.seconds + 120)
            until("all agents reach each other", self.cluster.is_whole, 45, 0.3, despite=(Failed,))
        except TimeoutError as error:
            codes = [agent.process.poll() for agent in self.agents]
            self.violations.append(Violation("not settled", "cluster", f"{error}; exit codes: {codes}"))
        else:
            time.sleep(RECOVERY_S)
            self.violations += self._lasting_violations()
        self.ending.set()
        for agent in self.agents:
            self.violations += violations.log_is_clean(agent)
        self._report()
        return not self.violations

    def _have_finished(self):
        return all(actor.finished.is_set() for actor in self.actors)

    def _add_ballast(self):
        large = {"service": "ballast", "namespace": "ballast", "meta": {"text": "x" * 4000}}
        if instances := [large | {"address": {"port": n + 1}} for n in range(self.plan.ballast)]:
            for agent in self.agents:
                agent.call("POST", "/v2/registrations", instances)

    def _inject(self, fault):
        agent = self.agents[fault.agent_index]
        self.timeline.sleep_until(fault.at)
        with self.locks[fault.agent_index], self.timeline.outage(agent, fault.kind):
            self._note(fault, f"{fault.kind} {agent}")
            if fault.kind == "cut":
                self.cluster.cut(agent)
                time.sleep(fault.seconds)
                self.cluster.heal(agent)
            elif fault.kind == "pause":
                agent.process.pause()
                time.sleep(fault.seconds)
                agent.process.resume()
            else:
                self._restart(fault, agent)
            self._note(fault, f"{agent} is back")

    def _restart(self, fault, agent):
        code = agent.stop(fault.kind)
        self._note(fault, f"{agent} has ended with {code}")
        if code not in EXIT_CODES:
            self.violations.append(Violation("exit code", agent.name, f"{code} after {fault.kind}"))
        time.sleep(fault.seconds)
        self._note(fault, f"start {agent}")
        agent.launch()
        # An agent that never answers is reported as not settled.
        with contextlib.suppress(TimeoutError):
            until(f"{agent} answers", agent.is_live, 15)
        if self.plan.is_rolling:
            until(f"{agent} is ready", agent.is_ready, despite=(Failed,))
            time.sleep(1)

    def _note(self, fault, text):
        self.timeline.note(self.timeline.now(), FAULT, f"#{fault.number} {text}")

    def _note_exception(self, caught):
        text = "".join(traceback.format_exception(caught.exc_value))
        self.violations.append(Violation("exception", caught.thread.name, text))

    def _follow_configured(self):
        """No watcher may lose a configured instance in a planned restart, not even for a moment."""
        self.timeline.sleep_until(1.5)
        watchers = set(self.watchers)
        while not self.ending.wait(0.01):
            for watcher in list(watchers):
                if missing := self.plan.configured(watcher.services) - watcher.called():
                    text = f"lacks {sorted(missing)} at {self.timeline.now():.3f}"
                    self.violations.append(Violation("gap in a planned restart", watcher.name, text))
                    watchers.remove(watcher)

    def _lasting_violations(self):
        lasting = self._check()
        for _ in range(CHECKS - 1):
            if lasting:
                time.sleep(CHECK_EVERY_S)
                before = {one.identity() for one in lasting}
                lasting = [one for one in self._check() if one.identity() in before]
        return lasting

    def _check(self):
        # A read can fail because a lease runs out in the middle of it. That must not hide other violations.
        for _ in range(CHECKS - 1):
            with contextlib.suppress(Failed):
                return list(self._find_violations())
            time.sleep(CHECK_EVERY_S)
        try:
            return list(self._find_violations())
        except Failed as failure:
            self.violations.append(Violation("read failed", "cluster", str(failure)))
            return []

    def _find_violations(self):
        lists = {agent: agent.instances() for agent in self.agents}
        instances = lists[self.agents[-1]]
        yield from violations.agreement(lists)
        yield from violations.unchanged_instances(self.plan, self.agents[-1], instances)
        for watcher in self.watchers:
            yield from violations.watcher_is_current(watcher, instances)
        for actor in self.actors:
            if not actor.has_open_request:
                yield from violations.instance_is_allowed(actor, instances)

    def _report(self):
        (self.cluster.network.dir / "history.log").write_text(self.timeline.text())
        for one in self.violations:
            print(f"VIOLATION in seed {self.plan.seed}, {one.kind}: {one.subject}: {one.text}")
            named = [actor.name for actor in self.actors if one.mentions(actor)]
            print(self.timeline.text([FAULT, *named[:3]]), end="")
        results = [entry.result for entry in self.timeline.entries if entry.actor != FAULT]
        checked = sum(not actor.has_open_request for actor in self.actors)
        print(
            f"seed {self.plan.seed}: {self.plan}; {results.count('ok')} of {len(results)} requests acknowledged, "
            f"{checked} of {len(self.actors)} clients checked; violations: {len(self.violations)}"
        )


def configured_services(number):
    return [f"--service=name={name},addr={configured_address(number, name)}" for name in CONFIGURED_SERVICES]


def in_background(function, *arguments):
    thread = threading.Thread(target=function, args=arguments, daemon=True)
    thread.start()
    return thread
