"""Gives a script a network of its own: only loopback, or hosts, each a network namespace behind one router.

For hosts, a script calls `isolate()` first, and then makes a `Network`. That needs root, Linux, unshare, ip (iproute2)
and nft (nftables). `only_loopback()` needs neither root nor nft.
"""

import contextlib
import ctypes
import json
import os
import signal
import socket
import struct
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Mapping
from pathlib import Path

from harness.agents import DNS_PORT, GOSSIP_PORT, HTTP_PORT, NO_ANSWER, Agent, Process, Variables, ask
from harness.waiting import until

CLONE_NEWNET = 0x40000000
LIBC = ctypes.CDLL(None, use_errno=True)
ISOLATED, HAS_ONLY_LOOPBACK = "HOSTS_ARE_ISOLATED", "SCRIPT_HAS_ONLY_LOOPBACK"
ROUTER_V4, ROUTER_V6 = "10.9.255.1", "fe80::1"


def isolate() -> None:
    """Starts the script again in new namespaces, so that nothing reaches the machine's network or outlives it."""
    if ISOLATED not in os.environ:
        unshare = ["unshare", "--net", "--pid", "--fork", "--mount-proc", "--kill-child"]
        os.execvpe("unshare", [*unshare, sys.executable, "-uB", *sys.argv], os.environ | {ISOLATED: "1"})


def only_loopback() -> None:
    """Starts the script again in a network namespace that has only loopback. SIGTERM then lets it clean up."""
    if HAS_ONLY_LOOPBACK not in os.environ:
        unshare = ["unshare", "--net", *([] if os.geteuid() == 0 else ["--map-root-user"])]
        os.execvpe("unshare", [*unshare, sys.executable, "-uB", *sys.argv], os.environ | {HAS_ONLY_LOOPBACK: "1"})
    shell("ip link set lo up")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(2))


def shell(commands: str) -> None:
    subprocess.run(["sh", "-ec", commands], check=True)


@contextlib.contextmanager
def firewall(*rules: str) -> Iterator[None]:
    """Applies these rules of nft to the packets that arrive in this thread's network namespace."""
    chain = "\n".join(["type filter hook input priority 0", *rules])
    shell(f"nft 'table inet test {{ chain input {{\n{chain}\n}}\n}}'")
    yield
    shell("nft delete table inet test")


def udp_counter(name: str) -> int:
    """A counter of this network namespace, such as InDatagrams."""
    lines = Path("/proc/net/snmp").read_text().splitlines()
    names, values = (line.split() for line in lines if line.startswith("Udp:"))
    return int(values[names.index(name)])


def use_name_server(ip: str, folder: Path) -> None:
    """Replaces /etc/resolv.conf for the processes that `isolate` has put into one mount namespace."""
    assert ISOLATED in os.environ, "call isolate() first"
    (folder / "resolv.conf").write_text(f"nameserver {ip}\n")
    shell(f"mount --bind {folder}/resolv.conf /etc/resolv.conf")


def with_port(ip: str, port: int = GOSSIP_PORT) -> str:
    return f"[{ip}]:{port}" if ":" in ip else f"{ip}:{port}"


def checked(result: int) -> None:
    if result != 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))


def leave_network() -> None:
    """Moves this thread into a new network namespace, which has no link."""
    if LIBC.unshare(CLONE_NEWNET) != 0:
        raise OSError(ctypes.get_errno(), "cannot make a network namespace: run this as root")


def new_namespace() -> int:
    """Makes a network namespace, and returns its descriptor. The thread stays in its present one."""
    with inside(None):
        leave_network()
        return os.open("/proc/thread-self/ns/net", os.O_RDONLY)


@contextlib.contextmanager
def inside(namespace: int | None) -> Iterator[None]:
    """Sockets and processes that this thread makes meanwhile belong to the network namespace."""
    before = os.open("/proc/thread-self/ns/net", os.O_RDONLY)
    try:
        if namespace is not None:
            checked(LIBC.setns(namespace, CLONE_NEWNET))
        yield
    finally:
        checked(LIBC.setns(before, CLONE_NEWNET))
        os.close(before)


