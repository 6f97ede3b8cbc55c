"""Tests a partial partition, and pauses, with nine members in three zones."""

import re
import time

import pytest
from harness.agents import count_events
from harness.commands import output_of
from harness.hosts import firewall
from harness.waiting import until

pytestmark = pytest.mark.step("partition")

APART_S = 60
ONLY_INSTANCE = "b2"


def start_members(machine):
    members = {}
    for subnet, zone in enumerate("abc", 1):
        for number in (1, 2, 3):
            name = f"{zone}{number}"
            ip = f"127.0.{subnet}.{number}"
            service = "single" if name == ONLY_INSTANCE else "shared"
            options = f"--cluster parted --zone {zone} --service name={service},addr={ip}:80"
            options += " --join 127.0.3.1:7900,127.0.1.1:7900"
            members[name] = machine.launch(name, *options.split(), host=ip, port=None, is_observed=True)
    until("all members join", lambda: count_events(members.values(), "member_up") >= len(members) ** 2, 10)
    time.sleep(5)
    return members


def test_a_partial_partition_and_then_pauses(machine):
    members = start_members(machine)
    two_zones_lose_each_other(members.values())
    time.sleep(5)
    paused_members_return(members)


def two_zones_lose_each_other(members):
    with firewall(*(f"ip saddr 127.0.{one}.0/24 ip daddr 127.0.{3 - one}.0/24 counter drop" for one in (1, 2))):
        time.sleep(APART_S)
        assert len(re.findall("packets [1-9]", output_of("nft list ruleset"))) == 2
    assert count_events(members, "member_suspect") > 0
    assert count_events(members, "member_unreachable") == 0


def paused_members_return(members):
    # After a relapse, a member that no service depends on returns when it has answered steadily.
    for name, back_within_s in [(ONLY_INSTANCE, 2), (ONLY_INSTANCE, 2), ("b3", 2), ("b3", 5)]:
        for member in members.values():
            member.new_events()
        members[name].pause()
        time.sleep(2)
        members[name].resume()
        time.sleep(back_within_s)
        kinds = [event["event"] for member in members.values() for event in member.new_events()]
        assert kinds.count("member_reachable") >= kinds.count("member_unreachable") > 0, name
        time.sleep(5)
