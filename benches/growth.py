#!/usr/bin/env python3
"""Measures what one change costs an agent with waiting clients, at a usual size and at ten times that.

    benches/growth.py services TIDINGS ...    200 and 2,000 services; the change is in one that the client does not read
    benches/growth.py watchers TIDINGS ...    100 and 1,000 clients, none of which reads the changed service
    benches/growth.py instances TIDINGS ...   1,000 and 10,000 instances in the service that changes and is read

Each program runs one agent for the clients. These agents are in one cluster, and get the same changes. The figures are
their CPU time, less that of an idle while, as medians of several runs. The first program also runs the owners.

Needs Linux, ip (iproute2), and the right to make a network namespace, in which everything runs.
"""

import argparse
import contextlib
import functools
import http.client
import itertools
import resource
import statistics
import sys
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "tests/system"))

import readers
from agents import (
    DNS_PORT,
    HTTP_PORT,
    REQUEST_WAIT_S,
    Agent,
    Figures,
    host,
    known_instances,
    print_table,
    running,
    start_owners,
    tidings,
    wait_until,
)
from harness.endpoint import NACOS_PORT, ZOOKEEPER_PORT
from harness.hosts import only_loopback
from readers import BlockingQuery, Template, processor_s

CHANGES_PER_RUN = 8
# A template of 0.1.3 needs a second for each.
CHANGES_PER_RUN_WITH_TEMPLATES = 3
# Longer than an agent delays an answer, and than a template waits for further changes.
CHANGE_EVERY_S, TEMPLATE_SETTLES_S = 0.05, 0.15
ANSWERS_PER_RUN = 20
BUSY_SHARE, CALM_STEP_S, CALM_STEPS_MAX = 0.2, 0.01, 6_000
SRV = 33
# A new status leaves the lists of services as they are. A new address also changes a key of etcd and a node.
STATUSES = "status=warning", "status=passing"
ADDRESSES = "addr=10.9.9.9:1", "addr=10.9.9.9:2"

# Gets the program, the host of its agent, and a service.
Attach = Callable[[contextlib.ExitStack, str, str, str], object]


@dataclass(frozen=True)
class Client:
    attach: Attach
    options: str = ""
    # Is called with the host of the agent after each change.
    ask: Callable[[str], object] = len
    # A request whose answer is the same as that of the waiting client.
    path: str | None = None


def blocking(path: str) -> Client:
    return Client(lambda stack, _, at, service: BlockingQuery(stack, at, path.format(service)), path=path)


def stream(attach: Callable[[contextlib.ExitStack, str, str], None], options: str = "") -> Client:
    return Client(lambda stack, _, at, service: attach(stack, at, service), options)


def dns(kind: int) -> Client:
    def ask(at: str) -> None:
        if not readers.dns_answers(at, DNS_PORT, "service-0", kind):
            sys.exit("DNS has no answer")

    return Client(lambda *_: None, ask=ask)


OF_ONE_SERVICE = {
    "/v1/health": blocking("/v1/health/service/{}?passing"),
    "/v2": blocking("/v2/services/{}"),
    "/v2/events": stream(readers.event_stream),
    "etcd": stream(readers.etcd_watch, "--etcd --map-prefix format=address"),
    "xDS": stream(readers.xds_stream, "--xds"),
    "Nacos": stream(readers.nacos_subscription, f"--nacos {{}}:{NACOS_PORT}"),
    "ZooKeeper": stream(readers.zookeeper_watch, f"--zookeeper {{}}:{ZOOKEEPER_PORT}"),
    "xDS, all clusters": stream(functools.partial(readers.xds_stream, has_all_clusters=True), "--xds"),
    "template": Client(Template),
}
OF_LISTS = {
    "/v1/catalog/services": blocking("/v1/catalog/services"),
    "/v1/catalog/nodes": blocking("/v1/catalog/nodes"),
}
OF_LARGE_SERVICES = {
    "/v1/health": OF_ONE_SERVICE["/v1/health"],
    "/v1/catalog": blocking("/v1/catalog/service/{}"),
    "/v2": OF_ONE_SERVICE["/v2"],
    "DNS, A": dns(1),
    "DNS, SRV": dns(SRV),
}


@dataclass(frozen=True)
class Cluster:
    owners: list[Agent]
    instances: int
    # Gives the next change.
    changes: Iterator[tuple[int, str]]


class Reader:
    """An agent with its clients."""

    def __init__(self, stack: contextlib.ExitStack, program: str, number: int, client: Client) -> None:
        self.program, self.number, self.at = program, number, host(number)
        command = tidings(program, number, "--join", f"{host(0)}:7900", *client.options.format(self.at).split())
        self.process = stack.enter_context(running(command))
        # It leaves, so that no later reader waits for a dead member.
        stack.callback(self.process.wait, REQUEST_WAIT_S)
        stack.callback(self.process.terminate)
        self.templates: list[Template] = []

    def processor_s(self) -> float:
        return processor_s(self.process.pid) + sum(template.processor_s() for template in self.templates)


def wait_until_calm(agents: list[Reader]) -> None:
    for _ in range(CALM_STEPS_MAX):
        before = sum(agent.processor_s() for agent in agents)
        time.sleep(CALM_STEP_S)
        is_rendering = any(template.is_rendering() for agent in agents for template in agent.templates)
        if sum(agent.processor_s() for agent in agents) - before < BUSY_SHARE * CALM_STEP_S and not is_rendering:
            return


