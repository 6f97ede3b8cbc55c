#!/usr/bin/env python3
"""Freezes a commit as a release: freeze.py COMMIT

It writes tests/releases/COMMIT and replaces tests/releases/documented, with the programs and sources of that commit and
with the scripts and tests of this checkout. README.md beside this file says what the folders hold.
"""

import hashlib
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path
from urllib.parse import urlencode

sys.path.append(str(Path(__file__).resolve().parents[1] / "system"))

import documented
from handover import store_handover
from harness.builds import last_release, programs_of, sources_of
from harness.packages import ROOT
from harness.waiting import until
from members import ENVIRONMENT, HERE, PATIENCE_S, Member, isolate, run
from signed_data import store_signed_data

PROGRAMS = ["tidings", "tidings-sim"]

# What people write, and not the programs. It is taken over from the release before, and NEXT is laid over it.
WRITTEN = ["plan.json", "config", "scenarios", "tokens", "policy.toml", "fields.j2", "reason.j2"]
NEXT = HERE / "next"

# Together, these requests use every part of the file of services.
TTL = {"TTL": "1h", "Status": "passing"}
REQUESTS: list[tuple[str, str, object]] = [
    # Above 16 KiB the file is a journal, so all further changes at alpha are appended to it.
    (
        "alpha",
        "/v1/agent/service/register",
        {"Name": "large", "Port": 7004, "Address": "127.0.0.1", "Check": {**TTL, "Notes": "x" * 16_000}},
    ),
    ("alpha", "/v1/agent/service/register", {"Name": "removed", "Port": 7005, "Address": "127.0.0.1"}),
    ("alpha", "/v1/agent/service/register", {"Name": "anywhere", "Port": 7006, "Address": "0.0.0.0"}),
    (
        "alpha",
        "/v1/agent/service/register",
        {"Name": "api", "Port": 7003, "Address": "127.0.0.1", "Weights": {"Passing": 9, "Warning": 2}, "Check": TTL},
    ),
    (
        "alpha",
        "/v1/agent/service/register",
        {
            "Name": "checked",
            "Port": 8183,
            "Address": "127.0.0.1",
            "Checks": [
                {"HTTP": "http://127.0.0.1:1/", "Header": {"X-A": ["b"]}, "Interval": "10s"},
                {"TCP": "127.0.0.1:1", "Interval": "10s"},
            ],
        },
    ),
    (
        "alpha",
        "/v2/registrations/web-1",
        {
            "service": "web",
            "id": "web-1",
            "address": {"host": "127.0.0.1", "port": 8083},
            "version": "1.3.0",
            "ports": {"admin": 9003},
            "addresses": {"wan": {"host": "::1", "port": 443}},
            "tags": ["v1", "blue"],
            "meta": {"team": "shop"},
            "zone": "z9",
            "protocol": "http",
        },
    ),
    (
        "alpha",
        "/v1/catalog/register",
        {"Node": "outside", "Address": "127.0.0.9", "Service": {"ID": "ext-1", "Service": "legacy", "Port": 3303}},
    ),
    ("alpha", "/v1/agent/check/register", {"Name": "added", "ServiceID": "fixed", **TTL}),
    ("alpha", "/v2/registrations/fixed/weight", {"weight": 43}),
    ("alpha", "/v2/registrations/checked/maintenance", {"reason": "disk swap"}),
    ("alpha", "/v2/registrations/api/weight", {"weight": 5}),
    ("alpha", "/v1/agent/service/deregister/removed", None),
    # A drained instance with a TTL check stays registered.
    ("alpha", "/v1/agent/service/register", {"Name": "drained", "Port": 7009, "Address": "127.0.0.1", "Check": TTL}),
    # This is the port of beta's HTTP server, so the default check finds it open.
    ("alpha", "/v2/registrations/open", {"service": "open", "id": "open", "address": {"port": 8501}}),
    (
        "alpha",
        "/v2/registrations/unchecked",
        {"service": "unchecked", "id": "unchecked", "address": {"port": 7010}, "default_check": False},
    ),
    ("alpha", "/v2/checks/service:configured", {"status": "warning"}),
    ("alpha", "/v2/tags", {"tags": {"role": "primary"}}),
    ("beta", "/v1/agent/check/register", {"Name": "host", **TTL}),
]

# Each call has the fields of its request, from number 1 on.
ETCD_CALLS: list[tuple[str, list[int | str]]] = [
    ("KV/Put", ["/services/lasting/1", '{"Addr": "127.0.0.1:7007", "Metadata": {"team": "shop"}}']),
    ("Lease/LeaseGrant", [3600, 77]),
    ("KV/Put", ["/services/leased/1", "127.0.0.1:7008", 77]),
]

