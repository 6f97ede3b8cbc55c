#!/usr/bin/env python3
"""Times each command, each route and each operation of each protocol, in catalogues of several sizes.

    benches/questions.py rows TIDINGS     prints the rows that miss a target, and writes all to target/questions.md
    benches/questions.py crowd TIDINGS    50 clients fetch the whole catalogue at once, through each protocol

The instances are in services of 50, and then all in one. The measured agent has a tenth as many of its own, in the same
shape. A row has the CPU time of the agent and the command, the growth of their memory, and the size of the answer. A
command, route or operation without a row is an error. Needs Linux, ip (iproute2), GNU time, and the right to make a
network namespace, in which everything runs.
"""

import argparse
import contextlib
import http.client
import itertools
import os
import pty
import re
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
sys.path.append(str(ROOT / "tests/system"))

from agents import (
    HTTP_PORT,
    PER_SERVICE,
    REQUEST_WAIT_S,
    host,
    known_instances,
    memory_bytes,
    output_of,
    start_owners,
    wait_for_quiet,
    wait_until,
)
from all_apis import NACOS_PORT, open_agent
from harness.endpoint import Endpoint, Failed
from harness.hosts import only_loopback
from question_protocols import ALL_KEYS, PROTOCOLS, Rows, grpc, row, xds_rows, zookeeper_rows
from question_rows import COMMANDS, HTTP, NOT_TIMED, WAITING_COMMANDS, Line, lines
from readers import processor_s

MB = 1_000_000
GROWTH_MAX = 3
MS_PER_MB_MAX = 30
MEMORY_PER_ANSWER_MAX = 3
# Smaller differences are noise.
NOISE_MS = 1.0
NOISE_BYTES = 2 * MB
CROWD = 50
BATCH = 1_000
# These streams list what there is, and then this line.
END_OF_LISTING = {"/v2/services/service-0/changes": b"event: complete", "/peer/1/export": b"{}\n"}
TEMPLATE = "{% for i in instances('service-0') %}server {{ i.address }};\n{% endfor %}"


@dataclass(frozen=True)
class Cost:
    ms: float
    memory: float
    answer: float

    def __str__(self) -> str:
        return f"{self.ms:,.1f} ms, {self.memory / MB:,.0f} MB, {self.answer / 1_000:,.1f} kB"


@dataclass
class Measured:
    """The agent with all APIs, and the commands that ask it."""

    program: str
    at: Endpoint
    pid: int
    command_s: float = 0
    command_bytes: int = 0

    def cost_of(self, ask: Callable[[], int]) -> Cost:
        self.command_s = self.command_bytes = 0
        Path(f"/proc/{self.pid}/clear_refs").write_text("5")
        resident, began = memory_bytes(self.pid, "VmRSS"), processor_s(self.pid)
        answer = ask()
        seconds = processor_s(self.pid) - began + self.command_s
        return Cost(1_000 * seconds, memory_bytes(self.pid, "VmHWM") - resident + self.command_bytes, answer)

    def request(self, line: Line) -> int:
        path = line.path()
        port = NACOS_PORT if path.startswith("/nacos") else HTTP_PORT
        headers = {} if path.endswith("?xml") else {"Accept": "application/json", "Content-Type": "application/json"}
        with contextlib.closing(http.client.HTTPConnection(self.at.ip, port, timeout=REQUEST_WAIT_S)) as connection:
            connection.request(line.words[0], path, line.body or None, headers)
            response = connection.getresponse()
            if end := END_OF_LISTING.get(path):
                return sum(map(len, itertools.takewhile(lambda text: end not in text, response)))
            answer = b"" if response.getheader("content-type") == "text/event-stream" else response.read()
        if response.status != line.expected and (line.expected or response.status >= 400):
            raise Failed(f"{response.status} {answer[:150]!r}")
        return len(answer)

    def start(self, before: list[str], words: list[str], stdout: int, stdin: int) -> subprocess.Popen[bytes]:
        address = f"{self.at.ip}:{HTTP_PORT}"
        command = [*before, self.program, *(word.replace("AGENT", address) for word in words)]
        variables = os.environ | {"TIDINGS_HTTP_ADDR": address}
        return subprocess.Popen(command, stdin=stdin, stdout=stdout, stderr=subprocess.STDOUT, env=variables)

    def command(self, line: Line) -> int:
        # A child of this process would inherit its peak of memory.
        measuring = ["time", "--quiet", "--format=%M", "--output=peak"]
        with self.start(measuring, line.words, subprocess.PIPE, subprocess.DEVNULL) as process:
            assert process.stdout is not None
            printed = process.stdout.read()
            _, status, usage = os.wait4(process.pid, 0)
            process.returncode = os.waitstatus_to_exitcode(status)
        if process.returncode != (line.expected or 0):
            raise OSError(f"exit code {process.returncode}: {printed[-3_000:].decode()}")
        self.command_s, self.command_bytes = usage.ru_utime + usage.ru_stime, int(Path("peak").read_text()) * 1024
        return len(printed)

    def waiting_command(self, words: str) -> Rows:
        def change() -> int:
            began = processor_s(process.pid)
            self.at.set_weight("i0", 2, "n0")
            time.sleep(1)
            self.command_s = processor_s(process.pid) - began
            self.command_bytes = memory_bytes(process.pid, "VmHWM")
            return 0

        def read_screen() -> None:
            with contextlib.suppress(OSError), open(screen, "rb") as shown:
                shown.read()

        def is_settled() -> bool:
            before = processor_s(process.pid)
            time.sleep(0.4)
            return processor_s(process.pid) - before < 0.02

        screen, terminal = pty.openpty()
        threading.Thread(target=read_screen, daemon=True).start()
        with self.start([], words.split(), terminal, terminal) as process:
            os.close(terminal)
            wait_until("it has started", lambda: is_settled() and is_settled())
            yield f"tidings {words}", change
            process.kill()
        self.at.set_weight("i0", 1, "n0")

    def rows(self) -> Rows:
        for line in lines(HTTP):
            yield row(" ".join(line.words), self.request, line)
        for protocol in PROTOCOLS:
            yield from protocol(self.at)
        for line in lines(COMMANDS):
            yield row(" ".join(["tidings", *line.words]), self.command, line)
        for words in WAITING_COMMANDS:
            yield from self.waiting_command(words)


