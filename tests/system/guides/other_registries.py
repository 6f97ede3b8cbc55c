#!/usr/bin/env python3
"""Starts an agent with the settings of each guide that moves from etcd, Eureka, Nacos or ZooKeeper.

    tests/system/guides/other_registries.py BINARY

A client then uses the address that the guide names. .ci/full conformance tests faults during a move from
etcd or Consul. Needs Linux, unshare, ip (iproute2) and etcd, which root installs with apt. Takes a few seconds.
"""

import base64
import contextlib
import re
import subprocess
import sys
import tempfile
import textwrap
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import urlsplit

sys.dont_write_bytecode = True
sys.path.append(str(Path(__file__).resolve().parents[1]))

from harness import etcd
from harness.agents import Agent, Answer, Process, ask
from harness.endpoint import NACOS_PORT, ZOOKEEPER_PORT, Endpoint
from harness.hosts import only_loopback, shell
from harness.nacos import NacosConnection
from harness.packages import need
from harness.waiting import until
from harness.zookeeper import Session

GUIDES = Path(__file__).resolve().parents[3] / "docs/interfaces"
SERVER = "127.0.0.1:8080"
ETCD_PORT = 2379


class Guide:
    """The steps of one page for a move, and a folder for the files of its agent."""

    def __init__(self, name: str, program: str, work: Path) -> None:
        self.text = (GUIDES / f"{name}.md").read_text().split("\n## Move from ")[1].split("\n## ")[0]
        self.program = program
        self.work = work / name
        self.work.mkdir()

    def blocks(self, language: str) -> list[str]:
        return [textwrap.dedent(block) for block in re.findall(rf"```{language}\n(.*?) *```", self.text, re.DOTALL)]

    def find(self, pattern: str) -> str:
        [found] = re.findall(pattern, self.text)
        return str(found)

    def client(self, usual_port: int) -> Endpoint:
        """A client at the address with which the guide restarts the programs."""
        return Endpoint("a", port_offset=int(self.find(r"`127\.0\.0\.1:(\d+)`")) - usual_port)

    @contextlib.contextmanager
    def agent(self, *options: str) -> Iterator[None]:
        """Checks all settings of the guide, and runs an agent with them."""
        settings = self.work / "tidings.toml"
        settings.write_text("".join(self.blocks("toml")))
        check = [self.program, "config", "check", "--config", str(settings)]
        subprocess.run(check, env={"TIDINGS_HTTP": "127.0.0.1:8500"}, stdout=subprocess.DEVNULL, timeout=20, check=True)
        words = ["--cluster", "demo", "--config", "tidings.toml", "--data-dir", "data", *options]
        with Agent(self.program, "a", *words, log=self.work / "agent.log", cwd=self.work) as agent:
            agent.wait_until_ready()
            yield

    def lists_the_server(self) -> None:
        def is_listed() -> bool:
            command = [self.program, "get", "web"]
            done = subprocess.run(command, env={}, capture_output=True, text=True, timeout=20, check=False)
            return any(SERVER in line and "passing" in line for line in done.stdout.splitlines())

        until(f"tidings get web lists the server of {self.work.name}", is_listed)


def from_etcd(guide: Guide) -> None:
    def at_etcd(call: str, **fields: str) -> Answer:
        encoded = {name: base64.b64encode(text.encode()).decode() for name, text in fields.items()}
        return ask(ETCD_PORT, f"/v3/kv/{call}", "POST", encoded)

    # One server answers at all addresses that the guide imports from.
    for host in re.findall(rf"http://([\d.]+):{ETCD_PORT}", guide.text):
        shell(f"ip address add {host}/32 dev lo")
    command = ["etcd", *(f"--{kind}-client-urls=http://0.0.0.0:{ETCD_PORT}" for kind in ["listen", "advertise"])]
    with Process(command, guide.work / "etcd.log", cwd=guide.work) as server:
        value = f'{{"Addr": "{SERVER}"}}'
        server.wait_until("etcd takes a key", lambda: at_etcd("put", key="/services/web/1", value=value).status == 200)
        with guide.agent():
            guide.lists_the_server()
            etcd.put(guide.client(8500), "/services/moved/1", value)
            until("the agent's key is in etcd", lambda: "kvs" in at_etcd("range", key="/services/moved/1").body)


def from_eureka(guide: Guide) -> None:
    (guide.work / "actuator").mkdir()
    (guide.work / "actuator/health").write_text("UP")
    server = [sys.executable, "-m", "http.server", "8080", "--bind", "127.0.0.1"]
    with Process(server, guide.work / "server.log", cwd=guide.work) as web:
        web.wait_until("the server answers", lambda: ask(8080, "/actuator/health").status == 200)
        with guide.agent("--eureka"):
            guide.lists_the_server()
            zone = urlsplit(guide.find(r"defaultZone: (\S+)"))
            [instance] = ask(zone.port or 80, f"{zone.path}apps/WEB").body["application"]["instance"]
            assert instance["status"] == "UP", instance


def from_nacos(guide: Guide) -> None:
    with guide.agent(), contextlib.closing(NacosConnection(guide.client(NACOS_PORT))) as connection:
        connection.register("web", SERVER)
        guide.lists_the_server()


def from_zookeeper(guide: Guide) -> None:
    with guide.agent():
        session = Session()
        assert session.connect(guide.client(ZOOKEEPER_PORT))
        session.create("/services/web/1", SERVER)
        guide.lists_the_server()
        session.close()


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    need("etcd")
    only_loopback()
    program = str(Path(sys.argv[1]).resolve())
    with tempfile.TemporaryDirectory() as work:
        for follow in [from_etcd, from_eureka, from_nacos, from_zookeeper]:
            name = follow.__name__.removeprefix("from_")
            follow(Guide(name, program, Path(work)))
            print(f"{name}.md passed")


if __name__ == "__main__":
    main()
