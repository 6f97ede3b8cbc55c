#!/usr/bin/env python3
"""Runs today's program in one cluster with that of the last release.

Four members are upgraded one by one, and rolled back. After each step, every member changes its instances and its tags,
and all must see that. Halfway, a member of each version crashes, and each version changes the key. All this runs a
second time with identities in place of the key: each version then renews a certificate, applies a policy and revokes an
identity. The members also exchange messages: see messages.py. Then a tag and an import cross a member of the release,
and each version imports a region of the other. At last, clients of other registries move between the versions: see
moves.py.
"""

import argparse
import shutil
import signal
import sys
from itertools import permutations
from pathlib import Path
from typing import Any

sys.path.append(str(Path(__file__).resolve().parents[1] / "system"))

from harness.builds import last_release, program_of
from harness.waiting import until
from members import TODAY, Member, isolate, run
from messages import crash_beside_release, exchange_messages
from moves import move_clients

MEMBERS = 4
TAG_BYTES_MAX = 300
# With identities, more messages than a member may have records.
MESSAGES = {"keys": 500, "identities": 50_000}
# Three policies.
ONLY_AGENTS = '[[allow]]\nidentities = ["agent/*"]\nservices = ["*"]\nrights = ["change"]\n'
ALSO_GUESTS = f'{ONLY_AGENTS}[[allow]]\nidentities = ["service/*"]\nservices = ["web"]\n'
WITH_TOPICS = f'{ALSO_GUESTS}topics = ["cache"]\n'


class Cluster:
    """Members with a cluster key."""

    kind = "keys"

    def __init__(self, program: Path) -> None:
        self.folder = self.kind
        Path(self.folder).mkdir()
        self.make_secrets(program)
        self.members = [self.start(number, program, is_first=number == 0) for number in range(MEMBERS)]
        self.ids = [member.id() for member in self.members]
        self.weight = 1
        for number, member in enumerate(self.members):
            member.must("PUT", f"/v2/registrations/{member.name}", instance(member.name, 80 + number))

    def make_secrets(self, program: Path) -> None:
        Path(self.folder, "key").write_text(run(program, "keygen"))

    def secret_of(self, name: str) -> str:
        """The option with which a member gets its secret."""
        return f"--key-file {self.folder}/key"

    def change_secrets(self, member: Member, other: Member) -> None:
        """`other` runs the other version."""
        member.rotate_key()

    def start(self, number: int, program: Path, is_first: bool = False) -> Member:
        seeds = ",".join(f"127.0.0.1:{7900 + other}" for other in range(MEMBERS) if other != number)
        options = f"{self.secret_of(f'm{number}')} --data-dir {self.folder}/{number}"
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
        self.change_tags()
        self.agree(names)
        for member in self.members:
            unread = {name: n for name, n in member.get("/v2/stats")["stats"].items() if n and "malformed" in name}
            if unread:
                sys.exit(f"FAILED: {member.name} could not read everything: {unread}")

    def change_tags(self) -> None:
        """All members set the longest tags. They see those of each other, and keep the same view."""
        before = [generations(member) for member in self.members]
        wanted = {one.name: {"k": f"{one.name}-{self.weight}".ljust(TAG_BYTES_MAX - 2, "x")} for one in self.members}
        for member in self.members:
            member.must("PUT", "/v2/tags", {"tags": wanted[member.name]})
        until("all members see all tags", lambda: all(tags(member) == wanted for member in self.members))
        until("all have the same records", lambda: all(m.get("/v2/agreement")["share"] == 1 for m in self.members))
        until("all views are equal", lambda: len({m.get("/v2/view")["fingerprint"] for m in self.members}) == 1)
        if [generations(member) for member in self.members] != before:
            sys.exit("FAILED: a change of tags began a new generation")

    def crash(self, number: int) -> None:
        crashed = self.members[number]
        crashed.kill()
        self.agree({member.name for member in self.members if member is not crashed})
        self.restart(number, crashed.program)


