#!/usr/bin/env python3
"""Takes the README's program from a laptop to production, as docs/guides/embedding.md does.

The program is built unchanged in a new crate, which depends on this repository's last commit by a git URL. It runs twice
beside `tidings dev` without variables, then on three machines with a key, which are network namespaces. Last, a machine
changes its address, and `tidings run` joins an agent that is set up as in docs/guides/three-machines.md.

Needs root, `ip`, `curl` and `cargo build`. TIDINGS is the command under test, by default target/debug/tidings.
"""

import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
TARGET = Path(os.environ.get("CARGO_TARGET_DIR", ROOT / "target")).resolve()
TIDINGS = Path(os.environ.get("TIDINGS", TARGET / "debug/tidings")).resolve()
SHOP = TARGET / "embedding/debug/shop"
CALLS = 30


def block(page, heading, language):
    """The first code block of this language below a heading."""
    section = (ROOT / page).read_text().split(f"\n## {heading}\n")[1]
    return section.split(f"```{language}\n")[1].split("```")[0]


def build():
    with tempfile.TemporaryDirectory() as crate:
        dependencies = re.sub(r'path = "[^"]*"', f'git = "{ROOT.as_uri()}"', block("README.md", "In your program", "toml"))
        Path(crate, "Cargo.toml").write_text(f'[package]\nname = "shop"\nedition = "2024"\n\n{dependencies}')
        Path(crate, "src").mkdir()
        Path(crate, "src/main.rs").write_text(block("README.md", "In your program", "rust"))
        subprocess.run(["cargo", "build", "--quiet", "--target-dir", SHOP.parent.parent], cwd=crate, check=True)


def host(line):
    subprocess.run(line, shell=True, check=True)


class Machine:
    """A network namespace with a folder of its own. Its web server answers with the machine's name."""

    def __init__(self, name, address=None):
        self.name, self.folder = name, Path(name).resolve()
        self.folder.mkdir()
        (self.folder / "index.html").write_text(f"payments at {name}")
        (self.folder / "shop").symlink_to(SHOP)
        host(f"ip netns add {name} && ip -n {name} link set lo up")
        if address:
            host(f"ip link add {name} type veth peer name eth0 netns {name} && ip link set {name} master bridge0 up")
            host(f"ip -n {name} link set eth0 up && ip -n {name} address add {address}/24 dev eth0")

    def shell(self, script, **options):
        environment = {"PATH": f"{Path('bin').resolve()}:{os.environ['PATH']}", "XDG_CONFIG_HOME": str(self.folder)}
        command = ["ip", "netns", "exec", self.name, "unshare", "--uts", "bash", "-c", f"hostname {self.name}\n{script}"]
        return subprocess.run(command, cwd=self.folder, env=environment, check=False, text=True, timeout=60, **options)

    def start(self, script):
        with (self.folder / "log").open("a") as log:
            self.shell(script, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def output(self, script):
        return self.shell(script, capture_output=True).stdout

    def healthy(self, service):
        """The addresses of the healthy instances, as this machine's agent knows them."""
        found = json.loads(self.output(f"tidings get {service} --healthy --output json") or "{}").get("instances", [])
        return sorted("{host}:{port}".format(**one["record"]["address"]) for one in found)

    def wait_for(self, service, hosts):
        end = time.monotonic() + 40
        while [address.split(":")[0] for address in self.healthy(service)] != hosts:
            if time.monotonic() > end:
                lines = [line for log in Path().glob("*/log") for line in log.read_text().splitlines()]
                logs = "\n".join(line for line in lines if '"GET /' not in line)
                sys.exit(f"FAILED: {self.name} has {service} at {self.healthy(service)}, not at {hosts}\n{logs}")
            time.sleep(0.1)

    def call_each_shop(self):
        answers = [self.output(f"curl -s http://{shop}/") for shop in self.healthy("shop") for _ in range(CALLS)]
        if not all(answer.startswith("payments at") for answer in answers):
            sys.exit(f"FAILED: calls from {self.name} got {set(answers)}")
        print(f"{len(answers)} of {len(answers)} calls from {self.name} were answered by {sorted(set(answers))}")


def on_a_laptop():
    laptop = Machine("laptop")
    laptop.start(block("docs/guides/embedding.md", "On your laptop", "sh"))
    laptop.wait_for("shop", ["127.0.0.1"] * 2)
    laptop.wait_for("payments", ["127.0.0.1"])
    laptop.call_each_shop()


def in_production():
    host("ip link add bridge0 type bridge && ip link set bridge0 up")
    addresses = [f"10.0.0.{number}" for number in (1, 2, 3)]
    machines = [Machine(name, address) for name, address in zip(["one", "two", "three"], addresses, strict=True)]
    machines[0].start(block("docs/guides/embedding.md", "Make a key", "sh"))
    for machine in machines[1:]:
        shutil.copy(machines[0].folder / "cluster.key", machine.folder)
    start, look = (block("docs/guides/embedding.md", it, "sh") for it in ["Start on each machine", "Look at the cluster"])
    for machine in machines:
        machine.start(start + look)
    for machine in machines:
        machine.wait_for("shop", addresses)
        machine.wait_for("payments", addresses)
        machine.call_each_shop()
    return machines


def with_another_address(one, three):
    host("ip -n three address del 10.0.0.3/24 dev eth0 && ip -n three address add 10.0.0.33/24 dev eth0")
    # A check that still tried the old address would have failed by then.
    time.sleep(8)
    for service in ["shop", "payments"]:
        one.wait_for(service, ["10.0.0.1", "10.0.0.2", "10.0.0.33"])
    print(f"the instances of {three.name} have followed its new address")


def beside_an_agent(one):
    four = Machine("four", "10.0.0.4")
    settings = block("docs/guides/three-machines.md", "Configure", "toml").replace('"demo"', '"prod"')
    (four.folder / "tidings").mkdir()
    file = four.folder / "tidings/tidings.toml"
    file.write_text(settings.replace("/etc/tidings/key", str(one.folder / "cluster.key")))
    four.start("tidings node &")
    four.wait_for("shop", ["10.0.0.1", "10.0.0.2", "10.0.0.33"])
    for service, port, options in [("files", 8000, ""), ("named", 8001, f"--config {file}")]:
        four.start(f"tidings run {service}:{port} {options} -- python3 -m http.server {port} &")
        one.wait_for(service, ["10.0.0.4"])
    print("tidings run has joined the agent of its machine")
    four.start("tidings register local 127.0.0.1:1")
    one.wait_for("local", ["127.0.0.1"])
    if not re.search(r"warn +addresses .*local@", one.output("tidings doctor")):
        sys.exit(f"FAILED: doctor does not warn of the instance on loopback:\n{one.output('tidings doctor')}")
    print("doctor warns of an instance on the loopback address of another machine")


if __name__ == "__main__":
    if sys.argv[1:] != ["--inside"]:
        build()
        # All processes in the new PID namespace end with the first of them.
        unshare = ["unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"]
        with tempfile.TemporaryDirectory() as work:
            sys.exit(subprocess.run([*unshare, sys.executable, Path(__file__).resolve(), "--inside"], cwd=work, check=False).returncode)
    os.umask(0o077)
    host("mkdir -p /run/netns && mount -t tmpfs tmpfs /run/netns")
    Path("bin").mkdir()
    Path("bin/tidings").symlink_to(TIDINGS)
    on_a_laptop()
    first, _, third = in_production()
    with_another_address(first, third)
    beside_an_agent(first)
