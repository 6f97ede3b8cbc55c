"""Tests that a running cluster gets a new key, or its first one, without a failed call or a wrong report."""

import signal
import time

import pytest
from harness.calls import Caller
from harness.waiting import until
from network.web_cluster import WebCluster

pytestmark = pytest.mark.step("key-rotation")

MEMBERS = 5
KEY = ("--key-file", "key")
# How long the cluster runs with each set of keys: several heartbeats, and the time to report missing ones.
STEP_S = 3


def keyring(agent):
    """For the id of each key, whether it is in use."""
    return {key["id"]: key["in_use"] for key in agent.call("/v2/keys")["keys"]}


def add_key(machine, agent):
    """Returns the id of the new key."""
    old = keyring(agent)

    # One key in 255 is refused, because it has the id of the old one.
    def is_added():
        return agent.ask("/v2/keys", "POST", {"key": machine.run(machine.tidings, "keygen").split()[-1]}).status == 200

    until("a new key is added", is_added)
    (new,) = keyring(agent).keys() - old.keys()
    return new


def assert_keyrings(agents, expected):
    until(f"all agents have the keys {expected}", lambda: all(keyring(agent) == expected for agent in agents), 15)
    time.sleep(STEP_S)


def test_a_key_is_rotated_while_a_member_is_away_and_keeps_its_old_key_file(machine):
    machine.run(machine.tidings, "keygen", "--output", "key")
    cluster = WebCluster(machine, MEMBERS, *KEY)
    *present, away = cluster.agents
    caller = Caller("web", [agent.port for agent in present], len(present))
    (old,) = keyring(away)
    away.stop(signal.SIGTERM)

    new = add_key(machine, present[0])
    assert_keyrings(present, {old: True, new: False})
    present[1].call(f"/v2/keys/{new}/use", "POST")
    assert_keyrings(present, {old: False, new: True})
    cluster.restart(MEMBERS - 1, signal.SIGTERM, *KEY)
    assert_keyrings(cluster.agents, {old: False, new: True})
    present[2].call(f"/v2/keys/{old}", "DELETE")
    assert_keyrings(cluster.agents, {new: True})
    # Now only its data directory has a key that the others accept.
    cluster.restart(MEMBERS - 1, signal.SIGTERM, *KEY)
    assert_keyrings(cluster.agents, {new: True})

    caller.finish()
    cluster.assert_no_suspicion(but_of=away.name)


def test_three_rounds_of_restarts_turn_encryption_on(machine):
    machine.run(machine.tidings, "keygen", "--output", "key")
    cluster = WebCluster(machine, MEMBERS)
    caller = Caller("web", [agent.port for agent in cluster.agents], MEMBERS - 1)
    for plaintext in (["--accept-plaintext", "sending"], ["--accept-plaintext", "sealing"], []):
        for number in range(MEMBERS):
            with caller.without(cluster.agents[number].port):
                cluster.restart(number, signal.SIGTERM, *KEY, *plaintext)
            cluster.assert_no_suspicion(but_of=f"agent-{number}")
    time.sleep(STEP_S)

    caller.finish()
    cluster.assert_no_suspicion()
    for agent in cluster.agents:
        stats = agent.stats()
        assert stats["seal_sealed"] > 0
        assert (stats["seal_sent_clear"], stats["seal_opened_clear"], stats["seal_refused_clear"]) == (0, 0, 0)