class IdentityCluster(Cluster):
    """Members with identities and no key. They refuse what is not signed, so each record shows a good signature."""

    kind = "identities"

    def make_secrets(self, program: Path) -> None:
        run(program, "ca", "init", "--cluster", "demo", "--dir", f"{self.folder}/ca")
        for identity in ["operator/ann", *(f"agent/m{number}" for number in range(MEMBERS))]:
            self.issue(program, identity)

    def secret_of(self, name: str) -> str:
        return f"--identity {self.folder}/{name}"

    def change_secrets(self, member: Member, other: Member) -> None:
        self.renew(member, other.program)
        self.hide_and_revoke_guest(member, other)
        self.open_rules(member, other.program)
        self.remove_shared_instance(member, other)

    def change_everywhere(self) -> None:
        super().change_everywhere()
        until("no member offends", lambda: all(one.get("offending_members") == 0 for one in self.identities()))
        until("all have the same rules", lambda: len({str(one["signed_rules"]) for one in self.identities()}) == 1)

    def identities(self) -> list[Any]:
        return [member.get("/v2/identity") for member in self.members]

    def issue(self, program: Path, identity: str, *options: str) -> None:
        out = f"{self.folder}/{identity.split('/')[1]}"
        run(program, "ca", "issue", identity, "--dir", f"{self.folder}/ca", "--out", out, *options)

    def operate(self, program: Path, at: Member, *command: str) -> None:
        run(program, *command, "--identity", f"{self.folder}/ann", "--api", at.http)

    def apply(self, program: Path, at: Member, policy: str) -> None:
        Path("policy.toml").write_text(policy)
        self.operate(program, at, "policy", "apply", "policy.toml")

    def renew(self, member: Member, issuer: Path) -> None:
        def ends() -> set[int]:
            certificates = (one for identity in self.identities() for one in identity["members"])
            return {one["not_after"] for one in certificates if one["member"] == member.name}

        before = ends()
        self.issue(issuer, f"agent/{member.name}", "--valid-for", f"{self.weight}d")
        until(f"all have the new certificate of {member.name}", lambda: len(now := ends()) == 1 and now != before)

    def hide_and_revoke_guest(self, member: Member, other: Member) -> None:
        """The guest and the operator's commands have the version of `member`, and talk to `other`."""
        name, names = f"guest{self.weight}", {one.name for one in self.members}
        self.issue(member.program, f"service/{name}")
        self.apply(member.program, other, ALSO_GUESTS)
        guest = Member(member.program, MEMBERS, name, f"{self.secret_of(name)} --join {other.gossip}").ready()
        rules = other.get("/v2/identity")["rules"]
        until("the guest has the policy", lambda: guest.get("/v2/identity")["rules"] == rules)
        guest.must("POST", "/v2/registrations", {**instance(name, 89), "weight": self.weight})
        self.agree(names | {name})
        self.apply(member.program, other, ONLY_AGENTS)
        self.agree(names)
        self.apply(member.program, other, ALSO_GUESTS)
        self.agree(names | {name})
        self.apply(TODAY, other, ONLY_AGENTS)
        self.agree(names)
        self.apply(TODAY, other, WITH_TOPICS)
        self.agree(names | {name})
        self.operate(member.program, other, "revoke", f"service/{name}")
        self.agree(names)
        until("all have dropped the guest", lambda: all(name not in generations(one) for one in self.members))
        guest.kill()

    def open_rules(self, member: Member, program: Path) -> None:
        """A member of the other version has nothing but the file of rules of `member`."""
        rules = member.get("/v2/identity")["rules"]
        saved, copy = Path(self.folder, member.name[1:], "rules.jsonl"), Path(self.folder, f"alone{self.weight}")
        until(f"{member.name} has saved the rules", lambda: str(rules["signed_at_ms"]) in saved.read_text())
        copy.mkdir()
        shutil.copy(saved, copy)
        alone = Member(program, MEMBERS + 1, "alone", f"{self.secret_of(member.name)} --data-dir {copy}").ready()
        if alone.get("/v2/identity")["rules"] != rules:
            sys.exit(f"FAILED: the other version does not read the rules that {member.name} has saved")
        alone.stop()

    def remove_shared_instance(self, holder: Member, other: Member) -> None:
        """The removal travels as a signed statement."""
        names = {member.name for member in self.members}
        service = {"ID": "shared", "Service": "web", "Port": 88, "Weights": {"Passing": self.weight, "Warning": 1}}
        holder.must("PUT", "/v1/catalog/register", {"Node": "outside", "Address": "127.0.0.9", "Service": service})
        self.agree(names | {"outside/shared"})
        other.must("PUT", "/v1/catalog/deregister", {"Node": "outside", "ServiceID": "shared"})
        self.agree(names)


def instance(name: str, port: int) -> dict[str, object]:
    return {"service": "web", "id": name, "address": {"host": "127.0.0.1", "port": port}}


def healthy(member: Member) -> dict[str, int]:
    instances = member.get("/v2/instances?healthy=true")["instances"]
    return {one["record"]["id"]: one["record"]["weight"] for one in instances}


def tags(member: Member) -> dict[str, dict[str, str]]:
    return {one["member"]: one["tags"] for one in member.get("/v2/members")["members"] if one["tags"]}


def generations(member: Member) -> dict[str, str]:
    return {one["member"]: one["generation"] for one in member.get("/v2/members")["members"]}


def start_abroad(program: Path) -> Member:
    return Member(program, 3, "abroad", "--cluster us --datacenter us --export * --service name=web,addr=:80").ready()


