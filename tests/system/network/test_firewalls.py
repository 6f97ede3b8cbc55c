"""Tests that firewalls and forged packets put no healthy member out of a view."""

import itertools
import os
import socket
import struct
import threading
import time
from datetime import datetime

import pytest
from harness.agents import GOSSIP_PORT, count_events
from harness.hosts import firewall, udp_counter
from harness.waiting import until

pytestmark = pytest.mark.step("firewalls")

PORTS = range(7900, 7920)
VICTIM = PORTS[7]
HOST = "127.0.0.1"
ADDRESSES = socket.inet_aton(HOST) * 2


@pytest.fixture(scope="module")
def tidings(optimised_tidings):
    return optimised_tidings


def start_members(machine):
    machine.run(machine.tidings, "keygen", "--output", "key")
    members = []
    for port in PORTS:
        options = f"--cluster walls --key-file key --bind {HOST}:{port} --join {HOST}:{PORTS[0]}"
        # The only instance of a service returns at once, however often its member has failed.
        options += f" --service name=s{port},addr={HOST}:80"
        members.append(machine.launch(f"m{port}", *options.split(), port=None, is_observed=True))
    until("all members join", lambda: count_events(members, "member_up") >= len(PORTS) ** 2, 60)
    return members


class Attacker:
    """Forges packets. It reads all TCP packets, so its resets have the right sequence numbers."""

    def __init__(self):
        self.tcp = socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_TCP)
        self.icmp = socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_ICMP)
        self.expected = {}
        threading.Thread(target=self.read, daemon=True).start()

    def read(self):
        while packet := self.tcp.recv(128):
            source, target, _, acknowledged = struct.unpack_from("!HHII", packet, 20)
            if acknowledged:
                self.expected[target, source] = acknowledged

    def reset(self, ends):
        for source, target in (ends, ends[::-1]):
            header = struct.pack("!HHIIBBH", source, target, self.expected.get((source, target), 0), 0, 0x50, 4, 0)
            self.tcp.sendto(header + checksum(ADDRESSES + b"\0\x06\0\x14" + header) + b"\0\0", (HOST, 0))

    def port_unreachable(self, sender):
        """Tells a member that no process has the port of the victim. The quoted datagram is a guess."""
        ip = struct.pack("!BBHIBBH", 0x45, 0, 92, 0, 64, socket.IPPROTO_UDP, 0) + ADDRESSES
        rest = bytes(4) + ip + struct.pack("!HHHH", sender, VICTIM, 72, 0) + b"\x01" + os.urandom(63)
        self.icmp.sendto(b"\x03\x03" + checksum(b"\x03\x03" + rest) + rest, (HOST, 0))


def checksum(data):
    """The Internet checksum (RFC 1071) of an even number of bytes."""
    return struct.pack("!H", -int.from_bytes(data, "big") % 0xFFFF)


def connections():
    """The established connections between members, each as the ports of its server and its client."""
    with open("/proc/net/tcp") as table:
        rows = [row.split() for row in table][1:]
    ends = {(int(row[1][-4:], 16), int(row[2][-4:], 16)) for row in rows if row[3] == "01"}
    return {(server, client) for server, client in ends if server in PORTS}


def new_connections(old, seconds=60):
    until("each member has two new connections", lambda: len(connections() - old) >= 2 * len(PORTS), seconds)
    time.sleep(1)
    return connections()


def test_one_cluster_lives_through_firewalls_and_forged_packets(machine):
    attacker = Attacker()
    with firewall("meta l4proto tcp drop"):
        members = start_members(machine)
        time.sleep(20)
    assert count_events(members, "member_unreachable") == 0, "TCP is blocked"

    known = new_connections(set())
    for ends in known:
        attacker.reset(ends)
    known = new_connections(known)
    assert count_events(members, "member_unreachable") == 0, "all connections are closed at once"

    clients = ", ".join(str(client) for _, client in known)
    with firewall(f"tcp sport {{ {clients} }} drop", f"tcp dport {{ {clients} }} drop"):
        new_connections(known, seconds=300)
    assert count_events(members, "member_unreachable") == 0, "a firewall forgets all connections"

    forge_a_thousand_errors_a_second(members, attacker)
    reject_datagrams_for_a_second(members)


def test_behind_a_firewall_for_gossip_an_instance_gets_calls_only_if_no_other_can(machine):
    # Of the links from the first agent, those to its observer and its successor are two at most.
    first, *hidden, last = machine.start_cluster(*[""] * 6)
    for port, agent in enumerate([*hidden[:3], last], 80):
        agent.register("web", agent.name, port=port)
        agent.register(f"only-{port}", f"only-{port}", port=port)

    def called(service):
        return [one["Service"]["Port"] for one in first.call(f"/v1/health/service/{service}?passing")]

    until("all instances get calls", lambda: len(called("web")) == 4)
    ports = ", ".join(str(GOSSIP_PORT + number) for number in (1, 2, 3))
    with firewall(f"udp sport {GOSSIP_PORT} udp dport {{ {ports} }} drop"):
        until("the cut links are avoided", lambda: called("web") == [83], 90)
        assert [called(f"only-{port}") for port in (80, 81, 82)] == [[80], [81], [82]]
        assert len(last.call("/v2/members?state=reachable")["members"]) == 6
    until("the instances get calls again", lambda: len(called("web")) == 4)


def forge_a_thousand_errors_a_second(members, attacker):
    begin = time.monotonic()
    before = udp_counter("OutDatagrams")
    for count, sender in zip(range(20_000), itertools.cycle(set(PORTS) - {VICTIM})):
        time.sleep(max(0, begin + count / 1_000 - time.monotonic()))
        if count % 500 == 0:
            attacked = [ends for ends in connections() if ends[0] == VICTIM] or [(VICTIM, 1)]
        attacker.port_unreachable(sender)
        attacker.reset(attacked[count % len(attacked)])
    rate = (udp_counter("OutDatagrams") - before) / (time.monotonic() - begin) / len(PORTS)
    assert count_events(members, "member_unreachable") == 0
    # Each member may send ten more probes a second, and each probe is answered.
    assert 5 < rate < 23


def reject_datagrams_for_a_second(members):
    for _ in range(3):
        time.sleep(6)
        for member in members:
            member.new_events()
        with firewall(f"udp dport {VICTIM} reject"):
            time.sleep(1)
        ended = time.time()
        time.sleep(2)
        events = [event for member in members for event in member.new_events()]
        reports = [event for event in events if event["event"] == "member_unreachable"]
        # Only the return of the victim counts. Its own suspicions of others may end a second or two later.
        returns = [
            event for event in events if event["event"] == "member_reachable" and event["member"] == f"m{VICTIM}"
        ]
        assert len(returns) >= len(reports) > 0
        assert max(datetime.fromisoformat(event["ts"]).timestamp() for event in returns) - ended <= 0.5
