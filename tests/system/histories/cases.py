"""The smallest sequence for each way in which an acknowledged write was undone.

A sleep here is part of the sequence, or gives a wrong result the time to appear.
"""

import contextlib
import signal
import threading
import time
import traceback
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple
from urllib.parse import quote

from harness import etcd, zookeeper
from harness.endpoint import Failed
from harness.nacos import NacosConnection
from harness.waiting import until
from watchers import EtcdWatcher

KEY, NODE = "/all/web/1", "/services/web/1"
OLD, NEW, OTHER = "10.9.254.1:80", "10.9.254.2:80", "10.9.254.3:80"
CASES = {}


class Case(NamedTuple):
    name: str
    function: Callable

    def run(self, cluster):
        """True if the case passes."""
        try:
            self.function(cluster, *self.name.split(":")[1:])
        except (AssertionError, Failed, TimeoutError) as error:
            line = traceback.extract_tb(error.__traceback__)[1]
            print(f"{self.name}: FAILED: {error}\n    {Path(line.filename).name}:{line.lineno}: {line.line}")
            return False
        print(f"{self.name}: ok")
        return True


def case(*variants):
    """A variant has the further arguments of the function, with colons between them."""

    def add(function):
        for name in [f"{function.__name__}:{variant}" for variant in variants] or [function.__name__]:
            CASES[name] = Case(name, function)

    return add


def wait_for(agents, *addresses, seconds=10):
    until(
        f"callers get {list(addresses)}", lambda: expect(agents, *addresses), seconds, despite=(Failed, AssertionError)
    )


def expect(agents, *addresses, after_s=0):
    time.sleep(after_s)
    called = {agent.name: agent.called("web") for agent in agents}
    assert all(one == sorted(addresses) for one in called.values()), f"callers get {called}, not {list(addresses)}"
    return True


def repeat_until_acknowledged(request, seconds=3):
    until("the request is acknowledged", lambda: request() or True, seconds, 0.01, despite=(Failed,))


def session_with_node(agent, address, timeout_s=30):
    session = zookeeper.Session(timeout_s)
    session.connect(agent)
    session.create(NODE, address)
    return session


# Removals


@case("etcd:term", "nacos:term", "catalog:term", "etcd:kill", "nacos:kill", "catalog:kill")
def delete_while_owner_stopped(cluster, api, how):
    """A lasting entry is removed while its agent has left or is down. Then the agent starts."""
    a, _, c = agents = cluster.start(options=lambda _: ["--tuning", "evict_after=2s"] * (how == "kill"))
    address = cluster.listen(8080)
    register, remove = {
        "etcd": (lambda: etcd.put(c, KEY, address), lambda: etcd.delete(a, KEY)),
        "nacos": (
            lambda: c.nacos("POST", "web", address, ephemeral=False),
            lambda: a.nacos("DELETE", "web", address, ephemeral=False),
        ),
        "catalog": (
            lambda: c.catalog_register("web", "db1", address),
            lambda: a.call("PUT", "/v1/catalog/deregister", {"Node": "db1"}),
        ),
    }[api]
    register()
    wait_for(agents, address)
    c.stop(how)
    time.sleep(8 if how == "kill" else 1)
    repeat_until_acknowledged(remove)
    c.start()
    expect(agents, after_s=5)


@case()
def deleted_while_stopped(cluster):
    """A persistent instance of Nacos is deleted at the only other agent, while its own is stopped."""
    other, owner = agents = cluster.start(2)
    address = cluster.listen(8080)
    owner.loopback.nacos("POST", "web", address, ephemeral=False)
    wait_for(agents, address)
    owner.stop("term")
    time.sleep(1)
    repeat_until_acknowledged(lambda: other.loopback.nacos("DELETE", "web", address, ephemeral=False))
    owner.start()
    expect(agents, after_s=6)


@case()
def delete_forgotten(cluster):
    """A key moves after a crash, and is deleted. The agent that took the deletion restarts before the first is back."""
    a, _, c = agents = cluster.start()
    etcd.put(c, KEY, OLD)
    wait_for(agents, OLD)
    c.stop("kill")
    time.sleep(1)
    etcd.put(a, KEY, NEW)
    etcd.delete(a, KEY)
    a.stop("usr2")
    a.start()
    c.start()
    expect(agents, after_s=5)


