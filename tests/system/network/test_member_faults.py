"""Tests that packet loss and faulty members put no healthy member out of a view, and that a restart replaces one."""

import contextlib
import shutil
import signal
import time

import pytest
from harness.agents import GOSSIP_PORT, run_ahead
from harness.hosts import firewall
from harness.waiting import until
from network.web_cluster import FAILURES, WebCluster

MEMBERS = 12
FAULTY = (1, 5, 9)
# How long after the end of a fault a member may still be reported because of it.
AFTERMATH_S = 5


@contextlib.contextmanager
def frozen(cluster):
    for number in FAULTY:
        cluster.agents[number].pause()
    yield
    for number in FAULTY:
        cluster.agents[number].resume()


def cut_off(_):
    ports = ", ".join(str(GOSSIP_PORT + number) for number in FAULTY)
    return firewall(f"th dport {{ {ports} }} drop", f"th sport {{ {ports} }} drop")


@pytest.mark.step("partition")
@pytest.mark.parametrize("fault", [frozen, cut_off])
def test_members_that_fail_again_and_again_are_the_only_ones_reported(machine, fault):
    # On an overloaded machine, the members wait longer than these faults last.
    run_ahead()
    cluster = WebCluster(machine, MEMBERS)
    for _ in range(6):
        with fault(cluster):
            time.sleep(4)
        time.sleep(1)
    time.sleep(AFTERMATH_S)
    faulty = {cluster.agents[number].name for number in FAULTY}
    reports = {(kind, member) for reporter, kind, member in cluster.new_reports(FAILURES) if reporter not in faulty}
    assert reports == {("member_unreachable", name) for name in faulty}
    cluster.wait_until_whole()


@pytest.mark.step("firewalls")
def test_packet_loss_gets_only_a_killed_member_reported(machine):
    cluster = WebCluster(machine, MEMBERS)
    for percent in (10, 20, 30):
        with firewall(f"meta l4proto udp numgen random mod 100 < {percent} drop"):
            time.sleep(20)
        assert not cluster.new_reports(FAILURES), f"at {percent} % loss"
    *others, killed = cluster.agents
    with firewall("meta l4proto udp numgen random mod 100 < 10 drop"):
        killed.stop(signal.SIGKILL)
        until("all report the kill", lambda: all(agent.events(*FAILURES) for agent in others))
    assert {event["member"] for agent in others for event in agent.events(*FAILURES)} == {killed.name}


@pytest.mark.step("joining")
@pytest.mark.parametrize("keeps_data", [True, False])
def test_a_member_that_is_killed_and_restarted_replaces_its_earlier_start(machine, keeps_data):
    cluster = WebCluster(machine, 4)
    *others, restarted = cluster.agents
    for port in range(81, 86):
        cluster.agents[-1].stop(signal.SIGKILL)
        if not keeps_data:
            shutil.rmtree(restarted.name)
        # The port tells the starts apart. The cluster is whole when each agent finds only the newest.
        cluster.web_ports[-1] = port
        cluster.restart(len(others), signal.SIGKILL)
    time.sleep(AFTERMATH_S)
    for agent in others:
        events = [event for event in agent.events("service_up", "service_changed") if event["member"] == restarted.name]
        ports = [event["record"]["address"]["port"] for event in events[1:]]
        assert ports == sorted(ports), "an earlier start has returned"
        members = agent.call("/v2/members")["members"]
        present = [member["member"] for member in members if member["state"] not in ("down", "left")]
        assert sorted(present) == [one.name for one in cluster.agents]
