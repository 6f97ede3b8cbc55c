#!/usr/bin/env python3
"""Measures a burst of registrations from 64 clients at one agent with a data directory, beside as many puts at etcd.

    benches/burst.py TIDINGS ETCD [--release TIDINGS]

Each instance has a TTL check, and a service has 50. The table has the medians of five runs. The written bytes include
the answers to the clients. The template is the one for nginx.
The data directories are below TMPDIR, which should be on a disk.

Needs Linux, ip (iproute2), Go with Debian's golang-etcd-server-dev, and the right to make a network namespace, in which
everything runs. docs/reference/performance.md has the results.
"""

import argparse
import os
import resource
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import NamedTuple

sys.path.append(str(Path(__file__).resolve().parents[1] / "tests/system"))

from harness.agents import HTTP_PORT, Process, ask
from harness.hosts import only_loopback

FEW, MANY = 1_900, 19_000
ADDRESS = f"127.0.0.1:{HTTP_PORT}"
PATIENCE_S = 60
# Work that a server puts off until after its answers counts too.
SETTLE_S = 1
TEMPLATE = Path(__file__).resolve().parent.parent / "contrib/templates/nginx.conf.j2"


class Figures(NamedTuple):
    seconds: float
    processor_s: float
    written_mb: float
    clients_processor_s: float
    template_processor_s: float


def command(kind: str, program: str, folder: str) -> list[str]:
    if kind == "tidings":
        options = f"node --name a --cluster burst --bind 127.0.0.1:7900 --http {ADDRESS}"
    else:
        clients = f"--listen-client-urls http://{ADDRESS} --advertise-client-urls http://{ADDRESS}"
        options = f"--listen-peer-urls http://127.0.0.1:7900 {clients}"
    return [program, *options.split(), "--data-dir", f"{folder}/data"]


def processor_s(pid: int) -> float:
    threads = Path(f"/proc/{pid}/task").iterdir()
    return sum(int((thread / "schedstat").read_text().split()[0]) for thread in threads) / 1e9


def written_mb(pid: int) -> float:
    counters = dict(line.split(": ") for line in Path(f"/proc/{pid}/io").read_text().splitlines())
    return int(counters["wchar"]) / 1e6


def template_processor_s(program: str) -> float:
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    render = [program, "template", f"{TEMPLATE}:out", "--dry", "--api", ADDRESS]
    subprocess.run(render, stdout=subprocess.DEVNULL, check=True, env={})
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


def burst(kind: str, program: str, clients: str, count: int) -> Figures:
    health = "/readyz" if kind == "tidings" else "/health"
    with (
        tempfile.TemporaryDirectory() as folder,
        Process(command(kind, program, folder), Path(folder, f"{kind}.log"), stdout=Path("/dev/null")) as server,
    ):
        server.wait_until(f"{kind} is ready", lambda: ask(HTTP_PORT, health).status == 200, PATIENCE_S)
        used, written = processor_s(server.pid), written_mb(server.pid)
        printed = subprocess.check_output([clients, kind, ADDRESS, str(count)], env={})
        seconds, of_clients = map(float, printed.split())
        time.sleep(SETTLE_S)
        used, written = processor_s(server.pid) - used, written_mb(server.pid) - written
        return Figures(seconds, used, written, of_clients, template_processor_s(program) if kind == "tidings" else 0)


def build_clients(folder: str) -> str:
    environment = {**os.environ, "GO111MODULE": "off", "GOPATH": "/usr/share/gocode", "CGO_ENABLED": "0"}
    source = Path(__file__).resolve().parent / "burst_clients"
    subprocess.run(["go", "build", "-o", f"{folder}/clients"], cwd=source, env=environment, check=True)
    return f"{folder}/clients"


def compare(tidings: str, etcd: str, release: str | None, clients: str, runs: int) -> None:
    cases = [("tidings", tidings, FEW), ("tidings", tidings, MANY), ("etcd", etcd, MANY)]
    names = ["tidings", "tidings", "etcd", "the last release"]
    if release:
        cases.append(("tidings", release, MANY))
    rounds = [[burst(kind, program, clients, count) for kind, program, count in cases] for _ in range(runs)]
    medians = [Figures(*map(statistics.median, zip(*results))) for results in zip(*rounds)]
    print("| | seconds | CPU seconds | MB written | CPU seconds of the clients | of a template |")
    print("|---" * 6 + "|")
    for name, (_, _, count), figures in zip(names, cases, medians):
        print(f"| {name}, {count:,} | {' | '.join(f'{figure:,.2f}' for figure in figures)} |")
    few, many, *_ = medians
    print(f"\n{MANY // FEW} times the registrations cost {many.processor_s / few.processor_s:.1f} times", end=" ")
    print(f"the CPU time, and {many.written_mb / few.written_mb:.1f} times the bytes.")
    print(f"A template costs {many.template_processor_s / few.template_processor_s:.1f} times the CPU time.")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("tidings")
    parser.add_argument("etcd")
    parser.add_argument("--runs", type=int, default=5)
    parser.add_argument("--release", help="the program of the last release, for a further row")
    arguments = parser.parse_args()
    only_loopback()
    with tempfile.TemporaryDirectory() as folder:
        compare(arguments.tidings, arguments.etcd, arguments.release, build_clients(folder), arguments.runs)


if __name__ == "__main__":
    main()
