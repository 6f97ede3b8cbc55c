"""Tests that `tidings scenario` gets delay, loss and pauses right to within 20 %, and that the simulator runs its file.

Twelve members in three zones each have a link with delay, and a firewall that drops packets at random.
"""

import contextlib
import os
import time
import tomllib

import pytest
from harness.agents import count_events
from harness.commands import run
from harness.hosts import Host, with_port

pytestmark = pytest.mark.step("measure")

HOSTS = 12
ZONES = "abc"
# The delay of a host's link in each direction, by zone. A round trip crosses two links twice.
DELAYS_MS = (2, 6, 14)
# About 350 of 6,000 probes are lost, so chance alone exceeds 20 % in one of several thousand runs.
LOSS_PERCENT = 3
MEASURE_S = 30
PAUSES = 8
PAUSE_MS = 400


@pytest.fixture(scope="module")
def tidings(optimised_tidings):
    return optimised_tidings


def ms(span):
    return float(span[:-2]) if span.endswith("ms") else float(span[:-1]) * 1000


def percent(share):
    return float(share[:-1])


def compare(what, written, true, unit):
    print(f"figure {what}: {written:.4g} {unit} in the scenario, {true} {unit} in truth")
    assert written == pytest.approx(true, rel=0.2), what


def test_the_scenario_describes_the_real_network(network, simulator):
    # Other programs on the machine must not add to the delay.
    with contextlib.suppress(PermissionError):
        os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(1))
    hosts = [Host(network, f"10.77.0.{number + 1}") for number in range(HOSTS)]
    for number, host in enumerate(hosts):
        host.delay(DELAYS_MS[number % 3])
        loss = f"iifname eth0 numgen random mod 100 < {LOSS_PERCENT} drop"
        host.shell(f"nft 'table ip lossy {{ chain input {{ type filter hook input priority 0; {loss}; }}; }}'")
    started = time.monotonic()
    for number, host in enumerate(hosts):
        host.start(f"m{number}", "--zone", ZONES[number % 3], "--join", with_port(hosts[0].ip), is_observed=True)
    members = [host.agent for host in hosts]
    agent = members[0]
    agent.wait_until("all members join", lambda: len(agent.events("member_up")) >= HOSTS)
    for _ in range(PAUSES):
        time.sleep(1.3)
        agent.pause()
        time.sleep(PAUSE_MS / 1000)
        agent.resume()
    time.sleep(2)

    pings = [
        hosts[0].launch(f"ping-{one.ip}", *f"ping -q -i 0.1 -w {MEASURE_S} {one.ip}".split()) for one in hosts[3:6]
    ]
    reports_before = count_events(members, "member_unreachable")
    text = hosts[0].cli("scenario", "--for", f"{MEASURE_S}s")
    ran_s = time.monotonic() - started
    print(text)
    assert count_events(members, "member_unreachable") == reports_before
    scenario = tomllib.loads(text)
    check_topology(scenario["topology"], [float(ping.wait_for_line("rtt ").split("/")[4]) for ping in pings])
    check_pauses(scenario["timeline"], ran_s)

    os.sched_setscheduler(0, os.SCHED_OTHER, os.sched_param(0))
    (network.dir / "scenario.toml").write_text(text)
    run(simulator, "run", network.dir / "scenario.toml")


def check_topology(topology, pings_ms):
    assert (topology["nodes"], len(topology["zones"])) == (HOSTS, len(ZONES))
    for zone, written, true in zip(ZONES, topology["rtt"][0], pings_ms, strict=True):
        # The mean round trip of the simulator: see sim/tests/simulator/measured.rs.
        compare(f"round trip to zone {zone}", ms(written) * (1 + 1.133 * percent(topology["jitter"]) / 100), true, "ms")
    compare("loss in each direction", percent(topology["link"]["loss"]), LOSS_PERCENT, "%")


def check_pauses(timeline, ran_s):
    # Stalls whose lengths are far from that of the pauses come from the machine.
    pauses = [step for step in timeline if PAUSE_MS / 2 < ms(step["lasts"]) < PAUSE_MS * 2]
    per_s = sum(1000 / ms(step["every"]) for step in pauses)
    compare("pauses of the agent", per_s / HOSTS * ran_s, PAUSES, "times")
    frozen_ms = sum(ms(step["lasts"]) * 1000 / ms(step["every"]) for step in pauses)
    compare("their length", frozen_ms / per_s, PAUSE_MS, "ms")
