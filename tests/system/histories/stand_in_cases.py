"""An entry does not depend on the agent that holds it."""

import contextlib
import signal
import time
from concurrent.futures import ThreadPoolExecutor

from cases import KEY, NEW, OLD, OTHER, case, expect, wait_for
from harness import etcd
from harness.commands import run
from harness.hosts import inside
from harness.waiting import until
from long_cases import register_lasting


def start(cluster, **more):
    """Three agents, in the order in which they stand in."""
    agents = cluster.start(**more)
    ids = {one["member"]: int(one["member_id"], 16) for one in agents[0].get("/v2/members")["members"]}
    return sorted(agents, key=lambda agent: ids[agent.name])


def wait_until_served_by(agent, reader):
    until(f"{agent} serves all entries", lambda: {one["member"] for one in reader.instances()} == {agent.name}, 30)


@case("maintenance", "check")
def stand_in_is_unwell(cluster, variant):
    """The maintenance and the checks of a stand-in do not count for its entries."""
    first, other, holder = start(cluster)
    addresses = register_lasting([holder] * 3, cluster.listen(9001))
    wait_for([first, other], *addresses)
    if variant == "maintenance":
        first.call("PUT", "/v1/agent/maintenance?enable=true")
    else:
        first.call("PUT", "/v1/agent/check/register", {"Name": "disk", "TTL": "1h", "Status": "critical"})
    holder.stop("kill")
    wait_until_served_by(first, other)
    expect([first, other], *addresses)


@case("east", "none")
def zone_of_holder(cluster, zone):
    """An entry stays in the zone of its holder, or in none."""
    of_holder = [] if zone == "none" else ["--zone", zone]
    holder, other = cluster.start(2, options=lambda number: of_holder if number == 1 else ["--zone", "west"])
    etcd.put(holder, KEY, OLD)
    wait_for([other], OLD)
    holder.stop("term")
    wait_until_served_by(other, other)
    for asked in ["east", "west"]:
        found = other.get(f"/v2/instances?filter=zone%3D%3D%22{asked}%22")["instances"]
        assert bool(found) == (asked == zone), f"{asked} has {found}"


@case("off", "returns", "ends")
def holder_in_maintenance(cluster, variant):
    """A machine is shut down during its maintenance. Only the entries at its own address stay out."""
    first, other, holder = start(cluster)
    own = f"{holder.ip}:80"
    holder.catalog_register("web", "own", own)
    holder.catalog_register("web", "external", OTHER)
    holder.call("PUT", "/v2/maintenance", {"for_ms": 12_000} if variant == "ends" else {})
    # While the holder runs, this does not end its maintenance.
    holder.set_maintenance("own/web", False)
    wait_for([first, other])
    holder.stop("term")
    wait_until_served_by(first, other)
    first.stop("kill")
    wait_until_served_by(other, other)
    expect([other], OTHER)
    if variant == "off":
        other.catalog_register("web", "own", own)
        other.stop("kill")
        first.launch()
        other.start()
        cluster.agents.remove(holder)
        cluster.wait_until_whole()
        expect([first, other], OTHER, after_s=1)
        first.set_maintenance("own/web", False)
    elif variant == "returns":
        holder.start()
        wait_for([other])
        holder.call("DELETE", "/v2/maintenance")
    wait_for([other], own, OTHER, seconds=15)


@case()
def second_opinion(cluster):
    """An entry gets calls while one of two stand-ins reaches it."""
    first, other, holder = start(cluster)
    server = cluster.listen(9001)
    holder.nacos("POST", "web", server, ephemeral=False)
    wait_for([first, other], server)

    def firewall(agent, action):
        with inside(agent.host.namespace):
            run("ip", "rule", action, "ipproto", "tcp", "dport", "9001", "prohibit")

    firewall(first, "add")
    holder.stop("term")
    wait_until_served_by(other, first)
    wait_for([first, other], server, seconds=20)
    firewall(other, "add")
    wait_for([first, other], seconds=30)
    firewall(first, "del")
    wait_for([first, other], server, seconds=30)
    wait_until_served_by(first, other)


@case()
def checks_stay_at_any_agent(cluster):
    """A registration that does not name a critical check keeps it, and one that names it sets its level."""
    agents = cluster.start()
    host, port = NEW.split(":")

    def report(agent, status):
        entry = {"Node": "db", "Address": host, "Service": {"ID": "web", "Service": "web", "Port": int(port)}}
        agent.call("PUT", "/v1/catalog/register", entry | {"Check": {"CheckID": "c", "Status": status}})

    report(agents[0], "critical")
    for agent in agents:
        agent.catalog_register("web", "db", NEW)
        expect(agents, after_s=1)
    report(agents[0], "passing")
    wait_for(agents, NEW)


@case("kill", "term")
def no_gap_at_hand_over(cluster, how):
    """No lookup misses one of 2,000 entries, and no watcher gets a deletion, when their holder stops and returns."""
    first, other, holder = start(cluster)
    count = 2_000
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda n: etcd.put(holder, f"/all/web{n % 20}/{n}", f"10.9.254.1:{n + 1}"), range(count)))
    until("all have the entries", lambda: all(len(agent.instances()) == count for agent in [first, other]), 30)

    def look_up_until_served_by(is_meant):
        deadline = time.monotonic() + 60
        while time.monotonic() < deadline:
            listed = [one for reader in [first, other] for one in reader.instances() if one["healthy"]]
            assert len(listed) == 2 * count, f"{2 * count - len(listed)} entries are missing"
            if all(is_meant(one["member"]) for one in listed):
                return
        raise TimeoutError("the hand-over has not ended")

    revision = etcd.read(other, "/all/")[1]
    with contextlib.closing(etcd.Watch(other, "/all/", revision + 1)) as watch:
        holder.process.send_signal(signal.Signals[f"SIG{how.upper()}"])
        look_up_until_served_by(lambda name: name != holder.name)
        holder.process.wait(45)
        holder.launch()
        look_up_until_served_by(lambda name: name == holder.name)
        etcd.put(other, KEY, OLD)
        for events in iter(watch.next_events, None):
            assert all(event.value is not None for event in events), "the watcher gets a deletion"
            if any(event.key == KEY for event in events):
                return
    raise AssertionError("the watch was cancelled")
