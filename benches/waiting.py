#!/usr/bin/env python3
"""Measures blocking queries: how soon they hear of a change, and what many of them cost.

    benches/waiting.py delay TIDINGS CONSUL   16 agents of each: from a registration, and from a kill, to the answer
    benches/waiting.py load TIDINGS [OTHER]   one or two builds: 5,000 waiting clients, 200 changes a second

Needs Linux, ip (iproute2), and the right to make a network namespace, in which everything runs. Each takes four
minutes. docs/reference/performance.md has the results.
"""

import argparse
import contextlib
import functools
import json
import multiprocessing
import re
import resource
import select
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "tests/system"))

from harness import agents as harness
from harness.agents import NO_ANSWER, Process, node_command
from harness.hosts import only_loopback
from harness.waiting import until

AGENTS = 16
CONSUL_SERVERS = 3
READER = 3
REGISTRATIONS = 20
KILLS = 5

CLIENTS = 5_000
CHANGES_PER_SECOND = 200
LOAD_S = 10
LOAD_RUNS = 3
SERVICE_COUNTS = (1_000, 100, 10)

PATIENCE_S = 60
Command = Callable[[int, str], list[str]]


def host(agent: int) -> str:
    return f"127.0.1.{agent + 1}"


def tidings(program: str, agent: int, folder: str) -> list[str]:
    at = host(agent)
    options = f"--cluster waiting --bind {at}:7900 --http {at}:8500 --join {host(0)}:7900"
    return node_command(program, f"n{agent}", *options.split(), "--data-dir", f"{folder}/{agent}")


def consul(program: str, agent: int, folder: str) -> list[str]:
    at = host(agent)
    options = f"-node=n{agent} -bind={at} -client={at} -retry-join={host(0)} -retry-interval=1s"
    role = ["-server", f"-bootstrap-expect={CONSUL_SERVERS}"] if agent < CONSUL_SERVERS else []
    return [program, "agent", *options.split(), f"-data-dir={folder}/{agent}", "-hcl=disable_update_check=true", *role]


def ask(agent: int, method: str, path: str, body: object = None) -> tuple[int, str]:
    """Returns the index of the answer, and its body."""
    answer = harness.ask(8500, path, method, body, seconds=PATIENCE_S, host=host(agent))
    if answer.status != 200:
        raise OSError(f"{path}: status {answer.status}")
    return int(answer.headers.get("x-consul-index", 0)), answer.text


def register(agent: int, service: str, number: int = 0, port: int = 80) -> None:
    body = {"ID": f"{service}-{number}", "Name": service, "Address": host(agent), "Port": port}
    ask(agent, "PUT", "/v1/agent/service/register", body)


@contextlib.contextmanager
def cluster(command: Command, size: int) -> Iterator[list[Process]]:
    """Runs agents that each have an instance of `web`. Their data is in memory, so that none waits for a disk."""
    with tempfile.TemporaryDirectory(dir="/dev/shm") as folder, contextlib.ExitStack() as stack:
        agents = [
            stack.enter_context(Process(command(agent, folder), Path(folder, f"{agent}.log"), stdout=Path("/dev/null")))
            for agent in range(size)
        ]
        for agent in range(size):
            retry(functools.partial(register, agent, "web", agent))
        retry(lambda: wait_for_passing(min(READER, size - 1), "web", size))
        yield agents


def retry(action: Callable[[], object]) -> None:
    def succeeds() -> bool:
        action()
        return True

    until("an agent answers", succeeds, PATIENCE_S, 0.2, despite=NO_ANSWER)


def wait_for_passing(agent: int, service: str, count: int) -> float:
    """Returns the time at which a blocking query has brought this many passing instances."""
    index = 0
    deadline = time.monotonic() + PATIENCE_S
    while time.monotonic() < deadline:
        index, body = ask(agent, "GET", f"/v1/health/service/{service}?passing&wait=5s&index={index}")
        if len(json.loads(body)) == count:
            return time.monotonic()
    sys.exit(f"{service} does not get {count} passing instances")


def delay_ms(service: str, count: int, action: Callable[[], object]) -> float:
    with ThreadPoolExecutor(1) as pool:
        answered = pool.submit(wait_for_passing, READER, service, count)
        time.sleep(0.3)
        began = time.monotonic()
        action()
        return (answered.result() - began) * 1e3


def delays(command: Command) -> list[list[float]]:
    with cluster(command, AGENTS) as agents:
        time.sleep(10)
        writers = range(READER + 1, AGENTS)
        registrations = [
            delay_ms("api", number + 1, functools.partial(register, writers[number % len(writers)], "api", number))
            for number in range(REGISTRATIONS)
        ]
        kills = []
        for alive in range(AGENTS - 1, AGENTS - 1 - KILLS, -1):
            time.sleep(8)
            kills.append(delay_ms("web", alive, agents[alive].kill))
        return [registrations, kills]


