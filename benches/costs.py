#!/usr/bin/env python3
"""Counts what an idle second, a received change and a registration cost.

    benches/costs.py TIDINGS MEMBER

MEMBER is the library's member of benches/peers, which is measured while idle. Each job runs twice: once for the
wake-ups and system calls, and once under callgrind for the rest.

Needs Linux, ip (iproute2), strace, valgrind, the symbols of libc (libc6-dbg), and the right to make a network namespace,
in which everything runs.
"""

import argparse
import contextlib
import http.client
import itertools
import json
import re
import signal
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

sys.path.append(str(Path(__file__).resolve().parents[1] / "tests/system"))

from agents import (
    CHANGES_PER_SECOND,
    HTTP_PORT,
    PER_SERVICE,
    REQUEST_WAIT_S,
    Agent,
    Figures,
    ask,
    found,
    host,
    output_of,
    print_table,
    register_at_once,
    running,
    tidings,
    wait_until,
)
from harness.agents import Process
from harness.hosts import only_loopback

OTHERS = 5
IDLE_S = 10
OPERATIONS = 200
# A thread takes part in a job if it wakes for at least this share of the operations.
INVOLVED_SHARE = 0.5
LIBC_CALLS = {"allocations": "(?:malloc|calloc|realloc)", "copies": r"(?:__)?mem(?:cpy|move)\w*"}


class Job(NamedTuple):
    pid: int
    # Does some operations, and returns their number.
    work: Callable[[], int]


# Gets the program, and the words before the command of the measured process.
Setup = Callable[[contextlib.ExitStack, str, list[str]], Job]


def idle(stack: contextlib.ExitStack, program: str, tool: list[str]) -> Job:
    def start(number: int, *before: str) -> int:
        command = [*before, program, str(number), f"{host(number)}:7900", f"{host(0)}:7900"]
        return stack.enter_context(running(command, takes_input=True)).pid

    def work() -> int:
        time.sleep(IDLE_S)
        return IDLE_S

    for number in range(OTHERS):
        start(number)
    job = Job(start(OTHERS, *tool), work)
    # The connections of the join stay open for ten seconds.
    work()
    return job


def measured_agent(stack: contextlib.ExitStack, command: list[str]) -> int:
    process = stack.enter_context(running(command))
    wait_until("it is ready", lambda: process.poll() is not None or ask(OTHERS, "/v2/agent")["status"] == "ready")
    return process.pid


def change(stack: contextlib.ExitStack, program: str, tool: list[str]) -> Job:
    owners = [Agent(stack, program, number, joins=number > 0) for number in range(OTHERS)]
    register_at_once(owners, OPERATIONS)
    weights = itertools.count(2)

    def work() -> int:
        for number in range(OPERATIONS):
            owners[number % OTHERS].tell(f"update i{number} weight={next(weights)}\n")
            time.sleep(1 / CHANGES_PER_SECOND)
        return OPERATIONS

    return Job(measured_agent(stack, [*tool, *tidings(program, OTHERS, "--join", f"{host(0)}:7900")]), work)


def registration(stack: contextlib.ExitStack, program: str, tool: list[str]) -> Job:
    pid = measured_agent(stack, [*tool, *tidings(program, OTHERS)])
    client = http.client.HTTPConnection(host(OTHERS), HTTP_PORT, timeout=REQUEST_WAIT_S)
    stack.callback(client.close)
    numbers = itertools.count(1)

    def work() -> int:
        for number in itertools.islice(numbers, OPERATIONS):
            body = {"ID": f"i-{number}", "Name": f"s-{number // PER_SERVICE}", "Port": number, "Tags": ["a", "b"]}
            more = {"Meta": {"team": "shop", "stage": "live"}, "Check": {"TTL": "1h", "Status": "passing"}}
            client.request("PUT", "/v1/agent/service/register", json.dumps(body | more).encode())
            if refusal := client.getresponse().read():
                sys.exit(f"a registration was refused: {refusal!r}")
        return OPERATIONS

    return Job(pid, work)


def wake_ups(job: Job) -> Figures:
    def by_thread() -> dict[Path, float]:
        threads = Path(f"/proc/{job.pid}/task").glob("*/status")
        return {thread: found(r"\nvoluntary_ctxt_switches:\s+(\d+)", thread.read_text()) for thread in threads}

    before, operations = by_thread(), job.work()
    each = [(count - before.get(thread, 0)) / operations for thread, count in by_thread().items()]
    return {"wake-ups": f"{sum(each):.1f}", "threads": str(sum(count >= INVOLVED_SHARE for count in each))}


def system_calls(job: Job, report: Path) -> Figures:
    command = f"strace --follow-forks --summary-only --summary-columns calls,name --output {report} --attach {job.pid}"
    with tempfile.NamedTemporaryFile() as log, Process(command.split(), Path(log.name)) as strace:
        strace.wait_for_line("attached")
        operations = job.work()
        strace.send_signal(signal.SIGINT)
        strace.wait(REQUEST_WAIT_S)
    calls = found(r"(\d+) total", report.read_text())
    return {"system calls": f"{calls / operations:.0f}"}


def instructions(job: Job, report: Path) -> Figures:
    output_of(f"callgrind_control --zero {job.pid}")
    operations = job.work()
    output_of(f"callgrind_control --dump {job.pid}")
    text = report.with_suffix(".1").read_text()
    counts = {
        row: sum(map(float, re.findall(rf"\ncfn={names}\ncalls=(\d+)", text))) for row, names in LIBC_CALLS.items()
    }
    counts["instructions"] = found(r"\ntotals: (\d+)", text)
    return {row: f"{count / operations:,.0f}" for row, count in counts.items()}


def measure(setup: Setup, program: str) -> Figures:
    def warmed_up(stack: contextlib.ExitStack, tool: str) -> Job:
        job = setup(stack, program, tool.split())
        job.work()
        return job

    with tempfile.TemporaryDirectory() as folder:
        report = Path(folder, "report")
        with contextlib.ExitStack() as stack:
            job = warmed_up(stack, "")
            figures = wake_ups(job) | system_calls(job, report)
        with contextlib.ExitStack() as stack:
            job = warmed_up(stack, f"valgrind --tool=callgrind --compress-strings=no --callgrind-out-file={report}")
            return figures | instructions(job, report)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("tidings")
    parser.add_argument("member")
    arguments = parser.parse_args()
    only_loopback()
    print_table([
        ("an idle second", measure(idle, arguments.member)),
        ("a received change", measure(change, arguments.tidings)),
        ("a registration", measure(registration, arguments.tidings)),
    ])


if __name__ == "__main__":
    main()
