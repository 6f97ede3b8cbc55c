#!/usr/bin/env python3
"""Counts the requests that a rolling deployment under `tidings run` loses behind each proxy of the manual.

    tests/system/servers/deployment.py TIDINGS [OPTION OF tidings run ...]

The programs end at once on SIGTERM. The configurations are read from docs/interfaces/dns.md and contrib/templates.
Needs HAProxy, nginx, Caddy, and the right to make a network namespace, in which everything runs.
"""

import contextlib
import re
import signal
import sys
import tempfile
import threading
from collections import Counter
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple

sys.path.append(str(Path(__file__).resolve().parents[1]))

from harness.agents import HTTP_PORT, NO_ANSWER, Agent, Process, ask
from harness.hosts import only_loopback, shell
from harness.waiting import until

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[2]
SITE, BACKENDS, REQUEST_EVERY_S = 8000, 3, 0.01
FAILED = "failed"


class Proxy(NamedTuple):
    name: str
    command: str
    reload: str
    template: str
    # The whole configuration, around the manual's lines for DNS, or around the file `made` of the template.
    for_dns: str
    for_template: str


HAPROXY = f"""global
    stats socket unix@admin.sock level admin expose-fd listeners
defaults
    mode http
    timeout connect 1s
    timeout client 10s
    timeout server 10s
frontend site
    bind 127.0.0.1:{SITE}
    default_backend web
"""
NGINX = "pid pid; error_log stderr; daemon off; events {} http { access_log off; %s server { listen %d; location / { %s } } }"
PROXIES = [
    Proxy(
        "HAProxy",
        "haproxy -W -f config -f made -p pid",
        "sh -c 'kill -USR2 $(cat pid)'",
        "haproxy.cfg.j2",
        HAPROXY + "%s",
        HAPROXY,
    ),
    Proxy(
        "nginx",
        "nginx -p . -c config",
        "nginx -p . -c config -s reload",
        "nginx.conf.j2",
        NGINX % ("", SITE, "%s"),
        NGINX % ("include made;", SITE, "proxy_pass http://web;"),
    ),
    Proxy(
        "Caddy",
        "caddy run --config config --adapter caddyfile",
        "caddy reload --config config --adapter caddyfile",
        "Caddyfile.j2",
        f":{SITE} {{\n%s}}\n",
        "import made\n",
    ),
]


def config_for_dns(proxy: Proxy) -> str:
    manual = (ROOT / "docs/interfaces/dns.md").read_text()
    [lines] = re.findall(rf"(?s)### {proxy.name}\n+```\n(.*?)```", manual)
    return proxy.for_dns % lines


class Site(contextlib.ExitStack):
    """An agent and the programs of `web`."""

    def __init__(self, tidings: str, options: list[str]) -> None:
        super().__init__()
        self.tidings, self.options = tidings, options
        self.folder = Path(self.enter_context(tempfile.TemporaryDirectory()))
        self.env = {"HOME": str(self.folder), "CADDY_SITE": f":{SITE}"}

    def start(self, name: str, command: list[str]) -> Process:
        return self.enter_context(Process(command, self.folder / f"{name}.log", self.env, self.folder))

    def start_program(self, number: int) -> Process:
        """A records have no ports, so each program has an address of its own."""
        name, ip = f"web-{number}", f"127.0.1.{number + 1}"
        run = [self.tidings, "run", f"name=web,addr={ip}:8080", "--name", name, *self.options]
        return self.start(name, [*run, "--", sys.executable, str(HERE / "backend.py"), name, "8080", ip])

    def start_proxy(self, proxy: Proxy, way: str) -> None:
        if way == "DNS":
            (self.folder / "config").write_text(config_for_dns(proxy))
            (self.folder / "made").touch()
        else:
            (self.folder / "config").write_text(proxy.for_template)
            made = f"{ROOT / 'contrib/templates' / proxy.template}:made"
            assert self.start("first-template", [self.tidings, "template", made, "--once"]).wait(30) == 0
            self.start("template", [self.tidings, "template", f"{made}:{proxy.reload}"])
        self.callback(self.start("proxy", proxy.command.split()).stop, signal.SIGTERM)


def call() -> str:
    """The name of the program that has answered, or why the request has failed."""
    try:
        answer = ask(SITE, "/", seconds=8)
    except NO_ANSWER as error:
        return f"{FAILED}: {error!r}"
    return answer.text.strip() if answer.status == 200 else f"{FAILED}: status {answer.status}"


@contextlib.contextmanager
def load(note: Callable[[str], None]) -> Iterator[None]:
    """Begins requests at a steady rate, also while earlier ones wait."""
    is_over = threading.Event()

    def send() -> None:
        while not is_over.wait(REQUEST_EVERY_S):
            pool.submit(lambda: note(call()))

    with ThreadPoolExecutor(200) as pool:
        sender = pool.submit(send)
        try:
            yield
        finally:
            is_over.set()
            sender.result()


def deploy(site: Site, proxy: Proxy, way: str) -> Counter[str]:
    agent = Agent(site.tidings, "agent", "--cluster", "dev", "--dns", "127.0.0.1:8600", log=site.folder / "agent.log")
    site.enter_context(agent).wait_until_ready()
    programs = [site.start_program(number) for number in range(BACKENDS)]
    until("all are healthy", lambda: len(ask(HTTP_PORT, "/v1/health/service/web?passing").body) == BACKENDS)
    site.start_proxy(proxy, way)
    until("the proxy calls all", lambda: {call() for _ in range(20)} == {f"web-{n}" for n in range(BACKENDS)})
    answers: list[str] = []

    def replace(old: Process, number: int) -> None:
        old.stop(signal.SIGTERM)
        site.start_program(number)
        until("the new program gets calls", lambda: f"web-{number}" in answers)

    with load(answers.append):
        for number, old in enumerate(programs, BACKENDS):
            replace(old, number)
    return Counter(answers)


def main() -> int:
    only_loopback()
    # The usual MTU of loopback would hide DNS responses that are too large for Ethernet.
    shell("ip link set lo mtu 1500")
    # The page about templates asks for this.
    Path("/proc/sys/net/ipv4/tcp_migrate_req").write_text("1")
    print("| proxy | finds the programs by | requests | failed |\n|---|---|---|---|")
    failed = 0
    for proxy in PROXIES:
        for way in ("DNS", "template"):
            with Site(str(Path(sys.argv[1]).resolve()), sys.argv[2:]) as site:
                answers = deploy(site, proxy, way)
            failures = Counter(answer for answer in answers.elements() if answer.startswith(FAILED))
            print(f"| {proxy.name} | {way} | {answers.total()} | {failures.total()} |")
            for why, count in failures.items():
                print(count, why, file=sys.stderr)
            failed += failures.total()
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
