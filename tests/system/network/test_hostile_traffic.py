"""Tests that replayed datagrams and a flood, from a sender without the key, do no harm to a cluster."""

import contextlib
import itertools
import random
import signal
import socket
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from harness.agents import GOSSIP_PORT
from harness.calls import Caller
from harness.waiting import until
from network.web_cluster import WebCluster

pytestmark = pytest.mark.step("hostile-traffic")

MEMBERS = 5
KEY = ("--key-file", "key")
# Kinds of datagrams, in their first byte. QUIC uses the same port, and begins with 0x40 or more.
GOSSIP, HELLO, QUIC = 1, 2, 0x40
REFUSED = ("seal_refused_replays", "seal_refused_forged", "seal_refused_unknown_key")
# The receive buffer of a member holds far more datagrams.
BATCH = 50
FLOOD_PER_S, FLOOD_S = 100_000, 30
GROWTH_MAX_KIB = 8 * 1024
SO_RCVBUFFORCE = 33


@pytest.fixture(scope="module")
def tidings(optimised_tidings):
    return optimised_tidings


def start_and_record(machine, seconds):
    """Returns a cluster with a key, and the datagrams that it has sent since its start, each with its target port."""
    machine.run(machine.tidings, "keygen", "--output", "key")
    recorded = []
    with socket.socket(socket.AF_INET, socket.SOCK_RAW | socket.SOCK_NONBLOCK, socket.IPPROTO_UDP) as tap:
        tap.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 16 << 20)
        cluster = WebCluster(machine, MEMBERS, *KEY)
        time.sleep(seconds)
        with contextlib.suppress(BlockingIOError):
            # The header of IP has 20 bytes, and that of UDP 8.
            while packet := tap.recv(65_536):
                recorded.append((int.from_bytes(packet[22:24]), packet[28:]))
    return cluster, [(port, datagram) for port, datagram in recorded if datagram[0] < QUIC]


def sender_to(port):
    sender = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    sender.connect(("127.0.0.1", port))
    return sender


def test_recorded_gossip_is_refused_by_its_receiver_by_others_and_after_a_restart(machine):
    cluster, recorded = start_and_record(machine, 20)
    gossip = [(port, datagram) for port, datagram in recorded if datagram[0] == GOSSIP]
    for number in range(MEMBERS):
        port = GOSSIP_PORT + number
        own = [datagram for target, datagram in gossip if target == port]
        assert_refused(cluster.agents[number], port, own)
        assert_refused(cluster.agents[number], port, [datagram for target, datagram in gossip if target != port])
        cluster.assert_no_suspicion()
        cluster.restart(number, signal.SIGKILL, *KEY)
        assert_refused(cluster.agents[number], port, own)
        cluster.assert_no_suspicion(but_of=f"agent-{number}")


def assert_refused(agent, port, datagrams):
    def refused():
        stats = agent.stats()
        return sum(stats[name] for name in REFUSED)

    def refuses_nothing_else():
        before = refused()
        time.sleep(1)
        return refused() == before

    assert len(datagrams) >= 20, "the recording is too short to prove anything"
    # A restarted member also refuses the gossip that is still sealed for its earlier start.
    until("the count of refusals rests", refuses_nothing_else)
    expected = refused()
    with sender_to(port) as sender:
        for batch in itertools.batched(datagrams, BATCH, strict=False):
            expected += len(batch)
            for datagram in batch:
                sender.send(datagram)
            until(f"{agent.name} refuses each datagram", lambda expected=expected: refused() == expected, 10)


@pytest.mark.step("hostile-traffic", runs_alone=True)
def test_a_flooded_member_serves_and_gossips_and_its_memory_does_not_grow(machine):
    cluster, recorded = start_and_record(machine, 10)
    victim = cluster.agents[-1]
    port = GOSSIP_PORT + MEMBERS - 1
    datagrams = hostile_datagrams([datagram for target, datagram in recorded if target == port])
    caller = Caller("web", [agent.port for agent in cluster.agents], MEMBERS)
    before = victim.stats()
    memory_max = victim.resident_kib() + GROWTH_MAX_KIB
    with ThreadPoolExecutor() as threads:
        flooding = threads.submit(flood, port, datagrams)
        for turn in itertools.takewhile(lambda _: not flooding.done(), itertools.count()):
            # Every second change comes from the victim.
            change_reaches_all(cluster, turn // 2 % (MEMBERS - 1) if turn % 2 else MEMBERS - 1, f"turn-{turn}")
            assert victim.resident_kib() <= memory_max
            time.sleep(0.25)
    caller.finish()
    after = victim.stats()
    refused = {name: after[name] - before[name] for name in REFUSED}
    print(f"{flooding.result() // FLOOD_S} datagrams a second were sent; refused: {refused}")
    assert min(refused.values()) > 10_000, "the flood is too weak to prove anything"
    assert after["seal_sessions"] < MEMBERS
    time.sleep(3)
    cluster.assert_no_suspicion()


def hostile_datagrams(recorded):
    """Random bytes, recorded datagrams, truncated ones, and those of strangers with another key or cluster."""
    rng = random.Random(1)
    _, version, key, *cluster = recorded[-1][:7]
    datagrams = []
    for datagram in rng.choices(recorded, k=4096):
        # To a member without its key, a sealed datagram is random after the first seven bytes of the header.
        header = [rng.choice([GOSSIP, HELLO]), version, rng.choice([key, key % 255 + 1])]
        header += cluster if rng.random() < 0.75 else rng.randbytes(4)
        stranger = bytes(header) + rng.randbytes(rng.randint(42, 1000))
        datagrams += [rng.randbytes(rng.randint(1, 1200)), datagram, datagram[: rng.randrange(len(datagram))], stranger]
    return datagrams


def flood(port, datagrams):
    """Returns the number of datagrams that were sent, which is lower than planned on a slow machine."""
    sent = 0
    batches = itertools.batched(itertools.cycle(datagrams), BATCH, strict=False)
    begin = time.monotonic()
    with sender_to(port) as sender:
        while (passed := time.monotonic() - begin) < FLOOD_S:
            time.sleep(max(0, sent / FLOOD_PER_S - passed))
            for datagram in next(batches):
                sender.send(datagram)
            sent += BATCH
    return sent


def change_reaches_all(cluster, owner, tag):
    def has_tag(agent):
        return agent.call(f"/v1/health/service/web?tag={tag}")

    cluster.agents[owner].tell(f"update web-{owner} tag={tag}")
    until(f"all agents have the tag {tag}", lambda: all(map(has_tag, cluster.agents)))
