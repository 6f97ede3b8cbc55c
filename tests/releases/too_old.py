#!/usr/bin/env python3
"""Today's member refuses one of 0.1.4, and its log names the way to upgrade: with a key, with identities and without.

An old member that the last release has admitted stays in the cluster, and today's member warns of it.
"""

import sys
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "system"))

from harness.builds import TOO_OLD_RELEASE, last_release, program_of
from harness.waiting import until
from members import PATIENCE_S, TODAY, Member, isolate, run

SECRETS = {"no key": "", "a key": "--key-file key", "identities": "--identity {name}"}
ADVICE = "upgrade that member to 0.1.6 first"


def make_secrets(program: Path) -> None:
    Path("key").write_text(run(program, "keygen"))
    run(program, "ca", "init", "--cluster", "demo", "--dir", "ca")
    for name in ("old", "last", "new"):
        run(program, "ca", "issue", f"agent/{name}", "--dir", "ca", "--out", name)


def start(program: Path, number: int, name: str, secret: str, seed: Member | None = None) -> Member:
    joining = f"--join {seed.gossip} --join-timeout 3s" if seed else ""
    return Member(program, number, name, f"{secret.format(name=name)} {joining}")


def names(member: Member) -> set[str]:
    return {one["member"] for one in member.get("/v2/members")["members"] if one["state"] == "reachable"}


def wait_for_warning(new: Member, words: str) -> None:
    def lines() -> list[str]:
        return [line for line in new.log.read_text().splitlines() if words in line and ADVICE in line]

    until(f"the log says '{words}'", lines)
    print(f"  {lines()[0]}", flush=True)


def refuse(seed_program: Path, joining_program: Path, secret: str) -> None:
    """One of the two is too old. The second cannot join, and ends."""
    seed = start(seed_program, 0, "new" if seed_program == TODAY else "old", secret).ready()
    joiner = start(joining_program, 1, "new" if joining_program == TODAY else "old", secret, seed)
    wait_for_warning(seed if seed.program == TODAY else joiner, "too old for this release, and is refused")
    if joiner.process.wait(PATIENCE_S) == 0 or names(seed) != {seed.name}:
        sys.exit(f"FAILED: {joiner.name} has joined {seed.name}:\n{joiner.log.read_text()}")
    seed.stop()


def join_beside_admitted(old: Path, last: Path, secret: str) -> None:
    seed = start(last, 0, "last", secret).ready()
    admitted = start(old, 1, "old", secret, seed).ready()
    new = start(TODAY, 2, "new", secret, seed).ready()
    members = [new, admitted, seed]
    wait_for_warning(new, "too old for this release")
    until("all reach each other", lambda: all(len(names(member)) == len(members) for member in members))
    for member in members:
        member.stop()


def main() -> None:
    old, last = program_of(TOO_OLD_RELEASE), program_of(last_release())
    isolate()
    make_secrets(old)
    for kind, secret in SECRETS.items():
        print(f"with {kind}:", flush=True)
        refuse(TODAY, old, secret)
        refuse(old, TODAY, secret)
        join_beside_admitted(old, last, secret)


if __name__ == "__main__":
    main()
