#!/usr/bin/env python3
"""Freezes the commit that is checked out as a release: writes tests/releases/COMMIT with the programs of this commit.

It takes no arguments. README.md beside this file says what the folder holds.
"""

import hashlib
import json
import os
import shutil
import subprocess
import sys
import time
from pathlib import Path

from members import HERE, ROOT, TARGET, Member, isolate, releases, run, until

TIDINGS, SIMULATOR = TARGET / "debug/tidings", TARGET / "debug/tidings-sim"

# What people write, and not the programs. It is taken over from the release before.
WRITTEN = ["plan.json", "config", "scenarios", "fields.j2", "reason.j2"]

GOLDEN = {
    "public-names.txt": "tests/public-names.txt",
    "golden/wire": "crates/core/src/wire/golden",
    "golden/data-dir": "tests/data-dir",
}

# Together, these requests use every part of the file of services.
TTL = {"TTL": "1h", "Status": "passing"}
REQUESTS: list[tuple[str, str, object]] = [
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
    ("beta", "/v1/agent/check/register", {"Name": "host", **TTL}),
]


def copy(source: Path, to: Path) -> None:
    to.parent.mkdir(parents=True, exist_ok=True)
    if source.is_dir():
        shutil.copytree(source, to)
    else:
        shutil.copy(source, to)


def store_data() -> None:
    """Writes the data directories of two members, and a recording. Runs in a network namespace."""
    Path("throwaway.key").write_text(run(TIDINGS, "keygen"))
    options = json.loads(Path("plan.json").read_text())["members"]
    alpha = Member(TIDINGS, 0, "alpha", f"{options['alpha']} --data-dir alpha --record member.rec").ready()
    beta = Member(TIDINGS, 1, "beta", f"{options['beta']} --data-dir beta --join {alpha.gossip}").ready()
    members = {"alpha": alpha, "beta": beta}
    for name, path, body in REQUESTS:
        members[name].must("PUT", path, body)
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


def store_results() -> None:
    Path("results").mkdir()
    run(SIMULATOR, "run", "scenarios/plain.toml", "--result", "results/run.json")
    grid = ["--grid", "probe_interval=500ms,1s", "--seeds", "2", "--format", "json"]
    Path("results/sweep.json").write_text(run(SIMULATOR, "sweep", "scenarios/plain.toml", *grid))
    run(SIMULATOR, "tune", "--nodes", "10", "--out", "results/tune.json")


def checksum(folder: Path) -> str:
    """As `frozen.rs` computes it."""
    names = sorted(path.relative_to(folder).as_posix() for path in folder.rglob("*") if path.is_file())
    lines = "".join(f"{hashlib.sha256((folder / name).read_bytes()).hexdigest()}  {name}\n" for name in names)
    return hashlib.sha256(lines.encode()).hexdigest()


def write_lists(commit: str) -> None:
    """Lets the tests write down what they find today."""
    lists = [HERE / commit / name for name in ("data.txt", "surface.txt")]
    for path in lists:
        path.touch()
    tests = ["cargo", "test", "--locked", "--test", "releases", "each_release", "--", "--test-threads", "1"]
    subprocess.run(tests, cwd=ROOT, env={**os.environ, "FREEZE_RELEASE": commit}, check=True)
    for path in lists:
        path.write_text("".join(sorted(set(path.read_text().splitlines(keepends=True)))))


def git(*arguments: str) -> str:
    return subprocess.run(["git", *arguments], cwd=ROOT, stdout=subprocess.PIPE, text=True, check=True).stdout.strip()


def store(folder: Path) -> None:
    isolate()
    for name in WRITTEN:
        copy(HERE / releases()[-1] / name, Path(name))
    for name, source in GOLDEN.items():
        copy(ROOT / source, Path(name))
    store_data()
    store_results()
    shutil.copytree(".", folder)


def freeze() -> None:
    commit = git("rev-parse", "HEAD")[:7]
    folder = HERE / commit
    if folder.exists():
        sys.exit(f"{folder} exists, and a release is never written again")
    if git("status", "--porcelain"):
        sys.exit("the checkout has changes that are not part of the commit; commit or stash them")
    # This builds both programs too.
    subprocess.run(["cargo", "test", "--locked", "--test", "releases", "--no-run"], cwd=ROOT, check=True)
    try:
        subprocess.run([sys.executable, HERE / "freeze.py", "--store", folder], check=True)
        write_lists(commit)
        subprocess.run([sys.executable, "-B", HERE / "rust_api.py", ROOT, folder / "rust"], check=True)
    except (subprocess.CalledProcessError, KeyboardInterrupt):
        shutil.rmtree(folder, ignore_errors=True)
        raise
    with (HERE / "checksums.txt").open("a") as checksums:
        checksums.write(f"{commit} {checksum(folder)}\n")
    print(f"{folder} is written; run cargo test, and commit the result")


if __name__ == "__main__":
    match sys.argv[1:]:
        case []:
            freeze()
        case ["--store", into]:
            store(Path(into))
        case _:
            sys.exit(__doc__)
