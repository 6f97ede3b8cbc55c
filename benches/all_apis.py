#!/usr/bin/env python3
"""Measures the memory of an agent with all APIs open, whose clients read ten services through each of them.

    benches/all_apis.py TIDINGS ...

The first program also runs the owners of the instances. Needs Linux, ip (iproute2), curl with HTTP/2, and the right to
make a network namespace, in which everything runs. docs/reference/performance.md has the results.
"""

import argparse
import contextlib
import socket
import statistics
import struct
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "tests/system"))

from agents import (
    DNS_PORT,
    HTTP_PORT,
    PER_OWNER_MAX,
    PER_SERVICE,
    REQUEST_WAIT_S,
    SERVICES_READ,
    ask,
    data_dir,
    host,
    instance_host,
    known_instances,
    memory_bytes,
    print_table,
    running,
    start_owners,
    tidings,
    wait_until,
)
from harness.hosts import only_loopback
from readers import XDS_ENDPOINTS, XDS_STREAM, dns_answers

ZOOKEEPER_PORT = 2181
NACOS_PORT = 8848
# Changes reach some parts of an agent half a second late.
SETTLE_S = 0.6


def sized(content: bytes) -> bytes:
    return struct.pack(">I", len(content)) + content


def curl(url: str, *options: str, body: bytes = b"") -> bytes:
    command = ["curl", "--silent", "--noproxy", "*", "--max-time", str(REQUEST_WAIT_S), *options, url]
    return subprocess.run(command, input=body, capture_output=True, check=False).stdout


def grpc(url: str, fields: dict[int, str]) -> bytes:
    """Sends one message whose fields are texts of less than 128 bytes."""
    message = b"".join(bytes([tag << 3 | 2, len(text)]) + text.encode() for tag, text in fields.items())
    options = ["--http2-prior-knowledge", "--header", "content-type: application/grpc", "--data-binary", "@-"]
    return curl(url, *options, body=b"\0" + sized(message))


def zookeeper_children(at: str, path: str) -> bytes:
    connect = struct.pack(">iqiq", 0, 0, 40_000, 0) + sized(bytes(16))
    get_children = struct.pack(">ii", 1, 8) + sized(path.encode()) + b"\1"
    with socket.create_connection((at, ZOOKEEPER_PORT), REQUEST_WAIT_S) as client, client.makefile("rb") as replies:
        for request in connect, get_children:
            client.sendall(sized(request))
            reply = replies.read(int.from_bytes(replies.read(4), "big"))
    return reply


def read_service(at: str, number: int) -> None:
    name, api = f"service-{number}", f"http://{at}:{HTTP_PORT}"
    paths = ["/v2/services/", "/v1/health/service/", "/v1/sd/prometheus?service=", "/eureka/apps/", "/eureka/vips/"]
    answers = {path: curl(api + path + name) for path in paths} | {
        "Nacos": curl(f"http://{at}:{NACOS_PORT}/nacos/v1/ns/instance/list?serviceName={name}"),
        "etcd": grpc(f"{api}/etcdserverpb.KV/Range", {1: f"{name}/", 2: f"{name}0"}),
        "xDS": grpc(api + XDS_STREAM, {3: name, 4: XDS_ENDPOINTS}),
        "ZooKeeper": zookeeper_children(at, f"/services/{name}"),
    }
    hosts = [instance_host(number * PER_SERVICE + offset).encode() for offset in range(PER_SERVICE)]
    for interface, answer in answers.items():
        if not all(one in answer for one in hosts):
            sys.exit(f"{interface} lacks instances of {name}: {answer[:200]!r}")
    if not dns_answers(at, DNS_PORT, name):
        sys.exit(f"DNS has no instance of {name}")


@contextlib.contextmanager
def open_agent(program: str, number: int, *more: str) -> Iterator[int]:
    """Yields the process id of an agent with all APIs. Its rule gives every instance a key of etcd."""
    ports = f"--zookeeper {host(number)}:{ZOOKEEPER_PORT} --nacos {host(number)}:{NACOS_PORT}"
    options = f"--etcd --map-prefix format=address --eureka --xds {ports}"
    with running(tidings(program, number, *options.split(), "--output", "jsonl", *more)) as process:
        wait_until("it is ready", lambda: process.poll() is not None or ask(number, "/v2/agent")["status"] == "ready")
        if process.returncode is not None:
            sys.exit(f"{program} has ended with code {process.returncode}")
        yield process.pid
        # It leaves, so that the next reader does not wait for a dead member.
        process.terminate()
        process.wait(REQUEST_WAIT_S)


def heap_bytes(pid: int) -> float:
    time.sleep(SETTLE_S)
    return memory_bytes(pid, "RssAnon")


def empty_bytes(program: str, number: int) -> float:
    with open_agent(program, number) as pid:
        return heap_bytes(pid)


def reader_bytes(program: str, number: int, total: int) -> float:
    with open_agent(program, number, "--join", f"{host(0)}:7900") as pid:
        wait_until("the reader knows everything", lambda: known_instances(number) == total, 0.5)
        wait_until("it has saved its view", (data_dir(number) / "view.jsonl").exists)
        for service in range(min(SERVICES_READ, total // PER_SERVICE)):
            read_service(host(number), service)
        return heap_bytes(pid)


def summary(sizes: list[float]) -> dict[str, str]:
    return {
        f"bytes of memory for each instance, median of {len(sizes)} readers": f"{statistics.median(sizes):,.0f}",
        "the least and the most": f"{min(sizes):,.0f} to {max(sizes):,.0f}",
    }


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("programs", nargs="+")
    parser.add_argument("--instances", type=int, default=100_000)
    parser.add_argument("--readers", type=int, default=5, help="for each program")
    arguments = parser.parse_args()
    only_loopback()
    programs, total = arguments.programs, arguments.instances
    owners = -(-total // PER_OWNER_MAX)
    empty = {program: empty_bytes(program, owners) for program in programs}
    sizes: dict[str, list[float]] = {program: [] for program in programs}
    with contextlib.ExitStack() as stack:
        start_owners(stack, programs[0], total)
        for number, program in enumerate(programs * arguments.readers, owners + 1):
            sizes[program].append((reader_bytes(program, number, total) - empty[program]) / total)
            print(f"{program}: {sizes[program][-1]:,.0f}", file=sys.stderr, flush=True)
    print_table([(program, summary(sizes[program])) for program in programs])


if __name__ == "__main__":
    main()