@contextlib.contextmanager
def cluster(program: str, total: int, per_service: int) -> Iterator[Measured]:
    with contextlib.ExitStack() as stack:
        number = len(start_owners(stack, program, total, per_service))
        pid = stack.enter_context(open_agent(program, number, "--join", f"{host(0)}:7900", "--export", "*"))
        at = Endpoint("measured", host(number), timeout_s=REQUEST_WAIT_S)
        own = [
            {"service": f"own-service-{n // per_service}", "id": f"own-{n}", "address": {"host": "h", "port": 1 + n}}
            for n in range(total // 10)
        ]
        for batch in itertools.batched(own, BATCH, strict=False):
            at.call("POST", "/v2/registrations", batch)
        wait_until("it knows everything", lambda: known_instances(number) == total + len(own), 0.5)
        wait_for_quiet()
        stack.enter_context(contextlib.chdir(stack.enter_context(tempfile.TemporaryDirectory())))
        Path("list.j2").write_text(TEMPLATE)
        yield Measured(program, at, pid)


def costs(agent: Measured, runs: int) -> dict[str, Cost]:
    """The median CPU time of each row, with its highest memory."""
    found: dict[str, list[Cost]] = {}
    failures = []
    for _ in range(runs):
        for name, ask in agent.rows():
            try:
                found.setdefault(name, []).append(agent.cost_of(ask))
            except (Failed, OSError) as error:
                failures.append(f"{name}: {error}")
        if failures:
            sys.exit("\n".join(failures))
    return {
        name: Cost(statistics.median(one.ms for one in own), max(one.memory for one in own), own[-1].answer)
        for name, own in found.items()
    }


def require_all_rows(program: str, timed: list[str]) -> None:
    """The tests keep the tables of access.rs complete."""
    tables = (ROOT / "tests/agent/other_registries/access.rs").read_text().partition("const TOKENS")[0]
    routes, _, operations = tables.partition("const ETCD")
    wanted = set(re.findall(r"^  (\w+)  ", output_of(f"{program} --help").partition("Commands to")[2], re.MULTILINE))
    wanted = {command for command in wanted if not command.isdigit()}
    for methods, paths in re.findall(r'"([A-Z ]+)",\s*"([^"]+)"', routes):
        wanted |= {f"{method}:{path}" for method in methods.split() for path in paths.split()}
    wanted |= set(" ".join(re.findall(r'"([^"]+)"', operations)).split())
    have = {line.route() for line in lines(HTTP)} | {name.split()[1] for name in timed}
    if missing := wanted - have - set(" ".join(NOT_TIMED.values()).split()):
        sys.exit(f"these have no row: {' '.join(sorted(missing))}")


def miss(smallest: Cost, largest: Cost) -> str:
    """How a row misses its target; empty if it does not. A list is an answer that grows with the catalogue."""
    if largest.ms <= GROWTH_MAX * max(smallest.ms, NOISE_MS):
        return ""
    if largest.answer <= GROWTH_MAX * smallest.answer:
        return f"{largest.ms / max(smallest.ms, NOISE_MS):,.0f} times the time"
    per_mb, memory = largest.ms * MB / largest.answer, (largest.memory - NOISE_BYTES) / largest.answer
    misses = {
        f"{per_mb:,.0f} ms for each MB": per_mb > MS_PER_MB_MAX,
        f"{memory:,.1f} times its size in memory": memory > MEMORY_PER_ANSWER_MAX,
    }
    return ", ".join(words for words, is_missed in misses.items() if is_missed)


def print_rows(program: str, sizes: list[int], runs: int) -> None:
    head = [f"| row | services | {' | '.join(f'{size:,}' for size in sizes)} | miss |", "|---" * (len(sizes) + 3) + "|"]
    table: list[tuple[float, str, str]] = []
    for shape in "small", "one":
        columns = []
        for size in sizes:
            with cluster(program, size, PER_SERVICE if shape == "small" else size) as agent:
                columns.append(costs(agent, runs))
            require_all_rows(program, list(columns[-1]))
            print(f"measured {size:,} instances, services: {shape}", file=sys.stderr, flush=True)
        for name in columns[0]:
            cells = [column[name] for column in columns]
            missed = miss(cells[0], cells[-1])
            table.append((cells[-1].ms, missed, f"| {name} | {shape} | {' | '.join(map(str, cells))} | {missed} |"))
    table.sort(reverse=True)
    (ROOT / "target").mkdir(exist_ok=True)
    (ROOT / "target/questions.md").write_text("\n".join([*head, *(text for _, _, text in table), ""]))
    print(*head, *(text for _, missed, text in table if missed), sep="\n")


def print_crowd(program: str, size: int) -> None:
    def over_http(path: str) -> Callable[[], int]:
        return lambda: agent.request(Line.of(f"GET {path}"))

    def one_of(rows: Callable[[Endpoint], Rows], name: str) -> Callable[[], int]:
        return lambda: next(ask() for named, ask in rows(agent.at) if named.endswith(name))

    lists = ["/v2/view", "/v2/instances", "/v2/services/service-0", "/v1/health/service/service-0"]
    lists += ["/v1/health/state/any", "/v1/sd/prometheus", "/eureka/apps", "/eureka/apps?xml"]
    asks = {path: over_http(path) for path in [*lists, "/nacos/v1/ns/instance/list?serviceName=service-0"]}
    asks["etcd"] = lambda: grpc(agent.at, "/etcdserverpb.KV/Range", ALL_KEYS)
    asks["xDS"] = one_of(xds_rows, "of a service")
    asks["ZooKeeper"] = one_of(zookeeper_rows, "getChildren")
    print("| list | answer, MB | CPU, ms | peak, MiB | slowest /livez, ms |\n|---|---|---|---|---|")
    with cluster(program, size, size) as agent, ThreadPoolExecutor(CROWD) as clients:
        for name, ask in asks.items():
            Path(f"/proc/{agent.pid}/clear_refs").write_text("5")
            began, slowest = processor_s(agent.pid), 0.0
            answers = [clients.submit(ask) for _ in range(CROWD)]
            for _ in range(10_000):
                asked_at = time.monotonic()
                agent.request(Line.of("GET /livez"))
                slowest = max(slowest, time.monotonic() - asked_at)
                if all(answer.done() for answer in answers):
                    break
                time.sleep(0.02)
            figures = [1_000 * (processor_s(agent.pid) - began), memory_bytes(agent.pid, "VmHWM") >> 20, 1_000 * slowest]
            size_mb = min(answer.result() for answer in answers) / MB
            print(f"| {name} | {size_mb:.1f} | {' | '.join(f'{figure:,.0f}' for figure in figures)} |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("what", choices=["rows", "crowd"])
    parser.add_argument("program", type=os.path.abspath)
    parser.add_argument("--sizes", type=int, nargs="+", default=[1_000, 10_000, 100_000], help="for rows")
    parser.add_argument("--runs", type=int, default=3, help="for rows")
    arguments = parser.parse_args()
    only_loopback()
    if arguments.what == "rows":
        print_rows(arguments.program, arguments.sizes, arguments.runs)
    else:
        print_crowd(arguments.program, 10_000)


if __name__ == "__main__":
    main()
