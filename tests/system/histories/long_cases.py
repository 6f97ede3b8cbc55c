"""The smallest sequences in which long times, lost agents or wrong clocks undid an acknowledged write.

The agents keep the removal of an instance for 10 minutes if it had a lease, and otherwise for 7 days.
"""

import contextlib
import shutil
import time

from cases import KEY, NEW, OLD, OTHER, case, expect, wait_for
from clocks import DAY_S, HOUR_S
from harness import etcd
from harness.agents import Process
from harness.endpoint import Failed
from harness.hosts import inside, with_port
from harness.waiting import until

OTHER_KEY = "/all/other/1"
# Longer than several skips of the clocks.
TTL_S = 120
# A wrong result appears within this time after the agents have met.
SETTLE_S = 4


def renewal_of(agent, lease):
    def renew():
        assert etcd.keep_alive(agent, lease), "the lease has ended"

    return renew


def put_and_delete_other(agent, has_lease=True):
    etcd.put(agent, OTHER_KEY, OTHER, etcd.grant(agent, TTL_S) if has_lease else 0)
    etcd.delete(agent, OTHER_KEY)


def register_lasting(agents, server):
    """One entry without a lease of each protocol, at these three agents. Returns their addresses."""
    etcd.put(agents[0], KEY, OLD)
    agents[1].catalog_register("web", "db1", NEW)
    agents[2].nacos("POST", "web", server, ephemeral=False)
    return OLD, NEW, server


def start_alone(agent):
    """Starts an agent that reaches none of its seeds."""
    agent.launch()
    until(f"{agent} takes requests", lambda: agent.ask("GET", "/readyz").status == 200, 45, despite=(Failed,))


# Removals that are forgotten


@case("lease", "lasting", "run")
def second_agent_joins(cluster, variant):
    """An agent restarts, and runs alone while a removal of its own grows old. Then an agent or `tidings run` joins."""
    [a] = cluster.start(1, moves_clocks=True)
    lease = 0 if variant == "lasting" else etcd.grant(a, TTL_S)
    etcd.put(a, KEY, OLD, lease)
    a.stop("usr2")
    a.start()
    put_and_delete_other(a, has_lease=bool(lease))
    if lease:
        cluster.clocks.pass_minutes(12, renewal_of(a, lease))
    else:
        cluster.clocks.pass_days(8)
    expect([a], OLD)
    if variant == "run":
        network = cluster.network
        words = [network.binary, "run", "job:9000", "--no-check", "--cluster", "shop", "--join", with_port(a.ip)]
        words += ["--bind", with_port(a.ip, 7901), "--", "sleep", "60"]
        variables = {"TIDINGS_KEY": network.key, **cluster.clocks.variables(a.ip)}
        with inside(a.host.namespace):
            network.enter_context(Process(words, network.dir / "run.log", variables, network.dir))
    else:
        cluster.add().start()
    until("the second member has joined", lambda: len(a.reached()) == 2, 15)
    expect(cluster.agents, OLD, after_s=SETTLE_S)


@case("cut", "power")
def renewed_while_alone(cluster, how):
    """An agent starts while it is cut off, or 12 minutes before the others. Its client renews all the time."""
    a, b, c = agents = cluster.start(moves_clocks=True)
    lease = etcd.grant(a, TTL_S)
    etcd.put(a, KEY, OLD, lease)
    wait_for(agents, OLD)
    if how == "cut":
        cluster.cut(a)
    else:
        b.stop("kill")
        c.stop("kill")
    a.stop("kill")
    start_alone(a)
    put_and_delete_other(b if how == "cut" else a)
    cluster.clocks.pass_minutes(12, renewal_of(a, lease))
    expect([a], OLD)
    if how == "cut":
        cluster.heal(a)
    else:
        b.launch()
        c.launch()
    cluster.wait_until_whole()
    expect(agents, OLD, after_s=SETTLE_S)


@case("eureka:cut", "etcd:cut", "etcd:pause")
def ended_maintenance_returns(cluster, api, how):
    """An instance in maintenance is deployed again, which ends that. A third agent is away for 13 minutes."""
    a, b, c = agents = cluster.start(moves_clocks=True)
    if api == "eureka":
        register, renew = lambda: a.eureka_register("web", "1", OLD, TTL_S), lambda: a.eureka_renew("web/1")
        take_out, remove = lambda: a.eureka_override("web/1"), lambda: a.call("DELETE", "/eureka/apps/web/1")
    else:
        lease = etcd.grant(a, TTL_S)
        register, renew = lambda: etcd.put(a, KEY, OLD, lease), renewal_of(a, lease)
        take_out, remove = lambda: a.set_maintenance(KEY), lambda: etcd.delete(a, KEY)
    register()
    wait_for(agents, OLD)
    take_out()
    wait_for(agents)
    with cluster.out_of_touch(c, how):
        time.sleep(3)
        remove()
        register()
        cluster.clocks.pass_minutes(13, renew)
        expect([a, b], OLD)
    cluster.wait_until_whole()
    renew()
    expect(agents, OLD, after_s=SETTLE_S)
    # A starting agent reads all statements again, also those that only the third agent still has.
    b.stop("usr2")
    b.start()
    expect(agents, OLD, after_s=SETTLE_S)


@case("pair", "alone")
def two_return_together(cluster, variant):
    """Two agents were off for three weeks, and a key of one was deleted. They meet 15 s before they reach the rest."""
    a, b, c, d = agents = cluster.start(4, moves_clocks=True)
    etcd.put(c, KEY, OLD)
    wait_for(agents, OLD)
    c.stop("kill")
    d.stop("kill")
    time.sleep(3)
    etcd.delete(a, KEY)
    for _ in range(3):
        cluster.clocks.pass_days(8)
    cluster.cut(c, d)
    if variant == "pair":
        d.launch()
    else:
        agents.remove(d)
    c.launch()
    time.sleep(15)
    expect([a, b])
    cluster.heal(c, d)
    cluster.wait_until_whole()
    expect(agents, after_s=SETTLE_S)


