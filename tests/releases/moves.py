"""Clients of etcd, Eureka, Nacos, ZooKeeper and Consul's catalog move between agents of a release and of today."""

import contextlib
import itertools
import socket
import subprocess
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, NamedTuple

import moving_clients as clients
from harness import etcd
from harness.endpoint import NACOS_PORT, ZOOKEEPER_PORT, Endpoint, Failed
from harness.waiting import until
from members import TODAY, Member
from moving_clients import Client

MOVING_KINDS: list[type[Client]] = [
    *(clients.Key, clients.LeasedKey, clients.Eureka, clients.Node),
    *(clients.Nacos, clients.PersistentNacos, clients.GrpcNacos, clients.Catalog),
]
ALL_KINDS: list[type[Client]] = [*MOVING_KINDS, clients.RevokedKey, clients.ClosedNode]
# The long TTL outlasts each wait, so the end of a lease cannot pass for a removal.
WAIT_S, LONG_TTL_S = 10, 120
# Views that agree must still do so after this time.
STEADY_S = 0.4
# An address of the namespace that is not of loopback, where the end of a connection would count as a crash.
CLIENTS_IP = "10.9.0.1"


def move_clients(released: Path) -> list[str]:
    """Runs all checks, and returns the names of those that failed."""
    subprocess.run(["ip", "addr", "replace", CLIENTS_IP, "dev", "lo"], check=True)
    with socket.create_server(("127.0.0.1", clients.CHECKED_PORT), backlog=4096):
        cluster = MixedCluster(released)
        cluster.in_both_directions(later_value_wins, MOVING_KINDS)
        cluster.in_both_directions(remove_anywhere, ALL_KINDS)
        cluster.in_both_directions(changes_move_along, MOVING_KINDS)
        cluster.in_both_directions(override_moves_along, [clients.Eureka])
        cluster.in_both_directions(watcher_moves, [clients.Key])
        remove_while_holder_is_stopped(cluster)
        roll_back_data(cluster)
        cluster.stop_all()
    return cluster.failed


class Listed(NamedTuple):
    version: int
    weight: int = 1
    gets_calls: bool = True


class MixedCluster:
    """Two agents of each version. Clients use one of each, and the other two only listen."""

    def __init__(self, released: Path) -> None:
        self.released = released
        self.failed: list[str] = []
        self.running: dict[Endpoint, Member] = {}
        agents = [Endpoint(name, CLIENTS_IP, n) for n, name in enumerate(["old", "new", "other-old", "other-new"])]
        self.old, self.new = agents[:2]
        for agent, program in zip(agents, itertools.cycle([released, TODAY])):
            self.start(agent, program)

    def start(self, agent: Endpoint, program: Path) -> None:
        number = agent.port_offset
        options = f"--insecure --etcd --eureka --data-dir {agent}"
        options += f" --zookeeper {agent.ip}:{ZOOKEEPER_PORT + number} --nacos {agent.ip}:{NACOS_PORT + number}"
        options += "".join(f" --join {member.gossip}" for member in self.running.values())
        self.running[agent] = Member(program, number, agent.name, options, agent.ip).ready()
        self._wait_for_members()

    def stop(self, agent: Endpoint) -> None:
        self.running.pop(agent).stop()
        self._wait_for_members()

    def stop_all(self) -> None:
        for agent in list(self.running):
            self.stop(agent)

    def in_both_directions(self, check: Check, kinds: list[type[Client]]) -> None:
        for kind, (first, second) in itertools.product(kinds, itertools.permutations([self.old, self.new])):
            with self.checking(f"{check.__name__}, {kind.__name__}, from {first} to {second}"):
                check(self, kind(LONG_TTL_S), first, second)
        print(f"ran {check.__name__}", flush=True)

    @contextlib.contextmanager
    def checking(self, name: str) -> Iterator[None]:
        """Notes a failure, so that the other checks still run."""
        try:
            yield
        except (AssertionError, Failed, TimeoutError) as error:
            print(f"FAILED: {name}: {error}", flush=True)
            self.failed.append(name)

    def expect(self, after: str, client: Client, *wanted: Listed) -> None:
        """Waits until all views have exactly these instances of the client, and checks that this lasts."""

        def agree() -> bool:
            views = {agent.name: listed(agent, client) for agent in self.running}
            assert all(view == list(wanted) for view in views.values()), f"after {after}, the views are {views}"
            return True

        until(f"all views are {list(wanted)}", agree, WAIT_S, despite=(AssertionError,))
        time.sleep(STEADY_S)
        agree()

    def _wait_for_members(self) -> None:
        def is_whole(agent: Endpoint) -> bool:
            return sum(one["state"] == "reachable" for one in agent.get("/v2/members")["members"]) == len(self.running)

        until("the running agents know each other", lambda: all(map(is_whole, self.running)), despite=(Failed,))