def has_import(member: Member) -> bool:
    return member.ask("GET", "/v2/services/web?dc=us")[0] == 200


def pass_on_tags(released: Path) -> None:
    """The owner of a tag is stopped before another member joins, so only the released member can tell the tag."""
    old = Member(released, 0, "old", "").ready()
    owner = Member(TODAY, 1, "owner", f"--join {old.gossip} --tags role=replica").ready()
    owner.must("POST", "/v2/tags", {"set": {"role": "primary"}})
    until("the released member has the record", lambda: owner.get("/v2/agreement")["agreeing"] == 2)
    owner.process.send_signal(signal.SIGSTOP)
    late = Member(TODAY, 2, "late", f"--join {old.gossip}").ready()
    until("the tag has crossed the released member", lambda: tags(late) == {"owner": {"role": "primary"}})
    if tags(old) != tags(late):
        sys.exit(f"FAILED: the released member shows the tags {tags(old)}")
    owner.process.send_signal(signal.SIGCONT)
    owner.stop()
    until("the released member reads a leave message with tags", lambda: "owner" not in generations(old))
    late.stop()
    old.stop()
    print("a tag has crossed a member of the release", flush=True)


def pass_on_imports(released: Path) -> None:
    """The gateway is stopped before another member joins, so only the released member can pass the import on."""
    abroad = start_abroad(TODAY)
    old = Member(released, 0, "old", "").ready()
    gateway = Member(TODAY, 1, "gateway", f"--join {old.gossip} --datacenter eu --peer us=http://{abroad.http}").ready()
    until("the gateway has the import", lambda: has_import(gateway))
    until("the released member has the records", lambda: gateway.get("/v2/agreement")["agreeing"] == 2)
    gateway.process.send_signal(signal.SIGSTOP)
    late = Member(TODAY, 2, "late", f"--join {old.gossip}").ready()
    until("the import has crossed the released member", lambda: has_import(late))
    if old.get("/v2/view")["instances"] or old.get("/v1/catalog/services"):
        sys.exit("FAILED: the released member shows an import among the instances of its own region")
    until("the released member shows the import", lambda: has_import(old))
    gateway.process.send_signal(signal.SIGCONT)
    for member in (gateway, late, old, abroad):
        member.stop()
    print("an import has crossed a member of the release", flush=True)


def link_regions(released: Path) -> None:
    """Each version imports a region of the other, and follows its changes."""
    for exporter, importer in [(released, TODAY), (TODAY, released)]:
        link_region(start_abroad(exporter), importer)
    print("each version has imported a region of the other", flush=True)


def link_region(abroad: Member, importer: Path) -> None:
    gateway = Member(importer, 1, "gateway", f"--datacenter eu --peer us=http://{abroad.http}").ready()
    until("the gateway has the import", lambda: has_import(gateway))
    abroad.must("PUT", "/v2/registrations/late", instance("late", 81))
    until("the gateway has the change", lambda: len(gateway.get("/v2/instances?dc=us")["instances"]) == 2)
    gateway.stop()
    abroad.stop()


def upgrade_and_roll_back(released: Path, kind: type[Cluster]) -> None:
    cluster = kind(released)
    cluster.change_everywhere()
    for step, program in [("upgrade", TODAY), ("rollback", released)]:
        for number in range(MEMBERS):
            cluster.restart(number, program)
            print(f"{step} of m{number}, with {cluster.kind}", flush=True)
            if number + 1 == MEMBERS // 2:
                count = MESSAGES[cluster.kind] if step == "upgrade" else MESSAGES[Cluster.kind]
                exchange_messages(cluster.members, count)
                cluster.change_everywhere()
                print(f"{count} messages in the mixed cluster", flush=True)
                for one, other in permutations([0, MEMBERS - 1]):
                    cluster.crash(one)
                    cluster.change_secrets(cluster.members[one], cluster.members[other])
                    cluster.change_everywhere()
                print(f"a crash and new {cluster.kind} at a member of each version", flush=True)
    for member in cluster.members:
        member.stop()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", choices=["keys", "identities", "moves"], help="only this part")
    only = parser.parse_args().only
    released = program_of(last_release())
    isolate()
    if only in (None, "keys"):
        upgrade_and_roll_back(released, Cluster)
        crash_beside_release(released)
        pass_on_tags(released)
        pass_on_imports(released)
        link_regions(released)
    if only in (None, "identities"):
        upgrade_and_roll_back(released, IdentityCluster)
    if only in (None, "moves") and (failed := move_clients(released)):
        sys.exit(f"FAILED: {len(failed)} checks with clients that move")
    print("the mixed cluster passed")


if __name__ == "__main__":
    main()
