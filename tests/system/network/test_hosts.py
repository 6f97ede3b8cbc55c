"""Tests members on different hosts, with a name server and the usual problems of real networks."""

import json
import sys
import time

import pytest
from harness.agents import count_events
from harness.commands import output_of
from harness.hosts import ROUTER_V4, Host, use_name_server
from harness.waiting import until

pytestmark = pytest.mark.step("hosts")

PATIENCE_S = 25
LONGER_THAN_DETECTION_S = 12
JOIN = "--join 10.77.0.1:7900"
SLOW_FORWARDER = """
import socket, threading
outer, inner = (socket.socket(type=socket.SOCK_DGRAM) for _ in range(2))
outer.bind(("", 53))
for _ in range(1000):
    question, client = outer.recvfrom(4096)
    inner.sendto(question, ("127.0.0.1", 5353))
    threading.Timer(3, outer.sendto, (inner.recv(4096), client)).start()
"""


def start(host, name, options="", **env):
    return host.start(name, "--join-policy", "background", *options.split(), env=env, is_observed=True).agent


def hosts_with_ipv4(network, count):
    return [Host(network, f"10.77.0.{number + 1}") for number in range(count)]


def start_name_server(network, ip):
    command = """dnsmasq --no-daemon --no-resolv --no-hosts --conf-file=/dev/null --user=root --pid-file=
        --host-record=one.test,10.77.0.1 --host-record=six.test,fd77::1 --srv-host=_tidings._udp.test,one.test,7900
        --address=/many.test/10.77.0.99 --address=/many.test/10.77.0.1 --local=/test/ --edns-packet-max=512"""
    # They need more than one datagram, and none has an address.
    command += "".join(f" --srv-host=_tidings._udp.test,retired-{number}.test,7900" for number in range(100))
    Host(network, ip).launch("dnsmasq", *command.split()).wait_for_line("started")
    use_name_server(ip, network.dir)


def view_of(member):
    """The addresses of the members that are reachable or suspect, by name."""
    before = len(member.events("view"))
    member.tell("view")
    member.wait_until(f"{member.name} prints its view", lambda: len(member.events("view")) > before)
    listed = member.events("view")[-1]["members"]
    return {one["member"]: one["addr"] for one in listed if one["state"] in ("reachable", "suspect")}


def are_one_cluster(*members):
    names = {member.name for member in members}
    return all(view_of(member).keys() == names for member in members)


def wait_for_cluster(*members):
    names = [member.name for member in members]
    until(f"{names} list exactly each other", lambda: are_one_cluster(*members), PATIENCE_S, 0.2)


def send_large_record(owner, reader):
    """A record of 20 KB needs a stream, so the path must carry more than gossip."""
    name = f"large-{owner.name}"
    owner.tell(f"register name=large,addr=127.0.0.1:80,id={name},meta.text={'x' * 20000}")
    until(f"{reader.name} has {name}", lambda: name in json.dumps(reader.events("service_up")), PATIENCE_S)


def test_members_join_by_names_and_srv_records(network):
    start_name_server(network, "10.77.0.254")
    joins = ["", "--join dns:one.test:7900", "--join srv:_tidings._udp.test", "--join dns:many.test:7900"]
    a, b, c, d = map(start, hosts_with_ipv4(network, 4), "abcd", joins)
    wait_for_cluster(a, b, c, d)
    send_large_record(d, a)


def test_a_slow_answer_with_srv_records_counts(network):
    host = Host(network, "10.77.0.253")
    options = "--srv-host=_slow._udp.test,10.77.0.1,7900 --port=5353 --conf-file=/dev/null --user=root --pid-file="
    host.launch("dnsmasq", "dnsmasq", "--no-daemon", "--no-resolv", *options.split()).wait_for_line("started")
    host.launch("delay", sys.executable, "-c", SLOW_FORWARDER)
    use_name_server(host.ip, network.dir)
    wait_for_cluster(*map(start, hosts_with_ipv4(network, 2), "ab", ["", "--join srv:_slow._udp.test."]))


def test_an_address_stays_while_its_link_is_down_for_a_minute(network):
    hosts = hosts_with_ipv4(network, 2)
    a, b = map(start, hosts, "ab", ["", JOIN])
    wait_for_cluster(a, b)
    time.sleep(2)
    hosts[1].shell("ip link add name eth1 up type veth peer name far; ip link set far up")
    hosts[1].shell("ip address add 192.168.5.2/24 dev eth1; ip link set eth0 down")
    time.sleep(60)
    hosts[1].shell(f"ip link set eth0 up; ip route replace default via {ROUTER_V4} dev eth0 onlink")
    wait_for_cluster(a, b)
    assert "192.168.5.2" not in b.log() + json.dumps(b.events("member_changed"))


