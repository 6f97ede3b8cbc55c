"""An instance fails its calls but passes its check. Each screen names it, with its callers in three languages."""

import itertools
import time

import pytest
from faults.test_table import node, python, rust
from faults.trial import FIRST_PORT, HERE, RATE, warm_up
from harness.agents import HTTP_PORT
from harness.browser import Browser

pytestmark = pytest.mark.step("callers")

NAMED_WITHIN_S = 30
BROKEN = str(FIRST_PORT)


@pytest.fixture(scope="module")
def commands():
    return {"in-node": node("fetch"), "in-python": python("requests"), "in-rust": rust("http")}


@pytest.fixture(scope="module")
def browser():
    return Browser()


def test_doctor_explain_and_the_page_name_a_broken_instance_and_its_callers(commands, browser, machine):
    agent = machine.start_agent(0)
    servers = machine.start("servers", "node", HERE / "servers.mjs", "http", takes_input=True)
    for port in range(FIRST_PORT, FIRST_PORT + 3):
        servers.tell(f"{port} works")
        agent.register("web", str(port), port=port)
    callers = [machine.start(name, *commands[name], env={"TIDINGS_NAME": name}, takes_input=True) for name in commands]
    numbers = itertools.count()

    def call(seconds):
        for _ in range(int(seconds * RATE)):
            time.sleep(1 / RATE)
            for caller in callers:
                caller.tell(f"web {next(numbers)}")

    def shown(*words):
        command = machine.start(f"shown-{next(numbers)}", machine.tidings, *words)
        command.wait(30)
        return command.log()

    for caller in callers:
        caller.wait_for_line("(?m)^ready$", 60)
        warm_up(caller, "web")
    call(2)
    servers.tell(f"{BROKEN} fails")
    call(0.1)
    servers.tell(f"{BROKEN} works")
    call(2)
    assert "no caller has ejected an instance" in shown("doctor")

    servers.tell(f"{BROKEN} fails")
    broken_at = time.monotonic()
    named = f"ejected by {', '.join(commands)} (3 of 3 callers)"
    while named not in (report := shown("doctor")):
        assert time.monotonic() - broken_at < NAMED_WITHIN_S, report
        call(1)
    assert f"{BROKEN} of web" in report and not report.startswith("Healthy")
    explained = shown("explain", "web")
    assert f"{BROKEN} at 127.0.0.1:{BROKEN} is not healthy" in explained and named in explained
    browser.drive(machine, HERE / "notice.mjs", TIDINGS_TEST_PORT=str(HTTP_PORT), WORDS=" ".join([BROKEN, *commands]))
    print(f"all three name it after {time.monotonic() - broken_at:.1f} s", shown("callers", "web"), sep="\n")
    assert time.monotonic() - broken_at < NAMED_WITHIN_S
