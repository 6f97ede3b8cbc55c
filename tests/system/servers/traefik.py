#!/usr/bin/env python3
"""Traefik routes by the tags in Consul's catalog, and stops calling an instance that drains or is in maintenance.

    tests/system/servers/traefik.py TIDINGS
"""

import signal
import sys
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1]))

from harness.agents import HTTP_PORT, NO_ANSWER, ask
from harness.machine import Machine, agent_at
from harness.packages import from_conda_forge
from harness.waiting import until

VERSION = "3.7.1"
SITE, FIRST_BACKEND = 8000, 9000
OPTIONS = [
    "--global.checkNewVersion=false",
    "--global.sendAnonymousUsage=false",
    f"--entryPoints.site.address=127.0.0.1:{SITE}",
    f"--providers.consulCatalog.endpoint.address=127.0.0.1:{HTTP_PORT}",
    "--providers.consulCatalog.watch=true",
]


def add_backend(machine: Machine, number: int) -> None:
    """Registers it at the agent with the same number."""
    name, port = f"web-{number}", FIRST_BACKEND + number
    machine.start(name, sys.executable, str(Path(__file__).resolve().with_name("backend.py")), name, str(port))
    check = {"HTTP": f"http://127.0.0.1:{port}/", "Interval": "1s"}
    tags = ["traefik.http.routers.shop.rule=Host(`shop.example.com`)"]
    service = {"Name": "web", "ID": name, "Address": "127.0.0.1", "Port": port, "Tags": tags, "Check": check}
    agent_at(number).call("PUT", "/v1/agent/service/register", service)


def answers(calls: int) -> set[str]:
    return {ask(SITE, "/", headers={"Host": "shop.example.com"}).text.strip() for _ in range(calls)}


def expect(after: str, *numbers: int) -> None:
    """All backends go on answering, so only the agent can have told Traefik."""
    names = {f"web-{number}" for number in numbers}
    seconds = until(f"Traefik calls {names} after {after}", lambda: answers(12) == names, every=0.2, despite=NO_ANSWER)
    assert (later := answers(60)) == names, later
    print(f"{seconds:.1f} s after {after}, 60 of 60 calls go to {', '.join(sorted(names))}")


def main() -> None:
    traefik = from_conda_forge("traefik", VERSION)
    with Machine(sys.argv[1]) as machine:
        agents = [machine.start_agent(number, "--drain-delay", "60s") for number in range(3)]
        add_backend(machine, 0)
        add_backend(machine, 1)
        machine.start("traefik", traefik, *OPTIONS)
        expect("its start", 0, 1)
        add_backend(machine, 2)
        expect("a registration", 0, 1, 2)
        agent_at(2).set_maintenance("web-2")
        expect("maintenance", 0, 1)
        agent_at(2).set_maintenance("web-2", is_on=False)
        expect("its end", 0, 1, 2)
        agents[1].send_signal(signal.SIGTERM)
        expect("another agent began to drain", 0, 2)
        agents[0].send_signal(signal.SIGTERM)
        expect("its own agent began to drain", 2)
        assert len(agent_at(0).get("/v1/health/service/web")) == 3, "the drains have ended too early for this test"


if __name__ == "__main__":
    main()
