#!/usr/bin/env python3
"""Measures how many requests per second an agent answers, beside etcd. Needs root.

The request is `GET /v1/health/service/web`, for ten instances. etcd has the same bytes under ten keys with one prefix,
and answers from its own state (serializable reads), as an agent does. It is asked in two ways. wrk uses its JSON
gateway, whose responses are a third longer because of base64, and which converts each request to gRPC. h2load uses
gRPC directly, with one request at a time on each connection, as wrk does. The gateway is also measured with its
default, which is to return the newest state of the cluster.

The clients use the same cores as the servers, so a rate is that of both together. On a machine that does other work,
only the ratio of two rates means anything.
"""

import argparse
import base64
import json
import re
import sys
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "tests/system"))

from harness.agents import HTTP_PORT, ask
from harness.machine import Machine
from harness.packages import need

ETCD_PORT = 2379
HEALTH = "/v1/health/service/web"
# A RangeRequest in protobuf: key, range_end and serializable.
RANGE_MESSAGE = b"\x0a\x04web/\x12\x04web0\x38\x01"


def encoded(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


def range_request(is_serializable: bool) -> dict[str, object]:
    return {"key": encoded("web/"), "range_end": encoded("web0"), "serializable": is_serializable}


def start_both(machine: Machine) -> int:
    """Registers ten instances, and stores the agent's JSON of each in etcd. Returns the size of these values."""
    agent = machine.launch("a", "--cluster", "speed")
    agent.wait_until_ready()
    machine.start("etcd", "etcd").wait_until("etcd runs", lambda: ask(ETCD_PORT, "/health").status == 200)
    for n in range(10):
        place = {"ID": f"web-{n}", "Name": "web", "Address": f"10.0.0.{n + 1}", "Port": 8080}
        more = {"Tags": ["v1", "canary"], "Meta": {"owner": "speed"}, "Check": {"TTL": "1h", "Status": "passing"}}
        agent.call("/v1/agent/service/register", "PUT", {**place, **more})
    values = [json.dumps(entry, separators=(",", ":")) for entry in agent.call(HEALTH)]
    for n, value in enumerate(values):
        ask(ETCD_PORT, "/v3/kv/put", "POST", {"key": encoded(f"web/web-{n}"), "value": encoded(value)})
    stored = ask(ETCD_PORT, "/v3/kv/range", "POST", range_request(True)).body["kvs"]
    assert len(values) == 10 and [one["value"] for one in stored] == list(map(encoded, values))
    return sum(map(len, values))


def by_wrk(machine: Machine, options: argparse.Namespace, url: str, body: object = None) -> int:
    wrk = ["wrk", "-t2", f"-c{options.connections}", "--latency"]
    if body:
        (machine.folder / "post.lua").write_text(f"wrk.method = 'POST'\nwrk.body = '{json.dumps(body)}'\n")
        wrk.append("--script=post.lua")
    # The first second warms up.
    machine.run(*wrk, "-d1", url)
    printed = machine.run(*wrk, f"-d{options.seconds}", url, seconds=options.seconds + 60)
    print(printed)
    assert not re.search("Non-2xx|Socket errors", printed)
    return int(re.findall(r"Requests/sec: *(\d+)", printed)[0])


def by_grpc(machine: Machine, options: argparse.Namespace, value_bytes: int) -> int:
    (machine.folder / "range").write_bytes(b"\0" + len(RANGE_MESSAGE).to_bytes(4, "big") + RANGE_MESSAGE)
    h2load = f"""h2load -t 2 -c {options.connections} -m 1 --warm-up-time 1 -D {options.seconds} -d range
        -H content-type:application/grpc -H te:trailers http://127.0.0.1:{ETCD_PORT}/etcdserverpb.KV/Range"""
    printed = machine.run(*h2load.split(), seconds=options.seconds + 60)
    print(printed)
    # An error of gRPC has the HTTP status 200 too, but no data.
    answered = int(re.findall(r"status codes: (\d+) 2xx, 0 3xx, 0 4xx, 0 5xx", printed)[0])
    assert int(re.findall(r"\((\d+)\) data", printed)[0]) / answered >= value_bytes * 0.95
    return int(re.findall(r"finished in [^,]*, (\d+)", printed)[0])


def one_round(machine: Machine, options: argparse.Namespace, value_bytes: int) -> dict[str, int]:
    gateway = f"http://127.0.0.1:{ETCD_PORT}/v3/kv/range"
    return {
        "tidings": by_wrk(machine, options, f"http://127.0.0.1:{HTTP_PORT}{HEALTH}"),
        "etcd-gateway-default": by_wrk(machine, options, gateway, range_request(False)),
        "etcd-gateway": by_wrk(machine, options, gateway, range_request(True)),
        "etcd-grpc": by_grpc(machine, options, value_bytes),
    }


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("tidings")
    parser.add_argument("--seconds", type=int, default=10, help="the length of each measurement")
    parser.add_argument("--connections", type=int, default=64)
    parser.add_argument("--rate-min", type=int, default=20_000, help="the lowest rate that passes")
    options = parser.parse_args()
    need("ip", "wrk", "h2load", "etcd")
    with Machine(options.tidings) as machine:
        value_bytes = start_both(machine)
        rounds = [one_round(machine, options, value_bytes) for _ in range(2)]
    # Other work on the machine only lowers a rate.
    rates = {name: max(one[name] for one in rounds) for name in rounds[0]}
    own = rates.pop("tidings")
    for name, rate in rates.items():
        print(f"tidings {own} beside {name} {rate}: {own / rate:.1f} times")
    if own < options.rate_min:
        sys.exit(f"tidings is too slow: {options.rate_min} a second are wanted")


if __name__ == "__main__":
    main()
