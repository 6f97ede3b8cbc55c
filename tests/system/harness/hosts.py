"""Real tidings processes, each on a host of its own: a network namespace behind one router.

A script calls `isolate()` first, and then makes a `Network`. Needs root, Linux, unshare, ip (iproute2) and nft
(nftables).
"""

import contextlib
import ctypes
import http.client
import json
import os
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path

CLONE_NEWNET = 0x40000000
LIBC = ctypes.CDLL(None, use_errno=True)
ISOLATED = "HOSTS_ARE_ISOLATED"
ROUTER_V4, ROUTER_V6 = "10.9.255.1", "fe80::1"
GOSSIP_PORT, HTTP_PORT, DNS_PORT = 7900, 8500, 8600


def isolate() -> None:
    """Starts the script again in new namespaces, so that nothing reaches the machine's network or outlives it."""
    if ISOLATED not in os.environ:
        unshare = ["unshare", "--net", "--pid", "--fork", "--mount-proc", "--kill-child"]
        os.execvpe("unshare", [*unshare, sys.executable, "-uB", *sys.argv], os.environ | {ISOLATED: "1"})


def shell(commands: str) -> None:
    subprocess.run(["sh", "-ec", commands], check=True)


def wait_for(what: str, is_so: Callable[[], object], seconds: float = 30) -> float:
    """Returns the seconds until the condition holds. Raises TimeoutError if it does not."""
    start = time.monotonic()
    while not is_so():
        if time.monotonic() - start > seconds:
            raise TimeoutError(f"not within {seconds} s: {what}")
        time.sleep(0.05)
    return time.monotonic() - start


def with_port(ip: str, port: int = GOSSIP_PORT) -> str:
    return f"[{ip}]:{port}" if ":" in ip else f"{ip}:{port}"


def checked(result: int) -> None:
    if result != 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))


def new_namespace() -> int:
    """Makes a network namespace, and returns its descriptor. The thread stays in its present one."""
    with inside(None):
        checked(LIBC.unshare(CLONE_NEWNET))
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

    def set_names(self, names: Mapping[str, list[str]]) -> None:
        """Sets the addresses that the resolver of every host returns for these names."""
        lines = [f"{ip} {name}\n" for name, ips in names.items() for ip in ips]
        (self.dir / "names").write_text("".join(["127.0.0.1 localhost\n", *lines]))


class Host:
    """A host with one link to the router, and at most one agent."""

    def __init__(self, network: Network, ip: str) -> None:
        self.network, self.ip, self.link = network, ip, f"h{len(network.hosts)}"
        self.process: subprocess.Popen[bytes] | None = None
        self.namespace = new_namespace()
        network.hosts.append(self)
        network.callback(os.close, self.namespace)
        network.callback(self.stop)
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

    def start(self, name: str, *options: str, env: Mapping[str, str] | None = None) -> "Host":
        """Starts an agent that listens at all addresses. It does not wait for it."""
        defaults = {
            "PATH": os.environ["PATH"],
            "TIDINGS_KEY": self.network.key,
            "TIDINGS_CLUSTER": "shop",
            "TIDINGS_BIND": with_port("0.0.0.0"),
            "TIDINGS_HTTP": with_port("127.0.0.1", HTTP_PORT),
        }
        with inside(self.namespace), open(self.network.dir / f"{self.link}.log", "w") as log:
            self.process = subprocess.Popen(
                [self.network.binary, "node", "--name", name, *options],
                env=defaults | dict(env or {}),
                cwd=self.network.dir,
                stdin=subprocess.DEVNULL,
                stdout=subprocess.DEVNULL,
                stderr=log,
            )
        return self

    def wait_until_ready(self) -> "Host":
        wait_for(f"{self.ip} is ready", lambda: self.has_ended() or self.http("/readyz") is not None)
        if self.has_ended():
            raise ChildProcessError(f"the agent at {self.ip} has ended: {self.log()}")
        return self

    def has_ended(self) -> bool:
        return self.process is None or self.process.poll() is not None

    def stop(self, how: signal.Signals = signal.SIGKILL) -> None:
        if self.process is not None:
            self.process.send_signal(how)
            self.process.wait(30)

    def vanish(self) -> None:
        """Switches the host off: it sends nothing more, not even an error."""
        self.network.at_router(f"ip link set {self.link} down")
        self.stop()

    def log(self) -> str:
        return (self.network.dir / f"{self.link}.log").read_text()

    def cli(self, *words: str) -> str:
        """The output of a command that asks the agent."""
        with inside(self.namespace):
            command = [self.network.binary, *words]
            return subprocess.run(command, capture_output=True, text=True, timeout=60, check=False).stdout

    def http(self, path: str) -> str | None:
        """The body of the agent's answer; None unless its status is 200."""
        connection = http.client.HTTPConnection("127.0.0.1", HTTP_PORT, timeout=2)
        try:
            with inside(self.namespace), contextlib.closing(connection):
                connection.request("GET", path)
                response = connection.getresponse()
                return response.read().decode() if response.status == 200 else None
        except (OSError, http.client.HTTPException):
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