@case("etcd", "eureka", "zookeeper")
def moved_then_removed(cluster, api):
    """The client moves because its agent stops, and later ends properly. The agent starts again."""
    a, b, c = agents = cluster.start()
    if api == "zookeeper":
        session = session_with_node(c, OLD)
        register, remove = session.connect, session.close
    elif api == "etcd":
        register, remove = lambda at: etcd.put(at, KEY, OLD), lambda: etcd.delete(b, KEY)
    else:
        register, remove = (
            lambda at: at.eureka_register("web", "1", OLD, 90),
            lambda: a.call("DELETE", "/eureka/apps/web/1"),
        )
    register(c)
    wait_for(agents, OLD)
    c.stop("term")
    time.sleep(1)
    register(a)
    wait_for([a, b], OLD)
    remove()
    wait_for([a, b])
    c.start()
    expect(agents, after_s=5)


@case()
def delete_while_owner_starts(cluster):
    """Keys are deleted, each again until that is acknowledged, while their agent makes a planned restart."""
    a, _, c = agents = cluster.start()
    # A longer start makes the race likely.
    for first in range(1, 8000, 1000):
        batch = [{"service": f"other{n}", "namespace": "x", "address": {"port": first + n}} for n in range(1000)]
        c.call("POST", "/v2/registrations", batch)
    for turn in range(3):
        keys = [f"/all/web/{turn}-{n}" for n in range(8)]
        for key in keys:
            etcd.put(c, key, OLD)
        wait_for([a], *[OLD] * len(keys))
        c.stop("usr2")
        with ThreadPoolExecutor(len(keys)) as pool:
            deletions = pool.map(lambda key: repeat_until_acknowledged(lambda: etcd.delete(a, key), 12), keys)
            time.sleep(0.3)
            c.start()
            list(deletions)
        expect(agents, after_s=3)


@case()
def delete_at_stale_agent(cluster):
    """A key moves away from an agent, which takes its deletion before it has heard of the move."""
    a, _, c = agents = cluster.start()
    etcd.put(c, KEY, OLD)
    wait_for(agents, OLD)
    cluster.cut(c)
    etcd.put(a, KEY, NEW)
    time.sleep(0.05)
    cluster.heal(c)
    etcd.delete(c, KEY)
    expect(agents, after_s=5)


@case("etcd", "zookeeper")
def back_after_pause(cluster, api):
    """A client leaves an agent that pauses for 4 s, and removes its instance at the next one."""
    a, _, c = agents = cluster.start()
    if api == "etcd":
        etcd.put(c, KEY, OLD)
    else:
        session = session_with_node(c, OLD)
    wait_for(agents, OLD)
    c.process.pause()
    threading.Timer(4, c.process.resume).start()
    time.sleep(2)
    if api == "etcd":
        etcd.put(a, KEY, NEW)
        etcd.delete(a, KEY)
    else:
        session.connect(a)
        session.delete(NODE)
    expect(agents, after_s=12)


@case("term", "usr2")
def acknowledged_while_ending(cluster, how):
    """Deregistrations arrive while the agent ends. Each one that is acknowledged must be on disk."""
    a, _, c = cluster.start()
    ids = [f"i{n}" for n in range(1000)]
    batch = [
        {"service": "web", "id": one, "address": {"host": "10.9.254.1", "port": n}} for n, one in enumerate(ids, 1)
    ]
    c.call("POST", "/v2/registrations", batch)

    def remove(instance):
        time.sleep(0.004)
        with contextlib.suppress(Failed):
            c.call("PUT", f"/v1/agent/service/deregister/{instance}")
            return instance
        return None

    with ThreadPoolExecutor(4) as pool:
        removed = pool.map(remove, ids)
        time.sleep(0.05)
        c.stop(how)
    c.start()
    time.sleep(2)
    back = {one["record"]["id"] for one in a.instances()} & set(removed)
    assert not back, f"deregistered instances are back: {sorted(back)}"


# Changes of an operator


@case("eureka", "override", "etcd")
def maintenance_after_stop(cluster, api):
    """The agent of an instance in maintenance is stopped, and the client moves."""
    a, b, c = agents = cluster.start()

    def register(at):
        if api == "etcd":
            etcd.put(at, KEY, OLD, etcd.grant(at, 60))
        else:
            at.eureka_register("web", "1", OLD, 60)

    register(c)
    wait_for(agents, OLD)
    if api == "override":
        b.eureka_override("web/1")
    else:
        b.set_maintenance(KEY if api == "etcd" else "web/1")
    wait_for(agents)
    c.stop("term")
    register(a)
    c.start()
    expect(agents, after_s=3)


@case()
def maintenance_at_old_copy(cluster):
    """Right after a move, maintenance is set at the earlier agent."""
    a, b, _ = agents = cluster.start()
    etcd.put(a, KEY, OLD)
    wait_for(agents, OLD)
    etcd.put(b, KEY, NEW)
    until("the earlier agent has the new value", lambda: a.called("web") == [NEW], 5, 0.005)
    repeat_until_acknowledged(lambda: a.set_maintenance(KEY))
    expect(agents, after_s=2)