# The `lookups` of the plan find these.
NACOS_INSTANCES = [
    {
        "serviceName": "orders",
        "namespaceId": "prod",
        "groupName": "shop",
        "clusterName": "east",
        "ephemeral": "false",
        "weight": "2.5",
        "metadata": "team=shop",
    },
    {"serviceName": "beating", "metadata": "preserved.heart.beat.timeout=3600000"},
]


def copy(source: Path, to: Path) -> None:
    to.parent.mkdir(parents=True, exist_ok=True)
    if source.is_dir():
        shutil.copytree(source, to)
    else:
        shutil.copy(source, to)


def varint(number: int) -> bytes:
    return bytes([number]) if number < 128 else bytes([number % 128 + 128]) + varint(number // 128)


def protobuf_field(number: int, value: int | str) -> bytes:
    if isinstance(value, int):
        return varint(number * 8) + varint(value)
    return varint(number * 8 + 2) + varint(len(value.encode())) + value.encode()


def post(url: str, body: bytes, *options: str) -> bytes:
    """The response with its headers and trailers. Python has no HTTP/2, which gRPC needs."""
    curl = ["curl", "-q", "--fail", "--no-progress-meter", "--include", "--data-binary", "@-", *options, url]
    return subprocess.run(curl, input=body, env=ENVIRONMENT, stdout=subprocess.PIPE, check=True, timeout=30).stdout


def write_as_etcd_client(member: Member) -> None:
    grpc = ["--http2-prior-knowledge", "--header", "Content-Type: application/grpc"]
    for call, fields in ETCD_CALLS:
        message = b"".join(protobuf_field(number, value) for number, value in enumerate(fields, 1))
        response = post(f"http://{member.http}/etcdserverpb.{call}", len(message).to_bytes(5, "big") + message, *grpc)
        if b"grpc-status: 0" not in response:
            sys.exit(f"FAILED: {call} at {member.name}: {response!r}")


def write_as_nacos_client(member: Member) -> None:
    until("the log names the address of Nacos", lambda: "serving Nacos" in member.log.read_text())
    [address] = re.findall(r"serving Nacos at (\S+)", member.log.read_text())
    for instance in NACOS_INSTANCES:
        post(f"http://{address}/nacos/v1/ns/instance", urlencode({"ip": "127.0.0.1", "port": 1, **instance}).encode())


def send_messages(member: Member) -> None:
    """The recording then has the commands and the datagrams of wire versions 3 and 4."""
    member.must("PUT", "/v2/values/load", {"data": "0.7"})
    member.must("PUT", "/v2/values/removed", {"data": "1"})
    member.must("DELETE", "/v2/values/removed")
    member.must("POST", "/v2/messages/cache/invalidate", {"data": "user:17"})
    member.must("POST", "/v2/queries/load", {"data": "now"})
    member.must("POST", "/v2/queries/load", {"data": "now", "members": ["alpha", "beta"]})


def store_data(tidings: Path, options: dict[str, str]) -> None:
    """Writes the data directories of two members, and a recording. Runs in a network namespace."""
    Path("throwaway.key").write_text(run(tidings, "keygen"))
    alpha = Member(tidings, 0, "alpha", f"{options['alpha']} --data-dir alpha --record member.rec").ready()
    beta = Member(tidings, 1, "beta", f"{options['beta']} --data-dir beta --join {alpha.gossip}").ready()
    members = {"alpha": alpha, "beta": beta}
    for name, path, body in REQUESTS:
        members[name].must("PUT", path, body)
    alpha.must("POST", "/v2/registrations/drained/drain", {})
    until("the default check is saved", lambda: '"is_default":true' in Path("alpha/services.jsonl").read_text())
    write_as_etcd_client(alpha)
    write_as_nacos_client(alpha)
    send_messages(alpha)
    send_messages(beta)
    alpha.rotate_key()
    until("both members have saved a view", lambda: all(Path(name, "view.jsonl").exists() for name in members))
    beta.must("PUT", "/v2/maintenance", {"reason": "moving"})
    # The recording is written in the background. A member that left would no longer be saved by the other.
    time.sleep(2)
    for member in members.values():
        member.kill()
        member.log.unlink()
    for key in Path().glob("[0-9]*.key"):
        key.unlink()
    if '"entry":{"removed":"removed"}' not in Path("alpha/services.jsonl").read_text():
        sys.exit("FAILED: alpha/services.jsonl has no appended removal; was it compacted?")


def store_pending_lease(tidings: Path, options: dict[str, str]) -> None:
    """Writes the data directory of a member whose lease has run out by a reboot, and which then restarts."""
    before = Member(tidings, 9, "kappa", f"{options['kappa']} --data-dir kappa").ready()
    write_as_etcd_client(before)
    before.stop()
    ENVIRONMENT["TIDINGS_BOOT_ID"] = "rebooted"
    member = Member(tidings, 9, "kappa", f"{options['kappa']} --data-dir kappa").ready()
    until("the lease is saved as pending", lambda: '"is_pending":true' in Path("kappa/services.jsonl").read_text())
    member.process.send_signal(signal.SIGUSR2)
    member.process.wait(PATIENCE_S)
    member.log.unlink()


def store_results(simulator: Path) -> None:
    Path("results").mkdir()
    run(simulator, "run", "scenarios/plain.toml", "--result", "results/run.json")
    run(simulator, "run", "scenarios/messaging.toml", "--result", "results/messaging.json")
    grid = ["--grid", "probe_interval=500ms,1s", "--seeds", "2", "--format", "json"]
    Path("results/sweep.json").write_text(run(simulator, "sweep", "scenarios/plain.toml", *grid))
    # With pauses, the answer is not the default.
    run(simulator, "tune", "--nodes", "10", "--pauses", "400ms/100s", "--out", "results/tune.json")
    run(simulator, "tune", "--nodes", "10", "--pauses", "2s/30d", "--out", "results/tune-rare-pauses.json")


def checksum(folder: Path) -> str:
    """As `frozen.rs` computes it."""
    names = sorted(path.relative_to(folder).as_posix() for path in folder.rglob("*") if path.is_file())
    lines = "".join(f"{hashlib.sha256((folder / name).read_bytes()).hexdigest()}  {name}\n" for name in names)
    return hashlib.sha256(lines.encode()).hexdigest()


def write_lists(commit: str, programs: Path) -> None:
    """Lets today's tests write down what they find with the programs in the folder `programs`."""
    (documented.FOLDER / "names.txt").write_text("")
    data = HERE / commit / "data.txt"
    environment = {**os.environ, "FREEZE_RELEASE": commit, "FREEZE_PROGRAMS": str(programs)}
    filters = ["each_release_stored", "names_of_the_last_release"]
    for command, target in [("test", "releases"), ("test-sim", "simulator")]:
        tests = ["cargo", command, "--locked", "--test", target, "--", *filters, "--test-threads", "1"]
        subprocess.run(tests, cwd=ROOT, env=environment, check=True)
    data.write_text("".join(sorted(set(data.read_text().splitlines(keepends=True)))))


def write_from_sources(commit: str) -> None:
    with sources_of(commit) as sources:
        copy(sources / "tests/data-dir", HERE / commit / "golden/data-dir")
        documented.freeze_documented(sources)


def store(commit: str) -> None:
    isolate()
    # No machine has this id, so each later start counts as one after a reboot, whenever and wherever it runs.
    ENVIRONMENT["TIDINGS_BOOT_ID"] = "frozen"
    tidings, simulator = programs_of(commit, *PROGRAMS)
    before = HERE / last_release()
    for name in WRITTEN:
        if (before / name).exists():
            copy(before / name, Path(name))
    if NEXT.exists():
        shutil.copytree(NEXT, ".", dirs_exist_ok=True)
    options = json.loads(Path("plan.json").read_text())["members"]
    store_data(tidings, options)
    store_signed_data(tidings, options)
    store_handover(tidings, options)
    store_pending_lease(tidings, options)
    store_results(simulator)
    shutil.copytree(".", HERE / commit)


def freeze(revision: str) -> None:
    resolve = ["git", "rev-parse", "--verify", f"{revision}^{{commit}}"]
    commit = subprocess.run(resolve, cwd=ROOT, stdout=subprocess.PIPE, text=True, check=True).stdout[:7]
    folder = HERE / commit
    if folder.exists():
        sys.exit(f"{folder} exists, and a release is never written again")
    # They are built before `store`, which has no network.
    tidings, _ = programs_of(commit, *PROGRAMS)
    try:
        subprocess.run([sys.executable, HERE / "freeze.py", "--store", commit], check=True)
        write_lists(commit, tidings.parent)
        write_from_sources(commit)
    except BaseException:
        shutil.rmtree(folder, ignore_errors=True)
        raise
    with (HERE / "checksums.txt").open("a") as checksums:
        checksums.write(f"{commit} {checksum(folder)}\n")
    shutil.rmtree(NEXT, ignore_errors=True)
    print(f"{folder} is written")


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["--store", commit]:
            store(commit)
        case [revision] if not revision.startswith("-"):
            freeze(revision)
        case _:
            sys.exit(__doc__)
