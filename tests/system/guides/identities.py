#!/usr/bin/env python3
"""Runs the commands of both pages on identities as they are written, on three hosts of harness/hosts.py.

    tests/system/guides/identities.py BINARY

Needs root, Linux, ip (iproute2), nft (nftables) and OpenSSL 3. Takes half a minute.
"""

import os
import re
import sys
import time
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.append(str(Path(__file__).resolve().parents[1]))

from harness.agents import Process
from harness.hosts import Host, Network, inside, isolate
from harness.waiting import until

DOCS = Path(__file__).resolve().parents[3] / "docs"
GUIDE = (DOCS / "guides/identities.md").read_text() + (DOCS / "reference/identities.md").read_text()
# The hosts have no SSH server. The folder of each has the name of its address.
PRELUDE = 'scp() { local to="${*: -1}"; cp "${@:1:$#-1}" "../${to%:}"; }\nsudo() { "$@"; }\n'
FEW_SECONDS = 3

not_run = set(re.findall(r"```sh\n(.*?)```", GUIDE, re.DOTALL))


def blocks(heading: str) -> list[str]:
    section = GUIDE.split(f"\n## {heading}\n")[1].split("\n## ")[0]
    return re.findall(r"```\w+\n(.*?)```", section, re.DOTALL)


def run(host: Host, script: str, functions: str = "") -> None:
    not_run.discard(script)
    folder = host.network.dir / host.ip
    command = ["bash", "-ec", PRELUDE + functions + script]
    path = {"PATH": f"{host.network.dir}:{os.environ['PATH']}"}
    with inside(host.namespace), Process(command, folder / "log", path, folder) as shell:
        if shell.wait(60) != 0:
            sys.exit(f"FAILED at {host.ip}:\n{script}")


def wait_for(hosts: list[Host], service: str, count: int) -> None:
    def has_them(host: Host) -> bool:
        found = host.passing(service)
        return found is not None and len(found) == count

    until(f"all see {count} of {service}", lambda: all(map(has_them, hosts)))


def start_agents(hosts: list[Host]) -> None:
    settings, start, look = blocks("Start the agents")
    for host, name in zip(hosts, ["one", "two", "three"], strict=True):
        (host.network.dir / host.ip / "tidings.toml").write_text(settings.replace('"one"', f'"{name}"'))
        run(host, start.replace("--name one", f"--name {name}"))
    until("all three run", lambda: all((host.http("/v2/members") or "").count('"agent/') == 3 for host in hosts))
    run(hosts[0], look)


def change_authority(host: Host) -> None:
    steps = blocks("Change the authority")
    for step in steps:
        run(host, step, functions=steps[0].split("tidings ca init")[0])
        time.sleep(FEW_SECONDS)


def follow_guide(hosts: list[Host]) -> None:
    one, two, _ = hosts
    run(one, *blocks("Make an authority"))
    start_agents(hosts)
    [service] = blocks("Run a service")
    run(two, service + "echo $! >web.pid")
    not_run.remove(service)
    wait_for(hosts, "web", 1)
    run(one, *blocks("Allow more"))
    run(one, *blocks("Renew"))
    revoke, issue = blocks("Revoke")
    run(one, revoke)
    wait_for(hosts, "web", 0)
    run(two, "kill -KILL $(cat web.pid)")
    run(one, issue)
    run(two, service.replace("web:", "web-admin:").replace("8080", "8081"))
    wait_for(hosts, "web-admin", 1)
    change_authority(one)
    run(one, *blocks("Other authorities"))
    run(one, service.replace("web", "db").replace("8080", "8082"))
    wait_for(hosts, "db", 1)
    wait_for(hosts, "web-admin", 1)
    run(one, "tidings doctor")


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    isolate()
    with Network(sys.argv[1]) as network:
        (network.dir / "tidings").symlink_to(network.binary)
        hosts = [Host(network, f"10.0.0.{number}") for number in (1, 2, 3)]
        for host in hosts:
            (network.dir / host.ip).mkdir()
        follow_guide(hosts)
    if not_run:
        sys.exit(f"FAILED: no test runs {not_run}")
    print("the guide for identities passed")


if __name__ == "__main__":
    main()