Check = Callable[[MixedCluster, Client, Endpoint, Endpoint], None]


def listed(agent: Endpoint, client: Client) -> list[Listed]:
    """Leaves out critical instances: their leases have run out."""

    def summary(one: Any) -> Listed:
        record = one["record"]
        version = int(record.get("meta", {}).get("v", record["address"]["port"]))
        return Listed(version, record["weight"], f"127.0.0.1:{record['address']['port']}" in called)

    called = agent.called(client.service)
    instances = [one for one in agent.instances() if one["record"]["service"] == client.service]
    return [summary(one) for one in instances if "critical" not in str(one["record"].get("status"))]


def later_value_wins(cluster: MixedCluster, client: Client, first: Endpoint, second: Endpoint) -> None:
    for at in (first, second, first):
        client.register(at)
        cluster.expect(f"a registration at {at}", client, Listed(client.version))
    for at in (second, first):
        client.renew(at)
        cluster.expect(f"a renewal at {at}", client, Listed(client.version))
    client.remove(second)
    cluster.expect("the removal", client)


def remove_anywhere(cluster: MixedCluster, client: Client, first: Endpoint, second: Endpoint) -> None:
    """The second registration also shows that the removal at the other version does not end a later write."""
    for at in (second, first):
        client.register(first)
        cluster.expect(f"registration {client.version}", client, Listed(client.version))
        client.remove(at)
        cluster.expect(f"a removal at {at}", client)


def changes_move_along(cluster: MixedCluster, client: Client, first: Endpoint, second: Endpoint) -> None:
    """The changes are made at the holder, and then at the other agent. Each time, the other version ends them."""
    for setter, ender in itertools.permutations([first, second]):
        client.register(first)
        cluster.expect(f"registration {client.version}", client, Listed(client.version))
        setter.set_weight(client.id, 7)
        setter.set_maintenance(client.id)
        cluster.expect(f"changes at {setter}", client, Listed(client.version, 7, False))
        client.renew(second)
        cluster.expect(f"changes at {setter} and a move", client, Listed(client.version, 7, False))
        ender.set_weight(client.id, 1)
        ender.set_maintenance(client.id, False)
        cluster.expect(f"their end at {ender}", client, Listed(client.version))
    client.remove(second)


def override_moves_along(cluster: MixedCluster, client: Client, first: Endpoint, second: Endpoint) -> None:
    for setter, ender in itertools.permutations([first, second]):
        client.register(first)
        cluster.expect(f"registration {client.version}", client, Listed(client.version))
        setter.eureka_override(client.id)
        cluster.expect(f"an override at {setter}", client, Listed(client.version, gets_calls=False))
        client.register(second)
        cluster.expect(f"an override at {setter} and a move", client, Listed(client.version, gets_calls=False))
        ender.eureka_override(client.id, False)
        cluster.expect(f"its end at {ender}", client, Listed(client.version))
    client.remove(second)


