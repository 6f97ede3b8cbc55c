#!/usr/bin/env python3
"""Measures what a large catalogue costs, for several builds of tidings in one run.

    benches/catalogue.py size 100000 TIDINGS ...           registration, join, memory, and the cost of a change
    benches/catalogue.py size 1000000 --per-owner 19000 TIDINGS
    benches/catalogue.py queries TIDINGS ... --consul CONSUL   health queries and DNS answers a second

Needs Linux, ip (iproute2), and the right to make a network namespace, in which everything runs. `queries` also needs
wrk and dnsperf. docs/reference/performance.md has the results.
"""

import argparse
import contextlib
import http.client
import json
import random
import re
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

sys.path.append(str(Path(__file__).resolve().parents[1] / "tests/system"))

from harness.hosts import only_loopback
from harness.waiting import until

# An agent of 0.1.1 takes at most 4,096 instances.
PER_OWNER = 4_000
OWNERS_MIN = 20
PER_SERVICE = 50
SERVICES_READ = 10
CHANGES_PER_SECOND = 100
QUIET_BYTES_PER_SECOND = 50_000

QUERIED_SIZES = (100, 1_000)
CONNECTIONS = 32
HTTP_PORT = 8500
DNS_PORT = 8600

PATIENCE_S = 1_800
REQUEST_WAIT_S = 120
# Output that was read is freed on the disk: with a million instances, the agents print 20 GB.
READ_OUTPUT_BYTES_MAX = 32 << 20
WRONG_REPORT = re.compile(rb'"event":"member_(?:unreachable|down)"')
Figures = dict[str, str]


def host(agent: int) -> str:
    return f"127.0.{1 + agent // 250}.{1 + agent % 250}"


def instance_host(number: int) -> str:
    return f"127.{1 + number // 62_500}.{number // 250 % 250}.{1 + number % 250}"


def ask(agent: int, path: str, body: object = None) -> Any:
    with contextlib.closing(http.client.HTTPConnection(host(agent), HTTP_PORT, timeout=REQUEST_WAIT_S)) as connection:
        connection.request("GET" if body is None else "PUT", path, None if body is None else json.dumps(body))
        response = connection.getresponse()
        if response.status != 200:
            raise OSError(f"{path}: status {response.status}")
        return json.loads(response.read() or "null")


def wait_until(what: str, is_so: Callable[[], object], every_s: float = 0.1) -> None:
    until(what, is_so, PATIENCE_S, every_s, despite=(OSError,))