@case()
def maintenance_after_crash(cluster):
    """After a crash and a move, maintenance is set at a third agent, which still has the replaced copy."""
    a, b, c = agents = cluster.start()
    c.eureka_register("web", "1", OLD, 90)
    wait_for(agents, OLD)
    c.stop("kill")
    a.eureka_register("web", "1", OLD, 90)
    time.sleep(1)
    b.set_maintenance("web/1")
    wait_for([a, b])


@case()
def maintenance_in_partition(cluster):
    """Maintenance is set at the owner while it is cut off. The client renews on the other side."""
    a, _, c = agents = cluster.start()
    lease = etcd.grant(c, 60)
    etcd.put(c, KEY, OLD, lease)
    wait_for(agents, OLD)
    cluster.cut(c)
    time.sleep(0.2)
    c.set_maintenance(KEY)
    etcd.keep_alive(a, lease)
    cluster.heal(c)
    expect(agents, after_s=8)


@case()
def override_ends_with_lease(cluster):
    """A client of Eureka registers again after its lease ran out. The override ends, and the weight stays."""
    a, b, _ = agents = cluster.start()
    a.eureka_register("web", "1", OLD, 4)
    wait_for(agents, OLD)
    b.set_weight("web/1", 7)
    b.eureka_override("web/1")
    expect(agents, after_s=6)
    a.eureka_register("web", "1", OLD, 60)
    wait_for(agents, OLD)
    assert [one["record"]["weight"] for one in b.instances()] == [7], "the weight is lost"


@case()
def nacos_enabled(cluster):
    """A program registers as disabled, an operator enables it, and the program registers again."""
    [a] = agents = cluster.start(1)
    a.nacos("POST", "web", OLD, enabled=False)
    a.nacos("PUT", "web", OLD, enabled=True)
    expect(agents, OLD)
    a.nacos("POST", "web", OLD, enabled=False)
    expect(agents, OLD)
    expect(agents, OLD, after_s=1)


@case()
def nacos_reconnect(cluster):
    """The gRPC connection of an instance in maintenance breaks on loopback, and the client registers again."""
    [a] = agents = cluster.start(1)
    with contextlib.closing(NacosConnection(a.loopback)) as connection:
        connection.register("web", OLD)
        wait_for(agents, OLD)
        a.set_maintenance(f"web/{OLD}")
    # The client for Python takes this long.
    time.sleep(30)
    with contextlib.closing(NacosConnection(a.loopback)) as connection:
        connection.register("web", OLD)
        expect(agents, after_s=2)
        a.set_maintenance(f"web/{OLD}", False)
        wait_for(agents, OLD)


@case()
def changed_without_holder(cluster):
    """An agent starts after the holder of an entry has left. It serves the entry, and takes all requests for it."""
    a, b, c = agents = cluster.start()
    c.catalog_register("web", "db1", OLD)
    wait_for(agents, OLD)
    [instance] = [one["record"]["id"] for one in a.instances()]
    b.stop("term")
    c.stop("term")
    b.start()
    wait_for([a, b], OLD)
    b.set_maintenance(instance)
    wait_for([a, b])
    b.set_maintenance(instance, False)
    wait_for([a, b], OLD)
    b.call("PUT", "/v1/catalog/deregister", {"Node": "db1"})
    wait_for([a, b])
    maintenance = b.ask("PUT", f"/v2/registrations/{quote(instance, safe='')}/maintenance?member=*", {})
    check = b.ask("PUT", "/v1/catalog/deregister", {"Node": "db1", "CheckID": "up"})
    assert (maintenance.status, check.status) == (404, 200), (maintenance, check)
    c.start()
    expect(agents, after_s=3)


# Leases


@case()
def nacos_other_connection(cluster):
    """A connection deregisters an address that another one has registered, before and after the end of that one."""
    a, b = agents = cluster.start(2)
    with contextlib.closing(NacosConnection(a)) as first, contextlib.closing(NacosConnection(b)) as second:
        first.register("web", OLD)
        wait_for(agents, OLD)
        second.deregister("web", OLD)
        expect(agents, OLD, after_s=1)
        a.stop("usr2")
        a.start()
        expect(agents, OLD, after_s=1)
        second.deregister("web", OLD)
        expect(agents, after_s=1)


@case()
def revoke_hits_successor(cluster):
    """An old process revokes its lease at an agent that has not yet heard that a new process has put the same key."""
    a, _, c = agents = cluster.start()
    old, new = etcd.grant(a, 60), etcd.grant(a, 60)
    etcd.put(a, KEY, OLD, old)
    wait_for(agents, OLD)
    cluster.cut(c)
    etcd.put(a, KEY, NEW, new)
    etcd.put(a, "/all/web/2", OTHER, new)
    time.sleep(0.05)
    cluster.heal(c)
    etcd.revoke(c, old)
    expect(agents, NEW, OTHER, after_s=3)
    assert etcd.keep_alive(a, new), "the new lease has ended"


