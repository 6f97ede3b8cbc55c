#!/usr/bin/env python3
"""Measures what a large catalogue costs, for several builds of tidings in one run.

    benches/catalogue.py size 100000 TIDINGS ...           registration, join, memory, and the cost of a change
    benches/catalogue.py size 1000000 --per-owner 19000 TIDINGS
    benches/catalogue.py queries TIDINGS ... --consul CONSUL   health queries and DNS answers a second
    benches/catalogue.py rolling TIDINGS ... --consul CONSUL   a rolling change, with clients that wait
    benches/catalogue.py saved 100000 TIDINGS ...          what a data directory adds

The agents run as in production: with a key and a data directory, and quiet unless their output is measured.

Needs Linux, ip (iproute2), and the right to make a network namespace, in which everything runs. `queries` also needs
wrk and dnsperf. docs/reference/performance.md has the results.
"""

import argparse
import contextlib
import random
import sys
import tempfile
import time
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "tests/system"))

from agents import (
    CHANGES_PER_SECOND,
    DNS_PORT,
    HTTP_PORT,
    PER_SERVICE,
    SERVICES_READ,
    Agent,
    Figures,
    ask,
    consul,
    found,
    host,
    instance_host,
    medians,
    output_of,
    print_table,
    register_at_once,
    running,
    sent_bytes,
    tidings,
    wait_for_quiet,
    wait_until,
)
from harness.hosts import only_loopback
from readers import BlockingQuery
from rolling_change import compare_rolling
from saved_view import compare_saved

# An agent of 0.1.1 takes at most 4,096 instances.
PER_OWNER = 4_000
OWNERS_MIN = 20

QUERIED_SIZES = (100, 1_000)
CONNECTIONS = 32


def join(reader: Agent, total: int) -> Figures:
    began, before = time.monotonic(), sent_bytes()
    wait_until("the reader is ready", reader.is_ready, 0.02)
    ready_s = time.monotonic() - began
    wait_until("the reader knows everything", lambda: reader.has_printed(total))
    return {
        "a join, until the agent is ready": f"{ready_s:.1f} s",
        "a join, until it has printed every instance": f"{time.monotonic() - began:.1f} s",
        "CPU time of the join": f"{reader.processor_s():.2f} s",
        "bytes of the join for each instance": f"{(sent_bytes() - before) // total:,}",
    }


def read_services(reader: Agent, count: int) -> None:
    for service in range(count):
        ask(reader.number, f"/v2/services/service-{service}")


def change(owners: list[Agent], reader: Agent, total: int, changes: int) -> Figures:
    """The time that the reader needs while nothing changes is counted too."""
    spent, before = reader.processor_s(), sent_bytes()
    for turn in range(changes):
        number = random.Random(turn).randrange(total)
        owners[number % len(owners)].tell(f"update i{number} weight={turn + 2}\n")
        time.sleep(1 / CHANGES_PER_SECOND)
    time.sleep(2)
    return {
        "CPU time of the reader for a change": f"{(reader.processor_s() - spent) / changes * 1e6:.0f} µs",
        "bytes for a change and a member": f"{(sent_bytes() - before) // changes // (len(owners) + 1):,}",
    }


