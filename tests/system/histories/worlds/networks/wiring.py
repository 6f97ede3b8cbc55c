"""The links, addresses and firewall of one machine. The switches are bridges in the router's namespace."""

import fcntl
import os
import struct
import subprocess

from harness.hosts import inside, new_namespace, shell
from networks.plan import FLOATING

BEHIND_BRIDGE = "172.17.0.2"
TUNSETIFF, IFF_TUN = 0x400454CA, 1
# The ports of three-machines.md, and those of the servers.
FIREWALL = """table inet host { chain input {
    type filter hook input priority 0; policy drop
    ct state established,related accept
    iif lo accept
    meta l4proto { icmp, icmpv6 } accept
    meta l4proto { tcp, udp } th dport { 7900, 7950-7999, 8000-8099 } accept
}
}"""
PORT_FORWARDING = """table ip nat {
    chain arriving { type nat hook prerouting priority -100
        ip daddr OUTER meta l4proto { tcp, udp } th dport { 7900, 8000 } dnat to 192.168.0.2
    }
    chain leaving { type nat hook postrouting priority 100; ip saddr 192.168.0.2 masquerade; }
}"""


def build_switches(network):
    network.at_router("ip link add name first up type bridge; ip link add name second up type bridge")


def run_in(namespace, commands):
    with inside(namespace):
        shell(commands)


def path_of(namespace):
    return f"/proc/{os.getpid()}/fd/{namespace}"


def with_prefix(ip):
    return f"{ip}/64 nodad" if ":" in ip else f"{ip}/24"


class Wiring:
    def __init__(self, network, world, machine):
        self.network, self.world, self.machine = network, world, machine
        self.namespaces = []
        self.namespace = self.new_namespace()
        self.container = self.add_container() if "bridge" in machine.features else None
        self.optional_links = set()
        if world.has_firewalls:
            self.shell(f"nft '{FIREWALL}'")
        if "second-network" in machine.features:
            self.toggle_second_network()

    def new_namespace(self):
        namespace = new_namespace()
        self.network.callback(os.close, namespace)
        self.namespaces.append(namespace)
        run_in(namespace, "ip link set lo up")
        return namespace

    def shell(self, commands):
        run_in(self.namespace, commands)

    def add_container(self):
        """As with Docker, each bridge has the same subnet, and no other machine has a route to it."""
        container = self.new_namespace()
        self.shell(f"""
            ip link add name docker0 up type bridge; ip addr add 172.17.0.1/16 dev docker0
            ip link add name veth0 up master docker0 type veth peer name eth0 netns {path_of(container)}""")
        run_in(container, f"ip link set eth0 up; ip addr add {BEHIND_BRIDGE}/16 dev eth0")
        return container

    def plug(self, switch, interface, namespace, ips):
        port, peer = f"{switch}-{self.machine.name}", f"{interface} netns {path_of(namespace)}"
        self.network.at_router(f"ip link add name {port} up master {switch} type veth peer name {peer}")
        added = [f"ip addr add {with_prefix(ip)} dev {interface}" for ip in ips]
        run_in(namespace, "; ".join([f"ip link set {interface} up", *added]))

    def connect(self):
        """Connects the machine to the network that all have."""
        ips = self.world.ips(self.machine)
        if "nat" not in self.machine.features:
            self.plug("first", "eth0", self.namespace, ips)
            self.add_default_route()
            return
        box = self.new_namespace()
        self.plug("first", "outer", box, ips)
        commands = f"""
            echo 1 >/proc/sys/net/ipv4/ip_forward; nft '{PORT_FORWARDING.replace("OUTER", ips[0])}'
            ip link add name inner up type veth peer name eth0 netns {path_of(self.namespace)}
            ip addr add 192.168.0.1/24 dev inner"""
        run_in(box, commands)
        self.shell(f"""
            ip link set eth0 up; ip addr add 192.168.0.2/24 dev eth0
            ip route add {self.world.prefix}.0/24 via 192.168.0.1; ip route add default via 192.168.0.1 metric 200""")

    def add_default_route(self):
        gateway = f"{self.world.prefix}.254" if 4 in self.machine.families else "fd00::ffff"
        self.shell(f"ip route replace default via {gateway} metric 200")

    def toggle(self, interface):
        """Deletes the interface if it exists. Returns whether it is to be made."""
        self.optional_links ^= {interface}
        if interface not in self.optional_links:
            self.shell(f"ip link delete {interface}")
        return interface in self.optional_links

    def toggle_second_network(self):
        """It has the preferred default route."""
        prefix = self.world.second_prefix
        if self.toggle("eth1"):
            self.plug("second", "eth1", self.namespace, [f"{prefix}.{self.machine.number}"])
            self.shell(f"ip route add default via {prefix}.254 metric 100")

    def toggle_tunnel(self):
        """A VPN that takes all traffic but that of the local networks. No member is at its other end."""
        if self.toggle("tun0"):
            with inside(self.namespace):
                self.network.callback(os.close, open_tunnel("tun0"))
            self.shell(f"""
                ip link set tun0 up; ip addr add 10.8.0.{self.machine.number}/24 dev tun0
                ip route add default dev tun0 metric 50""")

    def set_floating(self, is_held):
        self.shell(f"ip addr {'add' if is_held else 'delete'} {FLOATING}/32 dev eth0")

    def forget_neighbours(self):
        for namespace in self.namespaces:
            run_in(namespace, f"ip neighbour flush to {FLOATING}")

    def set_cable(self, is_plugged):
        self.network.at_router(f"ip link set first-{self.machine.name} {'up' if is_plugged else 'down'}")

    def take_new_lease(self):
        for ip in self.world.ips(self.machine):
            self.shell(f"ip addr delete {with_prefix(ip)} dev eth0")
        self.machine.lease += 1
        for ip in self.world.ips(self.machine):
            self.shell(f"ip addr add {with_prefix(ip)} dev eth0")
        self.add_default_route()

    def has_address(self, ip):
        with inside(self.namespace):
            return bool(subprocess.check_output(["ip", "-oneline", "addr", "show", "to", ip]))


def open_tunnel(name):
    """The interface has a carrier while the returned descriptor is open."""
    descriptor = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(descriptor, TUNSETIFF, struct.pack("16sH", name.encode(), IFF_TUN))
    return descriptor
