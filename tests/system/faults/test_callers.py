"""Instances fail their calls but pass their checks. Each screen says why, with callers in three languages."""

import itertools
import re
import threading
import time

import pytest
from faults.test_table import node, python, rust
from faults.trial import FIRST_PORT, HERE, RATE, warm_up
from harness.agents import HTTP_PORT
from harness.browser import Browser

pytestmark = pytest.mark.step("callers")

NAMED_WITHIN_S = 30
PORTS = range(FIRST_PORT, FIRST_PORT + 6)
BROKEN = FIRST_PORT
# The firewall tells one caller from the others by its group.
GROUP = 4242
INSTANCE = f"{BROKEN} of web on "
FAULTS = {
    "status": ("errs", None, "fails: status 5xx"),
    "dropped": (None, "drop", "fails: timed out"),
    "refused": (None, "reject with tcp reset", "fails: refused"),
    "delay": ("takes 400", None, "is slow: 4"),
    "link": (None, f"meta skgid {GROUP} drop", "fails: timed out"),
}


@pytest.fixture(scope="module")
def commands():
    in_rust = ["setpriv", f"--regid={GROUP}", "--clear-groups", *rust("http")]
    return {"in-node": node("fetch"), "in-python": python("requests"), "in-rust": in_rust}


@pytest.fixture(scope="module")
def browser():
    return Browser()


class Fleet:
    def __init__(self, machine, commands):
        self.machine, self.commands, self.numbers = machine, commands, itertools.count()
        self.agent = machine.start_agent(0)
        self.servers = machine.start("servers", "node", HERE / "servers.mjs", "http", takes_input=True)

    def add(self, service, port, behaviour, **more):
        self.servers.tell(f"{port} {behaviour}")
        self.servers.wait_for_line(f"listens {port}", 30)
        self.agent.register(service, str(port), port=port, **more)

    def keep_calling(self, services):
        callers = [
            self.machine.start(name, *words, env={"TIDINGS_NAME": name}, takes_input=True)
            for name, words in self.commands.items()
        ]
        for caller in callers:
            caller.wait_for_line("(?m)^ready$", 60)
            warm_up(caller, services[0])
        stop = threading.Event()

        def call():
            while not stop.wait(1 / RATE):
                for caller, service in itertools.product(callers, services):
                    caller.tell(f"{service} {next(self.numbers)}")

        thread = threading.Thread(target=call)
        thread.start()
        self.machine.callback(thread.join)
        self.machine.callback(stop.set)

    def shown(self, *words):
        command = self.machine.start(f"shown-{next(self.numbers)}", self.machine.tidings, *words)
        command.wait(30)
        return command.log()

    def findings_of_doctor(self):
        return re.findall(r"(?m)^(?:wrong|warn) +callers +(.*)", self.shown("doctor"))

    def top(self):
        """Its screen has no spaces, which are moves of the cursor."""
        line = f"stty rows 50 cols 200; exec {self.machine.tidings} top"
        top = self.machine.start("top", "script", "-qec", line, "/dev/null", takes_input=True)
        top.wait_for_line("Callers:", 15)
        top.tell("q")
        top.wait(10)
        return re.sub(r"\x1b\[[0-9;?]*[a-zA-Z]| ", "", top.log())


@pytest.mark.parametrize("fault", FAULTS)
def test_each_screen_names_a_fault_and_its_cause(fault, commands, browser, machine):
    behaviour, rule, cause = FAULTS[fault]
    fleet = Fleet(machine, commands)
    for port in PORTS:
        fleet.add("web", port, "takes 5")
    fleet.keep_calling(["web"])
    time.sleep(5)
    assert fleet.findings_of_doctor() == []

    if behaviour:
        fleet.servers.tell(f"{BROKEN} {behaviour}")
    else:
        chain = f"chain out {{ type filter hook output priority 0; tcp dport {BROKEN} {rule}; }}"
        machine.run("nft", f"table ip fault {{ {chain}; }}")
        machine.callback(machine.run, "nft", "delete table ip fault")
    broken_at = time.monotonic()
    finding = f"{'the link from in-rust to ' if fault == 'link' else ''}{INSTANCE}{fleet.agent.name} {cause}"
    while not ((found := fleet.findings_of_doctor()) and found[0].startswith(finding)):
        assert time.monotonic() - broken_at < NAMED_WITHIN_S, (found, fleet.shown("callers", "web"))
        time.sleep(0.5)
    print(f"doctor names it after {time.monotonic() - broken_at:.1f} s", fleet.shown("callers", "web"), sep="\n")
    assert len(found) == 1
    explained = fleet.shown("explain", "web")
    assert f"Found by callers: {finding}" in explained and explained.count("Found by callers") == 1
    top = fleet.top()
    assert f"Callers:{finding.replace(' ', '')}" in top and top.count("Callers:") == 1
    browser.drive(machine, HERE / "notice.mjs", TIDINGS_TEST_PORT=str(HTTP_PORT), FINDING=finding)
    print(f"all four name it after {time.monotonic() - broken_at:.1f} s")
    assert time.monotonic() - broken_at < NAMED_WITHIN_S


def test_what_is_no_fault_leaves_doctor_healthy(commands, machine):
    fleet, ports = Fleet(machine, commands), itertools.count(FIRST_PORT)
    services = {"flaky": "flakes 5", "second": "takes 1000", "polls": "polls 1800", "warm": "takes 5", "far": "takes 5"}
    for (service, behaviour), _ in itertools.product(services.items(), range(4)):
        fleet.add(service, next(ports), behaviour, zone="near")
    for _ in range(2):
        fleet.add("far", next(ports), "takes 400", zone="far")
    fleet.keep_calling(list(services))
    time.sleep(5)
    fleet.add("warm", next(ports), "takes 400", zone="near")
    for _ in range(15):
        time.sleep(2)
        assert fleet.findings_of_doctor() == []
    assert "no instance is failing or slow" in fleet.shown("doctor")
    print(*(fleet.shown("callers", service) for service in services))