def measure_size(program: str, arguments: argparse.Namespace) -> Figures:
    total = arguments.instances
    count = max(arguments.owners, -(-total // arguments.per_owner))
    services = -(-total // PER_SERVICE)
    with contextlib.ExitStack() as stack:
        empty = Agent(stack, program, count + 1, joins=False)
        owners = [Agent(stack, program, number, joins=number > 0) for number in range(count)]
        wait_until("all have joined", lambda: all(len(ask(n, "/v2/members")["members"]) == count for n in range(count)))
        figures = register_at_once(owners, total)
        wait_for_quiet()
        reader = Agent(stack, program, count)
        figures |= join(reader, total)

        def memory() -> str:
            return f"{(reader.heap_bytes() - empty.heap_bytes()) // total:,}"

        wait_for_quiet()
        figures["resident memory of an agent without instances"] = f"{empty.memory_bytes('VmRSS') / 1e6:.0f} MB"
        read_services(reader, min(SERVICES_READ, services))
        figures[f"bytes of memory for each instance, {SERVICES_READ} services read"] = memory()
        if sum(service["instances"] for service in ask(reader.number, "/v2/services")["services"]) != total:
            sys.exit("the list of services is not complete")
        ask(reader.number, "/v1/catalog/services")
        figures["the same after listing the services"] = memory()
        with contextlib.ExitStack() as clients:
            for service in range(min(SERVICES_READ, services)):
                BlockingQuery(clients, host(reader.number), f"/v1/health/service/service-{service}?passing")
            figures |= change(owners, reader, total, arguments.changes)
        read_services(reader, services)
        figures["bytes of memory for each instance, all services read"] = memory()
        for agent in [*owners, reader]:
            agent.read_output()
        figures["wrong reports of members"] = f"{sum(agent.wrong_reports for agent in [*owners, reader]):,}"
        return figures


def measure_sizes(arguments: argparse.Namespace) -> list[tuple[str, Figures]]:
    runs: dict[str, list[Figures]] = {program: [] for program in arguments.programs}
    for program in arguments.programs * arguments.runs:
        runs[program].append(measure_size(program, arguments))
        print(program, runs[program][-1], file=sys.stderr, flush=True)
    return [(program, medians(figures)) for program, figures in runs.items()]


def health_queries(path: str, seconds: int) -> str:
    report = output_of(f"wrk -t1 -c{CONNECTIONS} -d{seconds}s --timeout 30s http://{host(0)}:{HTTP_PORT}{path}")
    if "Non-2xx" in report:
        sys.exit(report)
    rate = found(r"Requests/sec:\s+(\S+)", report)
    return f"{rate:,.0f}"


def dns_answers(question: str, seconds: int) -> str:
    with tempfile.NamedTemporaryFile("w") as questions:
        questions.write(question * 1_000)
        questions.flush()
        report = output_of(f"dnsperf -s {host(0)} -p {DNS_PORT} -q {CONNECTIONS} -l {seconds} -d {questions.name}")
    rate = found(r"NOERROR (\d+)", report) / found(r"Run time \(s\):\s+(\S+)", report)
    return f"{rate:,.0f}"


def query_service(size: int, seconds: int) -> Figures:
    name = f"web-{size}"
    for number in range(size):
        body = {"ID": f"{name}-{number}", "Name": name, "Address": instance_host(number), "Port": 80}
        ask(0, "/v1/agent/service/register", body)
    path = f"/v1/health/service/{name}?passing&cached"
    wait_until("all instances pass", lambda: len(ask(0, path)) == size)
    figures = {f"health queries a second, {size:,} instances": health_queries(path, seconds)}
    for kind in "A", "SRV":
        question = f"{name}.service.consul {kind}\n"
        figures[f"DNS answers a second, {kind}, {size:,} instances"] = dns_answers(question, seconds)
    return figures


def measure_queries(command: list[str], seconds: int) -> Figures:
    with running(command):
        wait_until("the agent answers", lambda: ask(0, "/v1/status/leader"))
        return {row: figure for size in QUERIED_SIZES for row, figure in query_service(size, seconds).items()}


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    commands = parser.add_subparsers(dest="what", required=True)
    size = commands.add_parser("size")
    size.add_argument("instances", type=int)
    size.add_argument("programs", nargs="+")
    size.add_argument("--owners", type=int, default=OWNERS_MIN, help="the least number of owners")
    size.add_argument("--per-owner", type=int, default=PER_OWNER, help="the most instances of an owner")
    size.add_argument("--changes", type=int, default=1_000)
    size.add_argument("--runs", type=int, default=1, help="the programs take turns, and the table has the medians")
    queries = commands.add_parser("queries")
    queries.add_argument("programs", nargs="+")
    queries.add_argument("--consul")
    queries.add_argument("--seconds", type=int, default=5, help="for each figure")
    rolling = commands.add_parser("rolling")
    rolling.add_argument("programs", nargs="+")
    rolling.add_argument("--consul")
    rolling.add_argument("--changes", type=int, default=50, help="1000 changes every instance")
    rolling.add_argument("--runs", type=int, default=5)
    saved = commands.add_parser("saved")
    saved.add_argument("instances", type=int)
    saved.add_argument("programs", nargs="+", help="the first one also runs the owners")
    saved.add_argument("--runs", type=int, default=5)
    return parser.parse_args()


def main() -> None:
    arguments = parse_arguments()
    only_loopback()
    if measure := {"size": measure_sizes, "rolling": compare_rolling, "saved": compare_saved}.get(arguments.what):
        print_table(measure(arguments))
        return
    columns = [(program, measure_queries(tidings(program, 0), arguments.seconds)) for program in arguments.programs]
    if arguments.consul:
        with tempfile.TemporaryDirectory(dir="/dev/shm") as folder:
            columns.append(("Consul, cached", measure_queries(consul(arguments.consul, folder), arguments.seconds)))
    print_table(columns)


if __name__ == "__main__":
    main()
