"""Tests what a member concludes from its past and its clock: an earlier pause, probes without news, and 1970."""

import json
import sys
import time

import pytest
from harness.agents import count_events, run_ahead
from harness.hosts import Host
from harness.waiting import until
from histories.clocks import Clocks

pytestmark = pytest.mark.step("partition")

JOIN = ("--join", "10.77.0.1:7900")
# Asks an agent for its members without a break.
LOAD = """
import contextlib, time, urllib.request
while True:
    with contextlib.suppress(OSError):
        urllib.request.urlopen("http://127.0.0.1:8500/v2/members", timeout=1).read()
    time.sleep(0.01)
"""


def start_members(network, count):
    hosts = [Host(network, f"10.77.0.{number + 1}") for number in range(count)]
    for number, host in enumerate(hosts):
        host.start(f"m{number}", *JOIN, is_observed=True).wait_until_ready()
    until("all members join", lambda: count_events((host.agent for host in hosts), "member_up") >= count**2)
    return hosts


def pause_and_resume_slowly(agent, seconds):
    """A busy process gets its CPU time in slices, so it answers the waiting probes one after the other."""
    for stopped in [seconds] + [0.05] * 10:
        agent.pause()
        time.sleep(stopped)
        agent.resume()
        time.sleep(0.0005)


def seconds_until_reported(network, host, others):
    def reports():
        events = [event for other in others for event in other.agent.events("member_unreachable")]
        return sum(event["member"] == host.agent.name for event in events)

    before = reports()
    network.drop_only([f"ip saddr {host.ip}", f"ip daddr {host.ip}"])
    began = time.monotonic()
    until("all report the host", lambda: reports() >= before + len(others), 20, every=0.02)
    return time.monotonic() - began


@pytest.mark.parametrize("trial", range(10))
@pytest.mark.parametrize("pause_s", [3, 6])
def test_an_earlier_pause_does_not_delay_the_report_of_a_cut_host(network, pause_s, trial):
    run_ahead()
    hosts = start_members(network, 6)
    for host in hosts:
        host.launch("load", sys.executable, "-c", LOAD)
    paused = hosts.pop(trial % len(hosts))
    time.sleep(2)
    pause_and_resume_slowly(paused.agent, pause_s)
    time.sleep(8)
    took = seconds_until_reported(network, paused, hosts)
    print(f"reported after {took:.2f} s")
    assert took <= 1.5


def test_a_member_that_cannot_send_soon_marks_its_view_as_stale(network):
    *_, mute = start_members(network, 5)
    network.drop(f"ip saddr {mute.ip}")
    until("it is not ready", lambda: mute.http("/readyz") is None, 8)
    time.sleep(3)
    assert json.loads(mute.http("/v2/members"))["stale"]
    assert len(mute.agent.events("isolated")) == 1
    network.drop_only([])
    until("it is ready", lambda: mute.http("/readyz") is not None, 5)


@pytest.mark.parametrize("in_1970", [0, 1])
def test_a_machine_whose_clock_is_not_set_joins_and_is_joined(network, in_1970):
    clocks = Clocks(network.dir, is_real_time=True)
    hosts = [Host(network, f"10.77.0.{number + 1}") for number in range(2)]
    clocks.set_error(in_1970, 60 - int(time.time()))
    for number, host in enumerate(hosts):
        service = f"name=web,addr={host.ip}:80,check=none"
        host.start(f"m{number}", *JOIN, "--service", service, env=clocks.variables(number)).wait_until_ready()
    for host in hosts:
        until("it finds both instances", lambda host=host: host.passing("web") == [one.ip for one in hosts])
