#!/usr/bin/env python3
"""Upgrades from 0.1.0, whose files must be converted and whose members cannot be in today's cluster.

first_release.py [SEED]
"""

import json
import random
import shutil
import sys
import time
from collections import Counter
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "system"))

from harness.builds import FIRST_RELEASE, program_of
from harness.waiting import until
from members import HERE, TODAY, Member, isolate, run

KILLS = 100
FROZEN = HERE / FIRST_RELEASE
OPTIONS = json.loads((FROZEN / "plan.json").read_text())["members"]
OLD_FILES = ["state.json", "keyring.json", "offers.json", "view.json"]


def start(program: Path, name: str, more: str = "") -> Member:
    return Member(program, list(OPTIONS).index(name), name, f"--data-dir {name} {OPTIONS[name]} {more}")


def copy_release() -> None:
    shutil.copyfile(FROZEN / "throwaway.key", "throwaway.key")
    for name in OPTIONS:
        shutil.rmtree(name, ignore_errors=True)
        Path(name).mkdir()
        for file in OLD_FILES:
            shutil.copyfile(FROZEN / name / file, Path(name, file))


def known(member: Member) -> object:
    """What a member has restored, in the words that both versions use."""
    services = member.get("/v1/agent/services").values()
    checks = member.get("/v1/agent/checks").values()
    return [
        member.id(),
        member.get("/v2/keys")["keys"],
        [[one[field] for field in ("ID", "Service", "Address", "Port", "Tags", "Meta", "Weights")] for one in services],
        [[one["CheckID"], one["ServiceID"], one["Type"], one["Notes"]] for one in checks],
    ]


def upgrade_all_and_roll_back(released: Path) -> None:
    copy_release()
    found = []
    # At the first start, the members have only their saved addresses. The old release may forget those.
    seeds = "--join 127.0.0.1:7900,127.0.0.1:7901"
    for program, more in [(TODAY, ""), (released, seeds), (TODAY, seeds)]:
        members = [start(program, name, more) for name in OPTIONS]
        for member in members:
            wait_for_both(member.ready())
        found.append([known(member) for member in members])
        if program == released:
            members[0].must("PUT", "/v1/agent/service/register", {"Name": "late", "Address": "127.0.0.1", "Port": 1})
            found.append([known(member) for member in members])
        for member in members:
            member.kill()
    for today, old in [(found[0], found[1]), (found[3], found[2])]:
        if today != old:
            sys.exit(f"FAILED: today's members have {today}, and the old ones {old}")
    print("upgrade, rollback and a second upgrade keep ids, keys, registrations and checks")


def wait_for_both(member: Member) -> None:
    until("both members have met", lambda: len(member.get("/v2/members")["members"]) == len(OPTIONS))


def meet(released: Path, options: str) -> None:
    """Today's member names the old release, whichever of the two joins the other."""
    for programs in [(released, TODAY), (TODAY, released)]:
        seed = Member(programs[0], 0, "seed", options).ready()
        joiner = Member(programs[1], 1, "joiner", f"{options} --join {seed.gossip} --join-timeout 5s")
        log = wait_for_warning(seed if programs[0] == TODAY else joiner)
        if "cluster key" in log:
            sys.exit(f"FAILED: the key is blamed:\n{log}")
        seed.kill()
        joiner.kill()
    print(f"a member of the old release is named {'with' if options else 'without'} a key")


def wait_for_warning(member: Member) -> str:
    until(f"{member.name} names the release", lambda: "the release 0.1.0" in member.log.read_text())
    time.sleep(1)
    return member.log.read_text()


def begin_conversion() -> tuple[Member, float]:
    """Returns when the member has locked its data directory, which it does just before the conversion."""
    copy_release()
    member = start(TODAY, "alpha")
    return member, appearance(Path("alpha/lock"))


def appearance(path: Path) -> float:
    """When a file appears. This loop has no pause, because a conversion takes only milliseconds."""
    end = time.monotonic() + 30
    while not path.exists():
        if time.monotonic() > end:
            sys.exit(f"FAILED: {path} was not written")
    return time.monotonic()


def restored() -> object:
    member = start(TODAY, "alpha").ready()
    found = known(member)
    member.kill()
    peers = [line for line in Path("alpha/member.jsonl").read_text().splitlines() if '"peer"' in line]
    files = [Path("alpha", file).read_bytes() for file in [*OLD_FILES, "view.jsonl"]]
    return [found, [json.loads(line)["entry"] for line in peers], files]


def kill_during_conversion(seed: int) -> None:
    spans = []
    for _ in range(5):
        member, began = begin_conversion()
        spans.append(appearance(Path("alpha/view.json.converted")) - began)
        member.kill()
    span, whole = sorted(spans)[2], restored()
    moments, converted = random.Random(seed), Counter[int]()
    while sum(converted[files] for files in range(len(OLD_FILES))) < KILLS:
        if converted.total() > 10 * KILLS:
            sys.exit(f"FAILED: too few kills come before the end of the conversion: {converted}")
        member, began = begin_conversion()
        time.sleep(moments.uniform(0, span))
        member.kill()
        converted[len(list(Path("alpha").glob("*.converted")))] += 1
        if (found := restored()) != whole:
            sys.exit(f"FAILED with the seed {seed}: {found} is not {whole}")
    print(f"kills within {span * 1000:.0f} ms lost nothing; by files converted before: {sorted(converted.items())}")


if __name__ == "__main__":
    old = program_of(FIRST_RELEASE)
    isolate()
    upgrade_all_and_roll_back(old)
    Path("key").write_text(run(TODAY, "keygen"))
    meet(old, "--key-file key")
    meet(old, "")
    kill_during_conversion(int(sys.argv[1]) if sys.argv[1:] else 1)
