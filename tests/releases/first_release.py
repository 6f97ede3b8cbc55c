#!/usr/bin/env python3
"""Starts from the data directories of 0.1.0, and kills the agent while it converts them.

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

from harness.waiting import until
from members import HERE, TODAY, Member, isolate

KILLS = 100
FROZEN = HERE / "948440e"
OPTIONS = json.loads((FROZEN / "plan.json").read_text())["members"]
OLD_FILES = ["state.json", "keyring.json", "offers.json", "view.json"]


def start(name: str) -> Member:
    return Member(TODAY, list(OPTIONS).index(name), name, f"--data-dir {name} {OPTIONS[name]}")


def copy_release() -> None:
    shutil.copyfile(FROZEN / "throwaway.key", "throwaway.key")
    for name in OPTIONS:
        shutil.rmtree(name, ignore_errors=True)
        Path(name).mkdir()
        for file in OLD_FILES:
            shutil.copyfile(FROZEN / name / file, Path(name, file))


def known(member: Member) -> object:
    """What a member has restored."""
    services = member.get("/v1/agent/services").values()
    checks = member.get("/v1/agent/checks").values()
    return [
        member.id(),
        member.get("/v2/keys")["keys"],
        [[one[field] for field in ("ID", "Service", "Address", "Port", "Tags", "Meta", "Weights")] for one in services],
        [[one["CheckID"], one["ServiceID"], one["Type"], one["Notes"]] for one in checks],
    ]


def meet_at_saved_addresses() -> None:
    copy_release()
    members = [start(name) for name in OPTIONS]
    for member in members:
        wait_for_both(member.ready())
    for member in members:
        member.kill()
    print("the members have met at their saved addresses")


def wait_for_both(member: Member) -> None:
    until("both members have met", lambda: len(member.get("/v2/members")["members"]) == len(OPTIONS))


def begin_conversion() -> tuple[Member, float]:
    """Returns when the member has locked its data directory, which it does just before the conversion."""
    copy_release()
    member = start("alpha")
    return member, appearance(Path("alpha/lock"))


def appearance(path: Path) -> float:
    """When a file appears. This loop has no pause, because a conversion takes only milliseconds."""
    end = time.monotonic() + 30
    while not path.exists():
        if time.monotonic() > end:
            sys.exit(f"FAILED: {path} was not written")
    return time.monotonic()


def restored() -> object:
    member = start("alpha").ready()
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
    isolate()
    meet_at_saved_addresses()
    kill_during_conversion(int(sys.argv[1]) if sys.argv[1:] else 1)