@contextlib.contextmanager
def running(command: list[str], **options: Any) -> Iterator[subprocess.Popen[bytes]]:
    process = subprocess.Popen(command, **{"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL, **options})
    try:
        yield process
    finally:
        process.kill()
        process.wait()


def tidings(program: str, agent: int, *more: str) -> list[str]:
    at = host(agent)
    options = f"--name n{agent} --cluster catalogue --bind {at}:7900 --http {at}:{HTTP_PORT} --dns {at}:{DNS_PORT}"
    return [program, "node", *options.split(), "--output", "jsonl", *more]


class Agent:
    """An agent whose output goes to a file. Reading that file costs the agent nothing, unlike a request."""

    def __init__(self, stack: contextlib.ExitStack, program: str, number: int, joins: bool = True) -> None:
        self.number = number
        self.instances = 0
        self.wrong_reports = 0
        self.rest = b""
        self.read_bytes = 0
        self.freed_bytes = 0
        self.output = Path(stack.enter_context(tempfile.TemporaryDirectory())) / "output"
        join = ["--join", f"{host(0)}:7900"] if joins else []
        command = tidings(program, number, "--control", "stdin", *join)
        with self.output.open("wb") as output:
            self.process = stack.enter_context(running(command, stdin=subprocess.PIPE, stdout=output))

    def tell(self, commands: str) -> None:
        assert self.process.stdin is not None
        self.process.stdin.write(commands.encode())
        self.process.stdin.flush()

    def read_output(self) -> None:
        if self.process.poll() is not None:
            sys.exit(f"agent {self.number} has ended with code {self.process.returncode}")
        with self.output.open("rb") as output:
            output.seek(self.read_bytes)
            while read := output.read(1 << 20):
                self.read_bytes += len(read)
                lines, _, self.rest = (self.rest + read).rpartition(b"\n")
                self.instances += lines.count(b'"event":"service_up"') - lines.count(b'"event":"service_down"')
                self.wrong_reports += len(WRONG_REPORT.findall(lines))
        if self.read_bytes - self.freed_bytes > READ_OUTPUT_BYTES_MAX:
            output_of(f"fallocate --punch-hole --length {self.read_bytes} {self.output}")
            self.freed_bytes = self.read_bytes

    def has_printed(self, instances: int) -> bool:
        self.read_output()
        return self.instances >= instances

    def is_ready(self) -> bool:
        return bool(ask(self.number, "/v2/agent")["status"] == "ready")

    def processor_s(self) -> float:
        threads = Path(f"/proc/{self.process.pid}/task").glob("*/schedstat")
        return sum(int(thread.read_text().split()[0]) for thread in threads) / 1e9

    def memory_bytes(self, kind: str) -> int:
        return int(found(rf"{kind}:\s+(\d+)", Path(f"/proc/{self.process.pid}/status").read_text())) * 1024

    def heap_bytes(self) -> int:
        return self.memory_bytes("RssAnon")


def found(pattern: str, text: str) -> float:
    match = re.search(pattern, text)
    if match is None:
        sys.exit(f"{pattern} is not in:\n{text}")
    return float(match[1])


def sent_bytes() -> int:
    return int(found(r"lo:\s*(\d+)", Path("/proc/net/dev").read_text()))


def wait_for_quiet() -> None:
    """Waits at most two minutes until gossip has ended."""
    for _ in range(120):
        before = sent_bytes()
        time.sleep(1)
        if sent_bytes() - before < QUIET_BYTES_PER_SECOND:
            return


def registration(number: int) -> str:
    service = number // PER_SERVICE
    return (
        f"register name=service-{service},id=i{number},addr={instance_host(number)}:8080,version=1.4.2,"
        f"tag=http,tag=prod,meta.team=team-{service % 40},meta.pod=pod-{number:08x}\n"
    )


def register_at_once(owners: list[Agent], total: int) -> Figures:
    commands = ["".join(map(registration, range(first, total, len(owners)))) for first in range(len(owners))]
    began = time.monotonic()
    with ThreadPoolExecutor(len(owners)) as pool:
        pool.map(Agent.tell, owners, commands)
        try:
            wait_until("all views are complete", lambda: sum(one.has_printed(total) for one in owners) == len(owners))
        except BaseException:
            # The pool waits for its threads, and these for the owners.
            for owner in owners:
                owner.process.kill()
            raise
    return {"until all views are complete": f"{time.monotonic() - began:.1f} s"}


def join(reader: Agent, total: int) -> Figures:
    began, before = time.monotonic(), sent_bytes()
    wait_until("the reader is ready", reader.is_ready, 0.02)
    ready_s = time.monotonic() - began
    wait_until("the reader knows everything", lambda: reader.has_printed(total))
    return {
        "a join, until the agent is ready": f"{ready_s:.1f} s",
        "a join, until it has printed every instance": f"{time.monotonic() - began:.1f} s",
        "processor time of the join": f"{reader.processor_s():.2f} s",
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
        "processor time of the reader for a change": f"{(reader.processor_s() - spent) / changes * 1e6:.0f} µs",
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


def medians(runs: list[Figures]) -> Figures:
    def value(figure: str) -> float:
        return float(figure.split()[0].replace(",", ""))

    return {row: sorted((run[row] for run in runs), key=value)[len(runs) // 2] for row in runs[0]}


def consul(program: str, folder: str) -> list[str]:
    """One server. The agent's cache answers health queries with `cached`, and DNS."""
    options = f"-server -bootstrap -node=n0 -bind={host(0)} -client={host(0)} -data-dir={folder}"
    settings = ["-hcl=disable_update_check=true", "-hcl=dns_config { use_cache = true }"]
    return [program, "agent", *options.split(), *settings]


def output_of(command: str) -> str:
    return subprocess.run(command.split(), capture_output=True, text=True, check=True).stdout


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


def print_table(columns: list[tuple[str, Figures]]) -> None:
    print(f"| | {' | '.join(name for name, _ in columns)} |")
    print("|---" * (len(columns) + 1) + "|")
    for row in columns[0][1]:
        print(f"| {row} | {' | '.join(figures[row] for _, figures in columns)} |")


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
    return parser.parse_args()


def main() -> None:
    arguments = parse_arguments()
    only_loopback()
    if arguments.what == "size":
        print_table(measure_sizes(arguments))
        return
    columns = [(program, measure_queries(tidings(program, 0), arguments.seconds)) for program in arguments.programs]
    if arguments.consul:
        with tempfile.TemporaryDirectory(dir="/dev/shm") as folder:
            columns.append(("Consul, cached", measure_queries(consul(arguments.consul, folder), arguments.seconds)))
    print_table(columns)


if __name__ == "__main__":
    main()
