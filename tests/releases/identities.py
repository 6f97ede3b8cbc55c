#!/usr/bin/env python3
"""Upgrades a cluster of the last release and turns identities on, as docs/guides/identities.md says. No call may fail.

Half of the members get their identity with the upgrade, so that members that sign also run beside those of the release.
"""

import signal
import sys
import time
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "system"))

from harness.builds import last_release, program_of
from harness.calls import Caller, healthy_ports, serve
from harness.waiting import until
from members import PATIENCE_S, TODAY, Member, isolate, run

MEMBERS = 4
HTTP_PORTS = [8500 + number for number in range(MEMBERS)]
KEY = "--key-file key"
IDENTITY = "--identity identity-{number}"
# Long enough that members which cannot hear each other would notice it.
CALLS_AFTER_RESTART_S = 2


def start(program: Path, number: int, options: str, is_first: bool = False) -> Member:
    seeds = ",".join(f"127.0.0.1:{7900 + other}" for other in range(MEMBERS) if other != number)
    options = f"--data-dir data-{number} {options.format(number=number)}"
    return Member(program, number, f"m{number}", options if is_first else f"{options} --join {seeds}").ready()


def wait_for_instances() -> None:
    until("all see each instance once", lambda: all(len(healthy_ports(port, "web")) == MEMBERS for port in HTTP_PORTS))


def restart(members: list[Member], number: int, options: str, caller: Caller) -> None:
    """Sends the signal of `systemctl restart`. The instance comes back from the data directory."""
    old = members[number]
    with caller.without(HTTP_PORTS[number]):
        old.process.send_signal(signal.SIGUSR2)
        old.process.wait(PATIENCE_S)
        members[number] = start(TODAY, number, options)
    wait_for_instances()
    time.sleep(CALLS_AFTER_RESTART_S)
    print(f"m{number} runs with {options.format(number=number)}; {len(caller.failures)} calls have failed", flush=True)


def restart_all(members: list[Member], options: str, caller: Caller) -> None:
    ids = [member.id() for member in members]
    for number in range(MEMBERS):
        restart(members, number, options, caller)
    if [member.id() for member in members] != ids:
        sys.exit("FAILED: the id of a member has changed a second time")
    until("no member offends", lambda: all(one.get("/v2/identity").get("offending_members") == 0 for one in members))


def main() -> None:
    released = program_of(last_release())
    isolate()
    Path("key").write_text(run(released, "keygen"))
    members = [start(released, number, KEY, is_first=number == 0) for number in range(MEMBERS)]
    run(TODAY, "ca", "init", "--cluster", "demo", "--dir", "ca")
    for number, member in enumerate(members):
        member.must("POST", "/v2/registrations", {"service": "web", "address": {"host": "127.0.0.1", "port": serve()}})
        run(TODAY, "ca", "issue", f"agent/{member.name}", "--dir", "ca", "--out", f"identity-{number}")
    wait_for_instances()
    caller = Caller("web", HTTP_PORTS, MEMBERS - 1)
    signing = f"{KEY} {IDENTITY} --identity-mode sign"
    for number in range(MEMBERS):
        restart(members, number, KEY if number % 2 else signing, caller)
    for number in range(1, MEMBERS, 2):
        restart(members, number, signing, caller)
    restart_all(members, f"{KEY} {IDENTITY} --identity-mode report", caller)
    restart_all(members, f"{KEY} {IDENTITY} --identity-mode refuse", caller)
    restart_all(members, IDENTITY, caller)
    caller.finish()
    print(run(TODAY, "doctor"), end="")


if __name__ == "__main__":
    main()
