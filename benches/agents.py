"""Agents for the benchmarks of large catalogues. They run as in production: with a key and a data directory, and quiet
unless their output is measured."""

import contextlib
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from harness import agents as harness
from harness.agents import Process, node_command
from harness.waiting import until
from readers import processor_s

# An agent takes at most 19,000 instances.
PER_OWNER_MAX = 17_000
PER_SERVICE = 50
SERVICES_READ = 10
CHANGES_PER_SECOND = 100
QUIET_BYTES_PER_SECOND = 50_000
HTTP_PORT = 8500
DNS_PORT = 8600

PATIENCE_S = 1_800
REQUEST_WAIT_S = 120
# Output that was read is freed on the disk: with a million instances, the agents print 20 GB.
READ_OUTPUT_BYTES_MAX = 32 << 20
WRONG_REPORT = re.compile(rb'"event":"member_(?:unreachable|down)"')
Figures = dict[str, str]

DATA_DIRS = tempfile.TemporaryDirectory()
os.environ["TIDINGS_KEY"] = "tdk1_BwcHBwcHBwcHBwcHBwcHBwcHBwcHBwcHBwcHBwcHBwdLsG-O"
os.environ["TIDINGS_DEFAULT_OUTPUT"] = "quiet"
os.environ["TIDINGS_NO_DATA_DIR"] = "true"


def host(agent: int) -> str:
    return f"127.0.{1 + agent // 250}.{1 + agent % 250}"


def instance_host(number: int) -> str:
    return f"10.{1 + number // 62_500}.{number // 250 % 250}.{1 + number % 250}"


def ask(agent: int, path: str, body: object = None) -> Any:
    answer = harness.ask(HTTP_PORT, path, "GET" if body is None else "PUT", body, None, REQUEST_WAIT_S, host(agent))
    if answer.status != 200:
        raise OSError(f"{path}: status {answer.status}")
    return json.loads(answer.text or "null")


def wait_until(what: str, is_so: Callable[[], object], every_s: float = 0.1) -> None:
    until(what, is_so, PATIENCE_S, every_s, despite=(OSError,))


def running(command: list[str], stdout: Path | None = None, takes_input: bool = False) -> Process:
    """Starts a program whose log is dropped."""
    return Process(command, Path(os.devnull), os.environ, stdout=stdout, takes_input=takes_input)


def data_dir(agent: int) -> Path:
    return Path(DATA_DIRS.name, str(agent))


def tidings(program: str, agent: int, *more: str) -> list[str]:
    """The command for a new agent, whose data directory is empty."""
    shutil.rmtree(data_dir(agent), ignore_errors=True)
    return [*without_data_dir(program, agent), "--data-dir", str(data_dir(agent)), *more]


def without_data_dir(program: str, agent: int) -> list[str]:
    at = host(agent)
    options = f"--cluster catalogue --bind {at}:7900 --http {at}:{HTTP_PORT} --dns {at}:{DNS_PORT}"
    return node_command(program, f"n{agent}", *options.split())


def consul(program: str, folder: str) -> list[str]:
    """One server. The agent's cache answers health queries with `cached`, and DNS."""
    options = f"-server -bootstrap -node=n0 -bind={host(0)} -client={host(0)} -data-dir={folder}"
    settings = ["-hcl=disable_update_check=true", "-hcl=dns_config { use_cache = true }"]
    return [program, "agent", *options.split(), *settings]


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
        command = tidings(program, number, "--output", "jsonl", "--control", "stdin", *join)
        self.process = stack.enter_context(running(command, self.output, takes_input=True))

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
        return processor_s(self.process.pid)

    def memory_bytes(self, kind: str) -> int:
        return memory_bytes(self.process.pid, kind)

    def heap_bytes(self) -> int:
        return self.memory_bytes("RssAnon")


def found(pattern: str, text: str) -> float:
    match = re.search(pattern, text)
    if match is None:
        sys.exit(f"{pattern} is not in:\n{text}")
    return float(match[1])


def output_of(command: str) -> str:
    return subprocess.run(command.split(), capture_output=True, text=True, check=True).stdout


def memory_bytes(pid: int, kind: str) -> int:
    return int(found(rf"{kind}:\s+(\d+)", Path(f"/proc/{pid}/status").read_text())) * 1024


def known_instances(agent: int) -> int:
    """Decodes no service."""
    metrics = harness.ask(HTTP_PORT, "/metrics", seconds=REQUEST_WAIT_S, host=host(agent))
    return int(found(r"\ntidings_view_instances\S* (\d+)", metrics.text))


def sent_bytes() -> int:
    return int(found(r"lo:\s*(\d+)", Path("/proc/net/dev").read_text()))


def wait_for_quiet() -> None:
    """Waits at most two minutes until gossip has ended."""
    for _ in range(120):
        before = sent_bytes()
        time.sleep(1)
        if sent_bytes() - before < QUIET_BYTES_PER_SECOND:
            return


def registration(number: int, per_service: int = PER_SERVICE) -> str:
    service = number // per_service
    return (
        f"register name=service-{service},id=i{number},addr={instance_host(number)}:8080,version=1.4.2,"
        f"tag=http,tag=prod,meta.team=team-{service % 40},meta.pod=pod-{number:08x}\n"
    )


def register_at_once(owners: list[Agent], total: int, per_service: int = PER_SERVICE) -> Figures:
    shares = [range(first, total, len(owners)) for first in range(len(owners))]
    commands = ["".join(registration(number, per_service) for number in share) for share in shares]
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


def start_owners(stack: contextlib.ExitStack, program: str, total: int, per_service: int = PER_SERVICE) -> list[Agent]:
    """As few agents as can hold these instances. Instance `n` is at the owner `n % len(owners)`."""
    count = -(-total // PER_OWNER_MAX)
    owners = [Agent(stack, program, number, joins=number > 0) for number in range(count)]
    wait_until("all have joined", lambda: all(len(ask(n, "/v2/members")["members"]) == count for n in range(count)))
    register_at_once(owners, total, per_service)
    wait_for_quiet()
    return owners


def medians(runs: list[Figures]) -> Figures:
    def value(figure: str) -> float:
        return float(figure.split()[0].replace(",", "")) if figure else 0

    return {row: sorted((run[row] for run in runs), key=value)[len(runs) // 2] for row in runs[0]}


def print_table(columns: list[tuple[str, Figures]]) -> None:
    print(f"| | {' | '.join(name for name, _ in columns)} |")
    print("|---" * (len(columns) + 1) + "|")
    for row in columns[0][1]:
        print(f"| {row} | {' | '.join(figures[row] for _, figures in columns)} |")