# Holders that are lost


@case("term", "kill", "cut")
def served_without_holder(cluster, how):
    """The holder of entries without a lease leaves, crashes or is cut off. It holds them again when it is back."""
    a, b, c = agents = cluster.start(options=lambda _: ["--tuning", "evict_after=2s"])
    addresses = register_lasting([c, c, c], cluster.listen(8080))
    wait_for(agents, *addresses)
    if how == "cut":
        cluster.cut(c)
    else:
        c.stop(how)
    until("the others miss the holder", lambda: c.name not in a.reached() | b.reached(), 15)
    # Until the holder is down, its own records are still served.
    time.sleep(5)
    wait_for([a, b], *addresses)
    if how == "cut":
        cluster.heal(c)
    else:
        c.start()
    cluster.wait_until_whole()
    for agent in agents:
        until(f"{agent} lists each entry once, at {c}", lambda at=agent: holders(at) == [c.name] * 3, 10)
    wait_for(agents, *addresses)


def holders(agent):
    return [one["member"] for one in agent.instances() if one["record"]["service"] == "web"]


@case("kill", "term")
def restored_backup(cluster, how):
    """Entries are registered again, unchanged, after a backup. Their machine is lost, and the backup is restored."""
    a, b, c = agents = cluster.start()
    server, backup = cluster.listen(8080), cluster.network.dir / "backup"
    addresses = register_lasting([c, c, c], server)
    wait_for(agents, *addresses)
    backup.mkdir()
    for name in ("services.jsonl", "statements.jsonl"):
        with contextlib.suppress(FileNotFoundError):
            shutil.copy(c.data_dir / name, backup)
    register_lasting([c, c, c], server)
    time.sleep(1)
    c.stop(how)
    agents.remove(c)
    time.sleep(3)
    restored = cluster.add()
    restored.name = c.name
    shutil.rmtree(restored.data_dir)
    backup.rename(restored.data_dir)
    restored.start()
    time.sleep(SETTLE_S)
    wait_for([a, b, restored], *addresses)


@case("term", "kill")
def agents_replaced(cluster, how):
    """Each of three agents is replaced by a new one with an empty disk, which is ready before the old one ends."""
    agents = cluster.start(options=lambda _: ["--tuning", "evict_after=2s"] * (how == "kill"))
    addresses = register_lasting(agents, cluster.listen(8080))
    wait_for(agents, *addresses)
    for old in list(agents):
        cluster.add().start()
        cluster.wait_until_whole()
        time.sleep(1)
        old.stop(how)
        agents.remove(old)
        time.sleep(8 if how == "kill" else 1)
    wait_for(agents, *addresses)
    expect(agents, *addresses, after_s=SETTLE_S)


# Clocks that jump


@case()
def clock_was_ahead_once(cluster):
    """One clock is a year ahead for a second. Later, an agent starts while it is cut off, and takes the last put."""
    a, _, c = agents = cluster.start(moves_clocks=True)
    c.set_clock(365 * DAY_S)
    etcd.put(c, OTHER_KEY, OTHER)
    time.sleep(1)
    c.set_clock(0)
    for agent in agents:
        agent.stop("term")
    for agent in agents:
        agent.launch()
    cluster.wait_until_whole()
    cluster.cut(c)
    c.stop("kill")
    cluster.clocks.pass_minutes(5)
    etcd.put(a, KEY, OLD)
    time.sleep(2)
    start_alone(c)
    etcd.put(c, KEY, NEW)
    cluster.heal(c)
    cluster.wait_until_whole()
    expect(agents, NEW, after_s=SETTLE_S)


@case()
def timed_maintenance_and_clock(cluster):
    """An instance of /v2 is in maintenance for an hour. The wall clock is two hours ahead for three seconds."""
    [a] = agents = cluster.start(1, moves_clocks=True)
    a.call("POST", "/v2/registrations", {"service": "web", "id": "1", "address": {"host": "10.9.254.1", "port": 80}})
    a.operate("PUT", "1", "/maintenance", {"for_ms": HOUR_S * 1000})
    wait_for(agents)
    a.set_clock(2 * HOUR_S)
    # The agent looks at its deadlines again after a change.
    etcd.put(a, OTHER_KEY, OTHER)
    a.call("POST", "/v2/registrations", {"service": "other", "address": {"port": 80}})
    time.sleep(3)
    a.set_clock(0)
    expect(agents, after_s=2)
    # An hour that has really passed ends the maintenance.
    cluster.clocks.skip(HOUR_S)
    a.call("POST", "/v2/registrations", {"service": "other", "address": {"port": 81}})
    wait_for(agents, OLD)


# Watchers


@case("kill", "usr2")
def watch_after_crash(cluster, how):
    """A key is put just before the watcher's agent ends, and is deleted before it is back. The watch resumes."""
    a, b = agents = cluster.start(2)
    etcd.put(b, KEY, OLD)
    wait_for(agents, OLD)
    revision = etcd.read(a, "/all/").revision
    a.stop(how)
    etcd.delete(b, KEY)
    time.sleep(1)
    a.start()
    with contextlib.closing(etcd.Watch(a, "/all/", revision + 1)) as watch:
        watch.connection.settimeout(10)
        # The first response only says that the watch is created.
        events = watch.next_events()
        if events == []:
            events = watch.next_events()
    assert events is not None, "the watch is cancelled"
    assert [(one.key, one.value) for one in events] == [(KEY, None)], f"the watch gets {events}"