class Network(contextlib.ExitStack):
    """A router, and a cluster key. Leaving the context ends all processes and removes all hosts."""

    def __init__(self, binary: str) -> None:
        if ISOLATED not in os.environ:
            raise RuntimeError("call isolate() first")
        super().__init__()
        self.binary = os.path.abspath(binary)
        self.dir = Path(self.enter_context(tempfile.TemporaryDirectory()))
        self.key = subprocess.check_output([self.binary, "keygen"], text=True).split()[-1]
        self.hosts: list[Host] = []
        self.router = new_namespace()
        self.callback(os.close, self.router)
        self.at_router(f"""
            ip link set lo up; ip addr add {ROUTER_V4}/32 dev lo; ip route add blackhole default
            echo 1 >/proc/sys/net/ipv4/ip_forward; echo 1 >/proc/sys/net/ipv6/conf/all/forwarding
            nft add table inet router; nft add chain inet router forward '{{type filter hook forward priority 0;}}'""")
        self.set_names({})
        shell(f"mount --bind {self.dir}/names /etc/hosts")
        self.callback(shell, "umount --lazy /etc/hosts")

    def at_router(self, commands: str) -> None:
        with inside(self.router):
            shell(commands)

    def drop(self, match: str) -> None:
        """The router drops the packets that match this expression of nft."""
        self.at_router(f"nft add rule inet router forward {match} drop")

    def drop_only(self, matches: list[str]) -> None:
        """Replaces all rules of `drop`, in one step."""
        rules = "".join(f"; add rule inet router forward {match} drop" for match in matches)
        self.at_router(f"nft 'flush chain inet router forward{rules}'")

    def set_names(self, names: Mapping[str, list[str]]) -> None:
        """Sets the addresses that the resolver of every host returns for these names."""
        lines = [f"{ip} {name}\n" for name, ips in names.items() for ip in ips]
        (self.dir / "names").write_text("".join(["127.0.0.1 localhost\n", *lines]))


