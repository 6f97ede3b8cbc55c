#!/usr/bin/env python3
"""Tests that firewalls and forged packets put no healthy member out of a view.

    tests/system/network/firewalls.py BINARY

Twenty real members run in their own network namespace. Needs root, Linux, ip (iproute2) and nft (nftables). Takes six
minutes, prints a line for each case, and exits with 0 if all pass and with 1 otherwise.
"""

import contextlib
import itertools
import json
import os
import socket
import struct
import subprocess
import sys
import tempfile
import threading
import time

PORTS = range(7900, 7920)
VICTIM = PORTS[7]
HOST = "127.0.0.1"
ADDRESSES = socket.inet_aton(HOST) * 2


class Cluster:
    """The members, and the events that they print."""

    def __init__(self, binary, cleanup):
        self.events = []
        key = os.path.join(cleanup.enter_context(tempfile.TemporaryDirectory()), "key")
        with open(os.open(key, os.O_WRONLY | os.O_CREAT, 0o600), "w") as file:
            subprocess.run([binary, "keygen"], stdout=file, check=True)
        for port in PORTS:
            options = f"--cluster walls --name m{port} --bind {HOST}:{port} --join {HOST}:{PORTS[0]} --output jsonl"
            # The only instance of a service returns at once, however often its member has failed.
            options += f" --service name=s{port},addr={HOST}:80"
            command = [binary, "node", "--key-file", key, *options.split()]
            member = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE)
            cleanup.callback(member.kill)
            threading.Thread(target=self.read, args=[member.stdout], daemon=True).start()
        wait_for("all members join", lambda: len(self.times("member_up")) >= len(PORTS) ** 2)

    def read(self, output):
        for line in output:
            self.events.append((time.monotonic(), json.loads(line)))

    def times(self, event, member=None):
        return [at for at, line in self.events if line["event"] == event and member in (None, line.get("member"))]

    def stayed_whole(self, case):
        """Checks that no member was reported as unreachable since the last check."""
        reports, self.events = len(self.times("member_unreachable")), []
        return verdict(reports == 0, f"{case}: {reports} reports")


class Attacker:
    """Forges packets. It reads all TCP packets, so its resets have the right sequence numbers."""

    def __init__(self):
        self.tcp = socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_TCP)
        self.icmp = socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_ICMP)
        self.expected = {}
        threading.Thread(target=self.read, daemon=True).start()

    def read(self):
        while packet := self.tcp.recv(128):
            source, target, _, acknowledged = struct.unpack_from("!HHII", packet, 20)
            if acknowledged:
                self.expected[target, source] = acknowledged

    def reset(self, ends):
        for source, target in (ends, ends[::-1]):
            header = struct.pack("!HHIIBBH", source, target, self.expected.get((source, target), 0), 0, 0x50, 4, 0)
            self.tcp.sendto(header + checksum(ADDRESSES + b"\0\x06\0\x14" + header) + b"\0\0", (HOST, 0))

    def port_unreachable(self, sender):
        """Tells a member that no process has the port of the victim. The quoted datagram is a guess."""
        ip = struct.pack("!BBHIBBH", 0x45, 0, 92, 0, 64, socket.IPPROTO_UDP, 0) + ADDRESSES
        rest = bytes(4) + ip + struct.pack("!HHHH", sender, VICTIM, 72, 0) + b"\x01" + os.urandom(63)
        self.icmp.sendto(b"\x03\x03" + checksum(b"\x03\x03" + rest) + rest, (HOST, 0))


def checksum(data):
    """The Internet checksum (RFC 1071) of an even number of bytes."""
    return struct.pack("!H", -int.from_bytes(data, "big") % 0xFFFF)


def connections():
    """The established connections between members, each as the ports of its server and its client."""
    with open("/proc/net/tcp") as table:
        rows = [row.split() for row in table][1:]
    ends = {(int(row[1][-4:], 16), int(row[2][-4:], 16)) for row in rows if row[3] == "01"}
    return {(server, client) for server, client in ends if server in PORTS}


def datagrams_sent():
    with open("/proc/net/snmp") as table:
        return int([row for row in table if row.startswith("Udp:")][1].split()[4])


@contextlib.contextmanager
def firewall(*rules):
    table = "table inet test {\nchain input {\ntype filter hook input priority 0\n%s\n}\n}" % "\n".join(rules)
    subprocess.run(["nft", "-f", "-"], input=table, text=True, check=True)
    yield
    subprocess.run("nft delete table inet test".split(), check=True)


def wait_for(what, is_so, seconds=60):
    deadline = time.monotonic() + seconds
    while not is_so():
        if time.monotonic() > deadline:
            sys.exit(f"FAIL waited {seconds} s until {what}")
        time.sleep(0.1)


def new_connections(old, seconds=60):
    wait_for("each member has two new connections", lambda: len(connections() - old) >= 2 * len(PORTS), seconds)
    time.sleep(1)
    return connections()


def verdict(is_right, text):
    print("ok  " if is_right else "FAIL", text, flush=True)
    return is_right


def cases(binary, cleanup):
    attacker = Attacker()
    with firewall("meta l4proto tcp drop"):
        cluster = Cluster(binary, cleanup)
        time.sleep(20)
    yield cluster.stayed_whole("TCP is blocked")

    known = new_connections(set())
    for ends in known:
        attacker.reset(ends)
    known = new_connections(known)
    yield cluster.stayed_whole("all connections are closed at once")

    clients = ", ".join(str(client) for _, client in known)
    with firewall(f"tcp sport {{ {clients} }} drop", f"tcp dport {{ {clients} }} drop"):
        new_connections(known, seconds=300)
    yield cluster.stayed_whole("a firewall forgets all connections, and the members replace them")

    begin, before = time.monotonic(), datagrams_sent()
    for count, sender in zip(range(20_000), itertools.cycle(set(PORTS) - {VICTIM})):
        time.sleep(max(0, begin + count / 1_000 - time.monotonic()))
        if count % 500 == 0:
            attacked = [ends for ends in connections() if ends[0] == VICTIM] or [(VICTIM, 1)]
        attacker.port_unreachable(sender)
        attacker.reset(attacked[count % len(attacked)])
    rate = (datagrams_sent() - before) / (time.monotonic() - begin) / len(PORTS)
    yield cluster.stayed_whole("1,000 forged ICMP errors and resets a second")
    # Each member may send ten more probes a second, and each probe is answered.
    yield verdict(5 < rate < 23, f"meanwhile the average member sends {rate:.1f} datagrams a second")

    for _ in range(3):
        time.sleep(6)
        cluster.events = []
        with firewall(f"udp dport {VICTIM} reject"):
            time.sleep(1)
        ended = time.monotonic()
        time.sleep(2)
        # Only the return of the victim counts. Its own suspicions of others may end a second or two later.
        out, back = len(cluster.times("member_unreachable")), cluster.times("member_reachable", f"m{VICTIM}")
        took = max([ended, *back]) - ended
        yield verdict(len(back) >= out and took <= 0.5, f"rejected for 1 s: out of {out} views, back after {took:.2f} s")


if __name__ == "__main__":
    if len(sys.argv) == 2:
        os.execvp("unshare", ["unshare", "--net", sys.executable, *sys.argv, "--in-namespace"])
    if sys.argv[2:] != ["--in-namespace"]:
        sys.exit(__doc__)
    subprocess.run("ip link set lo up".split(), check=True)
    with contextlib.ExitStack() as stack:
        results = list(cases(sys.argv[1], stack))
    sys.exit(0 if all(results) else 1)