def test_a_member_advertises_its_mapped_port(network):
    inner = "192.168.9.2"
    network.at_router(f"""
        ip addr add 10.77.0.3/32 dev lo; nft add table ip nat
        nft 'add chain ip nat inward {{ type nat hook prerouting priority -100; }}'
        nft 'add chain ip nat outward {{ type nat hook postrouting priority 100; }}'
        nft add rule ip nat inward udp dport 17900 dnat to {inner}:7900
        nft add rule ip nat outward ip saddr {inner} snat to 10.77.0.3""")
    network.drop(f"ct original ip daddr {inner}")
    a, b = map(start, hosts_with_ipv4(network, 2), "ab", ["", JOIN])
    mapped = start(Host(network, inner), "m", f"--advertise 10.77.0.3:17900 {JOIN}")
    wait_for_cluster(a, b, mapped)
    assert {event["addr"] for event in a.events("member_up") if event["member"] == "m"} == {"10.77.0.3:17900"}
    send_large_record(mapped, b)
    send_large_record(a, mapped)
    time.sleep(LONGER_THAN_DETECTION_S)
    assert are_one_cluster(a, b, mapped)
    assert count_events([a, b, mapped], "member_down", "member_unreachable") == 0


@pytest.mark.parametrize("family", ["IPv4", "IPv6"])
def test_an_mtu_of_1280_is_enough(network, family):
    hosts = hosts_with_ipv4(network, 2)
    for number, host in enumerate(hosts, 1):
        host.add_address(f"fd77::{number}")
        host.shell("ip link set eth0 mtu 1280")
        # Larger packets are dropped without an ICMP error, as by some tunnels.
        network.at_router(f"ip link set {host.link} mtu 1280")
    of_ipv6 = ["--bind [::]:7900 --advertise fd77::1", "--bind [::]:7900 --advertise fd77::2 --join [fd77::1]:7900"]
    a, b = map(start, hosts, "ab", of_ipv6 if family == "IPv6" else ["", JOIN])
    wait_for_cluster(a, b)
    send_large_record(a, b)
    send_large_record(b, a)


def test_hosts_have_only_ipv6(network):
    start_name_server(network, "fd77::254")
    a = start(Host(network, "fd77::1"), "a", "--bind [::]:7900 --advertise cidr:fd77::/64")
    b = start(Host(network, "fd77::2"), "b", "--bind [fd77::2]:7900 --join dns:six.test:7900")
    c = start(Host(network, "fd77::3"), "c", "--bind [::]:7900 --advertise iface:eth0 --join [fd77::1]:7900")
    wait_for_cluster(a, b, c)
    send_large_record(c, a)


def test_a_running_member_changes_its_address(network):
    hosts = hosts_with_ipv4(network, 3)
    a, b, c = map(start, hosts, "abc", ["", f"{JOIN} --service name=web,addr=127.0.0.1:80", JOIN])
    wait_for_cluster(a, b, c)
    hosts[1].add_address("10.77.0.22")
    hosts[1].shell("ip address delete 10.77.0.2/32 dev eth0")
    b.wait_for_line("the advertised address is 10.77.0.22:7900 now", PATIENCE_S)
    until("all know it", lambda: view_of(a).get("b") == view_of(c).get("b") == "10.77.0.22:7900", PATIENCE_S)
    send_large_record(b, a)
    send_large_record(c, b)
    time.sleep(LONGER_THAN_DETECTION_S)
    assert are_one_cluster(a, b, c)
    assert count_events([a, c], "service_down", "member_unreachable") == 0


def test_another_cluster_name_or_key_is_refused_with_a_reason(network):
    hosts = hosts_with_ipv4(network, 5)
    a, b, other_name = map(start, hosts, "abc", ["", JOIN, f"{JOIN} --cluster other"])
    other_key = start(hosts[3], "d", JOIN, TIDINGS_KEY=output_of(f"{network.binary} keygen").split()[-1])
    no_key = start(hosts[4], "e", f"{JOIN} --insecure", TIDINGS_KEY=None)
    a.wait_for_line("other cluster", PATIENCE_S)
    a.wait_for_line("cluster key", PATIENCE_S)
    other_name.wait_for_line("belongs to another cluster", PATIENCE_S)
    other_key.wait_for_line("cluster key", PATIENCE_S)
    no_key.wait_for_line("do not share the cluster key", PATIENCE_S)
    wait_for_cluster(a, b)
    for stranger in (other_name, other_key, no_key):
        wait_for_cluster(stranger)


def test_joining_the_http_port_names_the_port_of_gossip(network):
    first, second = hosts_with_ipv4(network, 2)
    start(first, "a")
    mistaken = start(second, "b", "--join 10.77.0.1:8500")
    mistaken.wait_for_line("has the usual port of the HTTP API; join the port of that member's --bind", PATIENCE_S)