def compare_delays(ours: str, theirs: str) -> None:
    print("| median [worst] | registration | kill |\n|---|---|---|")
    for name, command in ("tidings", functools.partial(tidings, ours)), ("Consul", functools.partial(consul, theirs)):
        cells = (f"{statistics.median(times):,.1f} ms [{max(times):,.1f} ms]" for times in delays(command))
        print(f"| {name} | {' | '.join(cells)} |", flush=True)


class WaitingClient:
    """Asks for one service at agent 0, again and again."""

    def __init__(self, service: str) -> None:
        self.service = service
        self.socket = socket.create_connection((host(0), 8500))
        self.received = b""
        self.send(b"0")

    def send(self, index: bytes) -> None:
        path = f"/v1/health/service/{self.service}?passing&index=".encode() + index
        self.socket.sendall(b"GET " + path + b" HTTP/1.1\r\nhost: localhost\r\n\r\n")

    def receive(self) -> bool:
        """Returns whether an answer is complete."""
        self.received += self.socket.recv(65_536)
        head, _, body = self.received.partition(b"\r\n\r\n")
        length = re.search(rb"content-length: (\d+)", head)
        if not length or not body or len(body) < int(length[1]):
            return False
        index = re.search(rb"x-consul-index: (\d+)", head)
        if not index:
            sys.exit(f"a query failed: {self.received!r}")
        self.received = b""
        self.send(index[1])
        return True


def serve_clients(clients: dict[int, WaitingClient], poller: select.epoll, seconds: float) -> int:
    answers = 0
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        answers += sum(clients[descriptor].receive() for descriptor, _ in poller.poll(0.1))
    return answers


def change_in_turn(services: list[str]) -> None:
    began = time.monotonic()
    for number in range(LOAD_S * CHANGES_PER_SECOND):
        time.sleep(max(0, began + number / CHANGES_PER_SECOND - time.monotonic()))
        register(1, services[number % len(services)], port=1_000 + number)


def processor_s(process: subprocess.Popen[bytes]) -> float:
    threads = Path(f"/proc/{process.pid}/task").iterdir()
    return sum(int((thread / "schedstat").read_text().split()[0]) for thread in threads) / 1e9


def load(program: str, service_count: int) -> tuple[float, float]:
    """Returns the CPU time of the agent that the clients ask, and its answers, both for each second."""
    services = [f"s{number}" for number in range(service_count)]
    with cluster(functools.partial(tidings, program), 2) as agents, select.epoll() as poller:
        for service in services:
            register(1, service)
        wait_for_passing(0, services[-1], 1)
        idle_kib = agents[0].resident_kib()
        waiting = [WaitingClient(services[number % service_count]) for number in range(CLIENTS)]
        clients = {client.socket.fileno(): client for client in waiting}
        for descriptor in clients:
            poller.register(descriptor, select.EPOLLIN)
        serve_clients(clients, poller, 1)
        client_kib = (agents[0].resident_kib() - idle_kib) / CLIENTS
        print(f"{program}, {service_count} services: {client_kib:.0f} KiB for each waiting client", file=sys.stderr)
        # In a process of its own, so that busy clients do not slow the changes down.
        writer = multiprocessing.Process(target=change_in_turn, args=(services,))
        before = processor_s(agents[0])
        writer.start()
        answers = serve_clients(clients, poller, LOAD_S)
        used = processor_s(agents[0]) - before
        writer.join()
        for client in waiting:
            client.socket.close()
        if writer.exitcode != 0:
            sys.exit("a change failed")
        return used / LOAD_S, answers / LOAD_S


def compare_load(programs: list[str]) -> None:
    resource.setrlimit(resource.RLIMIT_NOFILE, (2 * CLIENTS, resource.getrlimit(resource.RLIMIT_NOFILE)[1]))
    print("| services |" + "".join(f" share of a core, {program} | answers a second |" for program in programs))
    print("|---" * (1 + 2 * len(programs)) + "|")
    for count in SERVICE_COUNTS:
        rounds = [[load(program, count) for program in programs] for _ in range(LOAD_RUNS)]
        medians = (map(statistics.median, zip(*runs)) for runs in zip(*rounds))
        cells = "".join(f" {share * 100:.0f} % | {answers:,.0f} |" for share, answers in medians)
        print(f"| {count:,} |{cells}", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("what", choices=["delay", "load"])
    parser.add_argument("tidings")
    parser.add_argument("other", nargs="?")
    arguments = parser.parse_args()
    if arguments.what == "delay" and not arguments.other:
        parser.error("delay needs Consul as the other program")
    only_loopback()
    if arguments.what == "delay":
        compare_delays(arguments.tidings, arguments.other)
    else:
        compare_load([program for program in (arguments.tidings, arguments.other) if program])


if __name__ == "__main__":
    main()
