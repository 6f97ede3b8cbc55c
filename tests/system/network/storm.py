#!/usr/bin/env python3
"""Starts many members on one machine, one after the other, each with an instance of the same service.

storm.py BINARY [--members 300] [--busy SECONDS]

This program reads everything that they print, like a log collector on the same machine. It reports when every member
listed every other, and how many packets each received after that. With `--busy` four endless loops run beside them for
this time. Exits with 1 if the cluster does not settle in time. Needs root and Linux: the members have a network
namespace of their own.
"""

import argparse
import json
import os
import selectors
import subprocess
import sys
import tempfile
import threading
import time

FIRST_PORT = 20000
# The packets per second that each member may receive: in any five seconds after all views are complete, and from ten
# seconds after that on.
PACKETS_AFTER, PACKETS_IDLE = 30, 5
HERE = ("member_up", "member_reachable")
GONE = ("member_unreachable", "member_down", "member_left")


class Views:
    """The members that each member lists, according to its events."""

    def __init__(self, count):
        self.count, self.known = count, {}
        self.complete, self.lines, self.changed = 0, 0, time.monotonic()
        self.waiting, self.selector = {}, selectors.DefaultSelector()
        threading.Thread(target=self.read, daemon=True).start()

    def watch(self, member, pipe):
        os.set_blocking(pipe.fileno(), False)
        self.known[member], self.waiting[member] = set(), b""
        self.selector.register(pipe, selectors.EVENT_READ, member)

    def read(self):
        while True:
            for key, _ in self.selector.select(1):
                some = os.read(key.fd, 1 << 16)
                if not some:
                    self.selector.unregister(key.fileobj)
                    continue
                *lines, self.waiting[key.data] = (self.waiting[key.data] + some).split(b"\n")
                for line in lines:
                    self.take(key.data, line)

    def take(self, member, line):
        self.lines += 1
        try:
            told = json.loads(line)
        except ValueError:
            return
        known, event = self.known[member], told.get("event")
        was_complete = len(known) == self.count
        if event in HERE:
            known.add(told["member"])
        elif event in GONE:
            known.discard(told["member"])
        if was_complete != (len(known) == self.count):
            self.complete += -1 if was_complete else 1
            self.changed = time.monotonic()


def received():
    """The datagrams that were received in this network namespace, and those dropped because a buffer was full."""
    with open("/proc/net/snmp", encoding="ascii") as figures:
        figures = [line.split() for line in figures if line.startswith("Udp: ")][1]
    return int(figures[1]), int(figures[5])


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("binary")
    parser.add_argument("--members", type=int, default=300)
    parser.add_argument("--busy", type=float, default=0)
    parser.add_argument("--within", type=float, help="seconds from the last start until all views are complete")
    options = parser.parse_args()
    count = options.members
    within = options.within or (15 if count <= 300 else 30)

    views, members, busy = Views(count), [], []
    packets = [(time.monotonic(), *received())]
    errors = tempfile.TemporaryFile()

    def rate(since, until):
        some = [sample for sample in packets if since <= sample[0] <= until]
        return (some[-1][1] - some[0][1]) / (some[-1][0] - some[0][0]) / count if len(some) > 1 else 0

    def look():
        if time.monotonic() - packets[-1][0] >= 1:
            packets.append((time.monotonic(), *received()))

    try:
        for _ in range(4 if options.busy else 0):
            busy.append(subprocess.Popen([sys.executable, "-c", "while True: pass"]))
        began = time.monotonic()
        for number in range(count):
            command = [options.binary, "node", "--name", f"n{number}", "--cluster", "storm", "--insecure"]
            command += ["--bind", f"127.0.0.1:{FIRST_PORT + number}", "--output", "jsonl", "--control", "stdin"]
            command += ["--service", f"name=svc,addr=127.0.0.1:{FIRST_PORT + 10000 + number},id=i{number}"]
            command += ["--join", f"127.0.0.1:{FIRST_PORT}"] if number else []
            member = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors)
            members.append(member)
            views.watch(number, member.stdout)
            if number == 0:
                time.sleep(0.3)
            look()
        started = time.monotonic()
        while busy and time.monotonic() < began + options.busy:
            time.sleep(0.1)
            look()
        for loop in busy:
            loop.kill()
        # With busy loops, the time to settle begins when they end.
        due = time.monotonic() if busy else started
        within = 10 if busy else within
        while time.monotonic() < due + 120 and views.complete < count:
            time.sleep(0.1)
            look()
        complete = max(views.changed, due)
        while time.monotonic() < complete + 20:
            time.sleep(0.1)
            look()
        ended = [member.poll() for member in members if member.poll() is not None]
        # Read before the members are killed: the others notice that within milliseconds.
        views_complete, took = views.complete, views.changed - due
    finally:
        for process in members + busy:
            process.kill()
    most = max(rate(at, at + 5.5) for at, *_ in packets if complete <= at <= complete + 14)
    idle = rate(complete + 10, complete + 20)
    dropped = packets[-1][2] - packets[0][2]
    is_right = not ended and views_complete == count and took <= within and most <= PACKETS_AFTER and idle <= PACKETS_IDLE
    print(
        f"{'ok  ' if is_right else 'FAIL'} {count} members started in {started - began:.1f} s;"
        f" {views_complete} views complete {max(took, 0):.1f} s after {'the load' if busy else 'that'};"
        f" then at most {most:.1f} packets/s each, {idle:.1f} idle; {dropped} dropped; {views.lines} events",
        flush=True,
    )
    if ended:
        errors.seek(0)
        print(f"{len(ended)} members ended by themselves: {errors.read()[-2000:].decode()}")
    return 0 if is_right else 1


if __name__ == "__main__":
    if os.geteuid() != 0:
        sys.exit("only root can make a network namespace")
    if "STORM_IN_NAMESPACE" not in os.environ:
        os.environ["STORM_IN_NAMESPACE"] = "1"
        inside = 'ip link set lo up && exec "$@"'
        os.execvp("unshare", ["unshare", "--net", "sh", "-c", inside, "sh", sys.executable, *sys.argv])
    sys.exit(main())