def spent_ms(agents: list[Reader], work: Callable[[], object]) -> list[float]:
    before = [agent.processor_s() for agent in agents]
    work()
    return [(agent.processor_s() - earlier) * 1e3 for agent, earlier in zip(agents, before)]


def change_ms(cluster: Cluster, agents: list[Reader], client: Client) -> list[float]:
    has_templates = bool(agents[0].templates)
    count = CHANGES_PER_RUN_WITH_TEMPLATES if has_templates else CHANGES_PER_RUN

    def change() -> None:
        for number, fields in itertools.islice(cluster.changes, count):
            cluster.owners[number % len(cluster.owners)].tell(f"update i{number} {fields}\n")
            time.sleep(TEMPLATE_SETTLES_S if has_templates else CHANGE_EVERY_S)
            for agent in agents:
                client.ask(agent.at)
            wait_until_calm(agents)

    began = time.monotonic()
    busy = spent_ms(agents, change)
    busy_s = time.monotonic() - began
    idle_s = min(busy_s, 0.3)
    idle = spent_ms(agents, lambda: time.sleep(idle_s))
    return [(all_ms - idle_ms * busy_s / idle_s) / count for all_ms, idle_ms in zip(busy, idle)]


def answer_ms(agent: Reader, path: str) -> float:
    """An answer while nothing changes."""
    with contextlib.closing(http.client.HTTPConnection(agent.at, HTTP_PORT, timeout=REQUEST_WAIT_S)) as connection:

        def ask() -> None:
            for _ in range(ANSWERS_PER_RUN):
                connection.request("GET", path)
                connection.getresponse().read()

        return spent_ms([agent], ask)[0] / ANSWERS_PER_RUN


def measure(cluster: Cluster, client: Client, clients: int, arguments: argparse.Namespace) -> list[str]:
    """Returns a cell for each program."""
    with contextlib.ExitStack() as stack:
        numbered = enumerate(arguments.programs, len(cluster.owners))
        agents = [Reader(stack, program, number, client) for number, program in numbered]
        wait_until("the readers know all", lambda: all(known_instances(one.number) == cluster.instances for one in agents))
        for agent, number in itertools.product(agents, range(clients)):
            attached = client.attach(stack, agent.program, agent.at, f"service-{number}")
            agent.templates += [attached] if isinstance(attached, Template) else []
        # The first run fills the caches.
        _, *runs = (change_ms(cluster, agents, client) for _ in range(arguments.runs + 1))
        cells = [f"{statistics.median(times):.2f} ms" for times in zip(*runs)]
        if arguments.what != "instances" or not client.path:
            return cells
        path = client.path.format("service-0")
        answers = [statistics.median(answer_ms(agent, path) for _ in range(arguments.runs)) for agent in agents]
        return [f"{cell}; an answer {ms:.2f} ms" for cell, ms in zip(cells, answers)]


def start_cluster(
    stack: contextlib.ExitStack, program: str, shape: tuple[int, int], changed: int, changes: tuple[str, str] = STATUSES
) -> Cluster:
    """`shape` has the instances in all, and in a service. The instance `changed` gets the changes in turn."""
    total, per_service = shape
    owners = start_owners(stack, program, total, per_service)
    return Cluster(owners, total, zip(itertools.repeat(changed), itertools.cycle(changes)))


def rows(arguments: argparse.Namespace) -> Iterator[tuple[str, list[str]]]:
    def of_each(clients: dict[str, Client]) -> dict[str, Client]:
        return {name: client for name, client in clients.items() if not arguments.only or name in arguments.only}

    program = arguments.programs[0]
    if arguments.what == "watchers":
        with contextlib.ExitStack() as stack:
            cluster = start_cluster(stack, program, (2_000, 1), 1_999, ADDRESSES)
            for name, client in of_each(OF_ONE_SERVICE).items():
                # Each template is a process.
                for count in (1, 10) if name == "template" else (100, 1_000):
                    row = f"{name}, {count:,} client{'' if count == 1 else 's'}"
                    yield row, measure(cluster, client, count, arguments)
        return
    is_of_services = arguments.what == "services"
    for size in (200, 2_000) if is_of_services else (1_000, 10_000):
        with contextlib.ExitStack() as stack:
            cluster = start_cluster(stack, program, (size * 10, 10) if is_of_services else (size, size), 500)
            for name, client in of_each(OF_ONE_SERVICE | OF_LISTS if is_of_services else OF_LARGE_SERVICES).items():
                yield f"{name}, {size:,} {arguments.what}", measure(cluster, client, 1, arguments)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("what", choices=["services", "watchers", "instances"])
    parser.add_argument("programs", nargs="+")
    parser.add_argument("--only", action="append", help="the name of a client; repeatable")
    parser.add_argument("--runs", type=int, default=5)
    arguments = parser.parse_args()
    only_loopback()
    _, most_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    columns: list[tuple[str, Figures]] = [(program, {}) for program in arguments.programs]
    for row, cells in rows(arguments):
        print(row, cells, file=sys.stderr, flush=True)
        for (_, figures), cell in zip(columns, cells):
            figures[row] = cell
    by_client = sorted(columns[0][1], key=lambda row: row.rpartition(", ")[0])
    print_table([(program, {row: figures[row] for row in by_client}) for program, figures in columns])


if __name__ == "__main__":
    main()
