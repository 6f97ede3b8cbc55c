"""One random history: runs the clients and the faults of a plan, checks the result, and prints it."""

import contextlib
import math
import signal
import threading
import time
import traceback

import violations
from actor import Actor
from clients import KINDS, V2
from harness.endpoint import Failed
from harness.waiting import until
from plan import ABSENCE_DAYS, ABSENCE_MINUTES, CONFIGURED_SERVICES, Plan, configured_address
from timeline import FAULT, RECOVERY_S, Timeline
from violations import Violation
from watchers import start_watchers

EXIT_CODES = (0, 8, -signal.SIGKILL)
# A violation that ends by itself within seconds does not count.
CHECKS, CHECK_EVERY_S = 3, 1.5
# An absence begins with real time. Clients write in it what the agents then have time to forget.
BEFORE_SKIPS_S = 4


class History:
    def __init__(self, cluster, seed, options):
        self.cluster, self.violations, self.ending = cluster, [], threading.Event()
        threading.excepthook = self._note_exception
        self.plan = plan = Plan(seed, options)
        self.agents = cluster.start(plan.size, configured_services, plan.clocks_s, plan.timeout_s, plan.skips_time)
        self._add_ballast()
        # An agent has one fault at a time. In a rolling restart or replacement, the whole cluster has.
        shared = threading.Lock()
        self.locks = [shared if plan.is_rolling or plan.replaces_agents else threading.Lock() for _ in self.agents]
        self.watchers = start_watchers(self.agents)
        self.timeline = Timeline(cluster.clocks)
        # An instance of /v2 or of Consul's agent belongs to its agent, and ends with it.
        kinds = [kind for kind in options.kinds if not (plan.replaces_agents and issubclass(KINDS[kind], V2))]
        actors = [Actor(kind, n, cluster, plan, self.timeline) for kind in kinds for n in range(options.clients)]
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
            self.cluster.wait_until_whole()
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
            if fault.kind in ("cut", "pause"):
                with self.cluster.out_of_touch(agent, fault.kind):
                    self._let_last(fault)
            elif fault.kind == "replace":
                self._replace(fault, agent)
            else:
                self._restart(fault, agent)
            self._note(fault, f"{agent} is back")

    def _let_last(self, fault):
        if fault.absence == "none":
            time.sleep(fault.seconds)
            return
        time.sleep(BEFORE_SKIPS_S)
        with contextlib.ExitStack() as others:
            # A skip would turn a short fault of another agent into an absence, too.
            for lock in self.locks:
                if lock is not self.locks[fault.agent_index]:
                    others.enter_context(lock)
            self._skip_time(fault)
        # The clients renew once more before the agent is back.
        time.sleep(1)

    def _skip_time(self, fault):
        self._note(fault, "the clocks begin to skip")
        self.timeline.skips_from, self.timeline.skips_until = self.timeline.now(), math.inf
        if fault.absence == "days":
            self.cluster.clocks.pass_minutes(2)
            self._note(fault, f"the clocks skip {ABSENCE_DAYS} days")
            self.cluster.clocks.pass_days(ABSENCE_DAYS)
        else:
            self.cluster.clocks.pass_minutes(ABSENCE_MINUTES)
        self.timeline.skips_until = self.timeline.now()
        self._note(fault, f"the clocks have skipped {self.cluster.clocks.skipped_s} s")

    def _replace(self, fault, agent):
        """The successor has a new name and an empty disk. It has the same host, so that the clients find it."""
        self._stop(fault, agent, "term")
        self.violations += violations.log_is_clean(agent)
        agent.name += "b"
        agent.start()
        self.cluster.wait_until_whole()
        time.sleep(RECOVERY_S)

    def _stop(self, fault, agent, how):
        code = agent.stop(how)
        self._note(fault, f"{agent} has ended with {code}")
        if code not in EXIT_CODES:
            self.violations.append(Violation("exit code", agent.name, f"{code} after {how}"))

    def _restart(self, fault, agent):
        self._stop(fault, agent, fault.kind)
        self._let_last(fault)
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