class Host:
    """A host with one link to the router, and at most one agent."""

    def __init__(self, network: Network, ip: str) -> None:
        self.network, self.ip, self.link = network, ip, f"h{len(network.hosts)}"
        self.process: Agent | None = None
        self.namespace = new_namespace()
        network.hosts.append(self)
        network.callback(os.close, self.namespace)
        peer = f"eth0 netns /proc/{os.getpid()}/fd/{self.namespace}"
        network.at_router(f"ip link add name {self.link} up type veth peer name {peer}")
        self.shell("ip link set lo up; ip link set eth0 up")
        self.add_address(ip)

    def shell(self, commands: str) -> None:
        with inside(self.namespace):
            shell(commands)

    def add_address(self, ip: str) -> None:
        gateway, flag = (ROUTER_V6, "nodad") if ":" in ip else (ROUTER_V4, "")
        link = f"dev {self.link}"
        self.network.at_router(f"ip addr replace {ROUTER_V6}/64 {link} nodad; ip route replace {ip} {link}")
        self.shell(f"ip addr add {ip} dev eth0 {flag}; ip route replace default via {gateway} dev eth0 onlink")

    def add_container(self, ip: str) -> int:
        """Returns a namespace behind this host's bridge docker0. The router has a route to the bridge's /24."""
        namespace, prefix = new_namespace(), ip.rpartition(".")[0]
        self.network.callback(os.close, namespace)
        self.shell(f"""
            echo 1 >/proc/sys/net/ipv4/ip_forward
            ip link add docker0 up type bridge; ip addr add {prefix}.1/24 dev docker0
            ip link add veth0 up master docker0 type veth peer name eth0 netns /proc/{os.getpid()}/fd/{namespace}""")
        with inside(namespace):
            shell(f"""
                ip link set lo up; ip link set eth0 up
                ip addr add {ip}/24 dev eth0; ip route add default via {prefix}.1""")
        self.network.at_router(f"ip route add {prefix}.0/24 via {self.ip} dev {self.link} onlink")
        return namespace

    def delay(self, milliseconds: int) -> None:
        """Delays IPv4 on the link in each direction. Needs vde_switch and wirefilter, as some kernels lack netem."""
        network = self.network
        bridge, near, far, hub = (f"{self.link}{part}" for part in ("bridge", "near", "far", "hub"))
        network.at_router(f"""
            ip link add name {bridge} up arp off type bridge; ip link set {self.link} master {bridge}
            ip tuntap add {near} mode tap; ip link set {near} master {bridge} up
            ip tuntap add {far} mode tap; ip link set {far} up; ip route replace {self.ip} dev {far}""")
        sockets = network.dir / hub
        switch = f"vde_switch --hub --tap {near} --sock {sockets}"
        wire = f"wirefilter -v {sockets}:tap://{far} -d {milliseconds}"
        with inside(network.router):
            network.enter_context(Process(switch.split(), network.dir / f"{hub}.log", takes_input=True))
            until("the hub has started", (sockets / "ctl").exists)
            network.enter_context(Process(wire.split(), network.dir / f"{far}.log", takes_input=True))

    def launch(self, name: str, *command: str | Path, env: Variables | None = None, cwd: Path | None = None) -> Process:
        """Starts another program than the agent."""
        log = self.network.dir / f"{name}-at-{self.ip}.log"
        with inside(self.namespace):
            return self.network.enter_context(Process(command, log, env, cwd or self.network.dir))

    def start(self, name: str, *options: str, env: Variables | None = None, is_observed: bool = False) -> Host:
        """Starts an agent that listens at all addresses. It does not wait for it."""
        network = self.network
        defaults = {"TIDINGS_KEY": network.key, "TIDINGS_CLUSTER": "shop", "TIDINGS_BIND": with_port("0.0.0.0")}
        log = network.dir / f"{name}-at-{self.ip}.log"
        env = defaults | dict(env or {})
        with inside(self.namespace):
            agent = Agent(network.binary, name, *options, log=log, env=env, cwd=network.dir, is_observed=is_observed)
        self.process = network.enter_context(agent)
        return self

    @property
    def agent(self) -> Agent:
        assert self.process, f"no agent was started at {self.ip}"
        return self.process

    def wait_until_ready(self) -> Host:
        with inside(self.namespace):
            self.agent.wait_until_ready()
        return self

    def stop(self) -> None:
        """Kills the agent."""
        self.agent.stop(signal.SIGKILL)

    def vanish(self) -> None:
        """Switches the host off: it sends nothing more, not even an error."""
        self.network.at_router(f"ip link set {self.link} down")
        self.stop()

    def cli(self, *words: str) -> str:
        """The output of a command that asks the agent."""
        with inside(self.namespace):
            command = [self.network.binary, *words]
            return subprocess.run(command, capture_output=True, text=True, timeout=60, check=False).stdout

    def http(self, path: str, method: str = "GET", port: int = HTTP_PORT, seconds: float = 2) -> str | None:
        """The body of the answer from this host's loopback; None unless its status is 200."""
        with inside(self.namespace), contextlib.suppress(*NO_ANSWER):
            answer = ask(port, path, method, seconds=seconds)
            return answer.text if answer.status == 200 else None
        return None

    def passing(self, service: str) -> list[str] | None:
        """The addresses that a client of Consul's API gets; None if the lookup fails."""
        body = self.http(f"/v1/health/service/{service}?passing")
        return None if body is None else sorted(entry["Service"]["Address"] for entry in json.loads(body))

    def dns(self, service: str, server: str) -> list[str] | None:
        """The addresses of the server's family that a DNS client gets; None if there is no answer."""
        family, kind, size = (socket.AF_INET6, 28, 16) if ":" in server else (socket.AF_INET, 1, 4)
        name = b"".join(bytes([len(label)]) + label.encode() for label in (service, "service", "tidings", ""))
        question = struct.pack(">6H", 1, 0, 1, 0, 0, 0) + name + struct.pack(">2H", kind, 1)
        with inside(self.namespace), socket.socket(family, socket.SOCK_DGRAM) as udp:
            try:
                udp.settimeout(1)
                udp.connect((server, DNS_PORT))
                udp.send(question)
                answer = udp.recv(4096)
            except OSError:
                return None
        # A record has 12 bytes before its address, because its name points to the question.
        ends = [len(question) + (12 + size) * (n + 1) for n in range(answer[7])]
        return sorted(socket.inet_ntop(family, answer[end - size : end]) for end in ends)