@case()
def lease_ends_with_stopped_agent(cluster):
    """One of a client's three endpoints is stopped. The client renews its lease at the next."""
    a, b, c = agents = cluster.start()
    lease = etcd.grant(c, 60)
    etcd.put(c, KEY, OLD, lease)
    wait_for(agents, OLD)
    c.stop("term")
    assert etcd.keep_alive(a, lease), "the lease has ended"
    wait_for([a, b], OLD)


# The order of values


@case()
def catalog_twice(cluster):
    """A service of an external node is registered at one agent, and then with a new address at another."""
    a, b, _ = agents = cluster.start()
    a.catalog_register("web", "db1", OLD)
    wait_for(agents, OLD)
    b.catalog_register("web", "db1", NEW)
    expect(agents, NEW, after_s=3)


@case()
def old_value_wins(cluster):
    """A keep-alive arrives while only the agent of an outdated copy runs, and not that of the latest one."""
    a, b, c = agents = cluster.start()
    lease = etcd.grant(c, 60)
    etcd.put(c, KEY, OLD, lease)
    wait_for(agents, OLD)
    c.stop("kill")
    time.sleep(0.5)
    etcd.put(a, KEY, NEW, lease)
    wait_for([a, b], NEW)
    a.stop("kill")
    c.start()
    with contextlib.suppress(TimeoutError):
        wait_for([b], OLD)
    etcd.keep_alive(b, lease)
    a.start()
    expect(agents, NEW, after_s=5)


@case("0", "30", "3600", "-3600")
def clock_decides(cluster, ahead_s):
    """One agent's clock is ahead by some seconds. The agent stops, its key is put elsewhere, and it starts again."""
    a, b, c = agents = cluster.start()
    c.stop("usr2")
    c.set_clock(int(ahead_s))
    c.start()
    etcd.put(c, KEY, OLD)
    wait_for(agents, OLD)
    c.stop("term")
    etcd.put(a, KEY, NEW)
    wait_for([a, b], NEW)
    c.start()
    expect(agents, NEW, after_s=4)


@case()
def fast_clock(cluster):
    """A client of ZooKeeper is replaced by one at another agent, while its own, with a fast clock, is stopped."""
    second, first = agents = cluster.start(2, clocks_s=[0, 60])
    old = session_with_node(first.loopback, OLD, 6)
    wait_for(agents, OLD)
    first.stop("term")
    old.abandon()
    time.sleep(1)
    new = session_with_node(second.loopback, NEW, 6)
    first.launch()
    for _ in range(40):
        expect([second], NEW, after_s=0.5)
        new.ping()
    expect(agents, NEW)


# Watchers


@case()
def etcd_watch_after_crash(cluster):
    """A watcher stays with one agent, which crashes. A key is deleted meanwhile."""
    a, _, c = cluster.start()
    watcher = EtcdWatcher([c])
    etcd.put(a, KEY, OLD)
    until("the watcher has the key", watcher.called, 5)
    c.stop("kill")
    etcd.delete(a, KEY)
    c.start()
    time.sleep(4)
    assert not watcher.called(), "the watcher keeps the deleted key"


@case()
def etcd_watch_after_planned_restart(cluster):
    """A watcher stays with one agent, which gets SIGUSR2. A key is deleted while a third agent is slow to confirm."""
    a, b, c = agents = cluster.start(options=lambda n: ["--service", f"name=other,addr=10.9.253.{n}:1"])
    etcd.put(a, KEY, OLD)
    wait_for(agents, OLD)
    watcher = EtcdWatcher([c], prefix="/all/web/")
    time.sleep(0.5)
    b.process.pause()
    c.process.send_signal(signal.SIGUSR2)
    time.sleep(0.08)
    etcd.delete(a, KEY)
    time.sleep(0.1)
    b.process.resume()
    c.process.wait(20)
    c.start()
    time.sleep(4)
    assert not watcher.called(), "the watcher keeps the deleted key"


@case()
def absent_service_has_index(cluster):
    """A client of /v2 waits for the first instance of a service."""
    [a] = cluster.start(1)
    index = a.ask("GET", "/v2/services/web").headers.get("x-tidings-index")
    assert index, "the answer has no index"
    threading.Timer(0.5, etcd.put, [a, KEY, OLD]).start()
    assert a.get(f"/v2/services/web?index={index}&wait=10s")["instances"], "the answer has no instance"
