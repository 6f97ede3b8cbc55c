#!/usr/bin/env python3
"""Runs today's program in one cluster with that of each release since f32790b, with a key.

Four members are upgraded one by one, and rolled back. After each step, every member changes its instances, and all must
see that. Halfway, a member of each version crashes, and each version changes the key.
"""

import sys
from pathlib import Path

from members import FIRST_RELEASE, TODAY, Member, isolate, program_of, releases, run, until

MEMBERS = 4


class Cluster:
    def __init__(self, folder: str, program: Path) -> None:
        self.folder = folder
        Path(folder).mkdir()
        Path(folder, "key").write_text(run(program, "keygen"))
        self.members = [self.start(number, program, is_first=number == 0) for number in range(MEMBERS)]
        self.ids = [member.id() for member in self.members]
        self.weight = 1
        for number, member in enumerate(self.members):
            member.must("PUT", f"/v2/registrations/{member.name}", instance(member.name, 80 + number))

    def start(self, number: int, program: Path, is_first: bool = False) -> Member:
        seeds = ",".join(f"127.0.0.1:{7900 + other}" for other in range(MEMBERS) if other != number)
        options = f"--key-file {self.folder}/key --data-dir {self.folder}/{number}"
        return Member(program, number, f"m{number}", options if is_first else f"{options} --join {seeds}").ready()

    def restart(self, number: int, program: Path) -> None:
        self.members[number].stop()
        self.members[number] = self.start(number, program)
        if self.members[number].id() != self.ids[number]:
            sys.exit(f"FAILED: m{number} has another id")
        # Its instance comes from its data directory.
        self.agree({member.name for member in self.members})
        self.change_everywhere()

    def agree(self, ids: set[str]) -> None:
        """Waits until each running member has exactly these healthy instances, with the present weight."""
        wanted = dict.fromkeys(ids, self.weight)
        running = [member for member in self.members if member.process.poll() is None]
        until(f"all members see {wanted}", lambda: all(healthy(member) == wanted for member in running))

    def change_everywhere(self) -> None:
        self.weight += 1
        names = {member.name for member in self.members}
        for member in self.members:
            member.must("PUT", f"/v2/registrations/{member.name}/weight", {"weight": self.weight})
            # This record is too large for a datagram, so it travels over a stream.
            large = {**instance(f"{member.name}-large", 90), "weight": self.weight, "meta": {"text": "x" * 900}}
            member.must("POST", "/v2/registrations", large)
        self.agree(names | {f"{name}-large" for name in names})
        for member in self.members:
            member.must("DELETE", f"/v2/registrations/{member.name}-large")
        self.agree(names)
        for member in self.members:
            unread = {name: n for name, n in member.get("/v2/stats")["stats"].items() if n and "malformed" in name}
            if unread:
                sys.exit(f"FAILED: {member.name} could not read everything: {unread}")

    def crash(self, number: int) -> None:
        crashed = self.members[number]
        crashed.kill()
        self.agree({member.name for member in self.members if member is not crashed})
        self.restart(number, crashed.program)


def instance(name: str, port: int) -> dict[str, object]:
    return {"service": "web", "id": name, "address": {"host": "127.0.0.1", "port": port}}


def healthy(member: Member) -> dict[str, int]:
    instances = member.get("/v2/instances?healthy=true")["instances"]
    return {one["record"]["id"]: one["record"]["weight"] for one in instances}


def upgrade_and_roll_back(commit: str, released: Path) -> None:
    cluster = Cluster(commit, released)
    cluster.change_everywhere()
    for step, program in [("upgrade", TODAY), ("rollback", released)]:
        for number in range(MEMBERS):
            cluster.restart(number, program)
            print(f"{commit}: {step} of m{number}", flush=True)
            if number + 1 == MEMBERS // 2:
                for one in (0, MEMBERS - 1):
                    cluster.crash(one)
                    cluster.members[one].rotate_key()
                    cluster.change_everywhere()
                print(f"{commit}: a crash and a new key at a member of each version", flush=True)
    for member in cluster.members:
        member.stop()


if __name__ == "__main__":
    programs = {commit: program_of(commit) for commit in releases() if commit != FIRST_RELEASE}
    isolate()
    for commit, program in programs.items():
        upgrade_and_roll_back(commit, program)
    print("the mixed cluster passed")