def watcher_moves(cluster: MixedCluster, client: Client, first: Endpoint, second: Endpoint) -> None:
    """It resumes from the revision of a range, and then of events. It is never cancelled, and misses no change."""
    prefix = f"/services/{client.service}/"
    client.register(first)
    cluster.expect("the registration", client, Listed(client.version))
    keys, revision = etcd.read(first, prefix)
    for turn, at in enumerate([second, first, second, first]):
        is_removed = turn % 3 == 1
        (client.remove if is_removed else client.register)(first)
        cluster.expect(f"change {turn}", client, *([] if is_removed else [Listed(client.version)]))
        with contextlib.closing(etcd.Watch(at, prefix, revision + 1)) as watch:
            # The first response only says that the watch exists.
            events = watch.next_events() or watch.next_events()
        assert events, f"{at} has cancelled the watch from revision {revision}"
        changed = {**keys, **{event.key: event.value for event in events}}
        keys, revision = {key: value for key, value in changed.items() if value}, events[-1].revision
        assert keys == etcd.read(at, prefix).keys, f"after change {turn}, the watcher at {at} has {keys}"
    client.remove(first)


def remove_while_holder_is_stopped(cluster: MixedCluster) -> None:
    # ZooKeeper refuses the deletion of a node that is not listed.
    held = [kind(LONG_TTL_S) for kind in ALL_KINDS if kind is not clients.Node]
    kept, removed = clients.Key(LONG_TTL_S), []
    for client in [*held, kept]:
        client.register(cluster.old)
    cluster.expect("the registrations", kept, Listed(1))
    cluster.stop(cluster.old)
    for client in held:
        with cluster.checking(f"the removal of {client.service} while its holder is stopped"):
            client.remove(cluster.new)
            removed.append(client)
    cluster.start(cluster.old, cluster.released)
    cluster.expect("the holder's return", kept, Listed(1))
    for client in removed:
        with cluster.checking(f"{client.service} was removed while its holder was stopped"):
            cluster.expect("the holder's return", client)
    print("ran remove_while_holder_is_stopped", flush=True)


def roll_back_data(cluster: MixedCluster) -> None:
    """The agent runs alone, so all that it lists comes from its data directory."""
    cluster.stop_all()
    agent = Endpoint("alone", CLIENTS_IP)
    cluster.start(agent, TODAY)
    wanted = fill(agent)
    for step, program in [("the rollback", cluster.released), ("the second upgrade", TODAY)]:
        cluster.stop(agent)
        cluster.start(agent, program)
        for client, instances in wanted.items():
            with cluster.checking(f"{client.service} after {step}"):
                if instances:
                    resume(client, agent)
                cluster.expect(step, client, *instances)
                if instances == [Listed(1, 7, False)]:
                    # The file of statements does not get these changes.
                    agent.set_weight(client.id, 3)
                    agent.set_maintenance(client.id, False)
                    wanted[client] = [Listed(1, 3)]
    print("ran roll_back_data", flush=True)


def fill(agent: Endpoint) -> dict[Client, list[Listed]]:
    """Writes a plain, a changed and a removed instance of each kind. Returns what the agent must list."""
    wanted: dict[Client, list[Listed]] = {}
    for kind in ALL_KINDS:
        plain, changed, removed = (kind(LONG_TTL_S) for _ in range(3))
        for client in (plain, changed, removed):
            client.register(agent)
        agent.set_weight(changed.id, 7)
        agent.set_maintenance(changed.id)
        removed.remove(agent)
        wanted |= {plain: [Listed(1)], changed: [Listed(1, 7, False)], removed: []}
    overridden = clients.Eureka(LONG_TTL_S)
    overridden.register(agent)
    agent.eureka_override(overridden.id)
    return wanted | {overridden: [Listed(1, gets_calls=False)]}


def resume(client: Client, agent: Endpoint) -> None:
    """Does what a running client does after a restart of its agent."""
    if isinstance(client, clients.Node):
        client.session.disconnect()
    if isinstance(client, clients.Eureka):
        assert agent.eureka_renew(client.id), "the agent does not know the instance"
    elif client.has_lease:
        client.renew(agent)
