"""Takes the README's program from a laptop to production, as docs/guides/embedding.md does.

The program is built unchanged in a new crate, which depends on a commit of this repository by a git URL. It runs
twice beside `tidings dev` without variables, then on three machines with a key, which are network namespaces. Last, a
machine changes its address, and `tidings run` joins an agent that is set up as in docs/guides/three-machines.md.
"""

import json
import os
import re
import shutil
import subprocess
import time

import pytest
from harness.builds import cargo_build
from harness.hosts import Host, inside
from harness.manual import block
from harness.packages import ROOT, TARGET
from harness.waiting import until

pytestmark = pytest.mark.step("embedding")

SHOP = TARGET / "embedding/debug/shop"
CALLS = 30


@pytest.fixture(scope="module", autouse=True)
def shop():
    # Each other commit needs another build, so this is the last one that changed the crates.
    last_change = ["git", "rev-list", "--max-count=1", "HEAD", "--", "crates", "*Cargo.toml"]
    commit = subprocess.check_output(last_change, cwd=ROOT, text=True).strip()
    source = f'git = "{ROOT.as_uri()}", rev = "{commit}"'
    dependencies = re.sub(r'path = "[^"]*"', source, block("README.md", "In your program", "toml"))
    manifest = f'[workspace]\n\n[package]\nname = "shop"\nedition = "2024"\n\n{dependencies}'
    crate = TARGET / "embedding" / commit
    (crate / "src").mkdir(parents=True, exist_ok=True)
    for file, text in [("Cargo.toml", manifest), ("src/main.rs", block("README.md", "In your program", "rust"))]:
        # Writing the same text again would cause another build.
        if not (crate / file).exists() or (crate / file).read_text() != text:
            (crate / file).write_text(text)
    cargo_build("--target-dir", SHOP.parent.parent, cwd=crate)


class Terminal:
    """A shell on a host with a name and a folder of its own. Its web server answers with that name."""

    def __init__(self, network, name, address):
        self.name = name
        self.host = Host(network, address)
        self.folder = network.dir / name
        (self.folder / "bin").mkdir(parents=True)
        (self.folder / "bin/tidings").symlink_to(network.binary)
        (self.folder / "index.html").write_text(f"payments at {name}")
        (self.folder / "shop").symlink_to(SHOP)
        self.env = {"PATH": f"{self.folder}/bin:{os.environ['PATH']}", "XDG_CONFIG_HOME": str(self.folder)}

    def command(self, script):
        return ["unshare", "--uts", "bash", "-c", f"umask 077; hostname {self.name}\n{script}"]

    def start(self, script):
        self.host.launch(self.name, *self.command(script), env=self.env, cwd=self.folder).wait(60)

    def output(self, script):
        place = {"env": self.env, "cwd": self.folder}
        with inside(self.host.namespace):
            return subprocess.run(self.command(script), **place, capture_output=True, text=True, check=False).stdout

    def healthy(self, service):
        """The addresses of the healthy instances, as this machine's agent knows them."""
        found = json.loads(self.output(f"tidings get {service} --healthy --output json") or "{}").get("instances", [])
        return sorted("{host}:{port}".format(**one["record"]["address"]) for one in found)

    def wait_for(self, service, hosts):
        def has_them():
            return [address.split(":")[0] for address in self.healthy(service)] == hosts

        until(f"{self.name} has {service} at {hosts}", has_them, 40, 0.1)

    def call_each_shop(self):
        answers = [self.output(f"curl -s http://{shop}/") for shop in self.healthy("shop") for _ in range(CALLS)]
        assert answers and all(answer.startswith("payments at") for answer in answers), set(answers)


def test_on_a_laptop_without_a_network(network):
    laptop = Terminal(network, "laptop", "10.0.0.1")
    laptop.host.shell("ip link delete eth0")
    laptop.start(block("docs/guides/embedding.md", "On your laptop", "sh"))
    laptop.wait_for("shop", ["127.0.0.1"] * 2)
    laptop.wait_for("payments", ["127.0.0.1"])
    laptop.call_each_shop()


def test_in_production(network):
    one, _, three = on_three_machines(network)
    with_another_address(one, three)
    beside_an_agent(network, one)


def on_three_machines(network):
    addresses = [f"10.0.0.{number}" for number in (1, 2, 3)]
    machines = [Terminal(network, name, ip) for name, ip in zip(["one", "two", "three"], addresses, strict=True)]
    machines[0].start(block("docs/guides/embedding.md", "Make a key", "sh"))
    for machine in machines[1:]:
        shutil.copy(machines[0].folder / "cluster.key", machine.folder)
    start, look = (
        block("docs/guides/embedding.md", it, "sh") for it in ["Start on each machine", "Look at the cluster"]
    )
    for machine in machines:
        machine.start(start + look)
    for machine in machines:
        machine.wait_for("shop", addresses)
        machine.wait_for("payments", addresses)
        machine.call_each_shop()
    return machines


def with_another_address(one, three):
    three.host.shell("ip address del 10.0.0.3/32 dev eth0")
    three.host.add_address("10.0.0.33")
    # A check that still tried the old address would have failed by then.
    time.sleep(8)
    for service in ["shop", "payments"]:
        one.wait_for(service, ["10.0.0.1", "10.0.0.2", "10.0.0.33"])
    print(f"the instances of {three.name} have followed its new address")


def beside_an_agent(network, one):
    four = Terminal(network, "four", "10.0.0.4")
    settings = block("docs/guides/three-machines.md", "Configure", "toml").replace('"main"', '"prod"')
    (four.folder / "tidings").mkdir()
    file = four.folder / "tidings/tidings.toml"
    (four.folder / "services.d").mkdir()
    settings = settings.replace("/etc/tidings/services.d", str(four.folder / "services.d"))
    file.write_text(settings.replace("/etc/tidings/key", str(one.folder / "cluster.key")))
    four.start("tidings node &")
    four.wait_for("shop", ["10.0.0.1", "10.0.0.2", "10.0.0.33"])
    for service, port, options in [("files", 8000, ""), ("named", 8001, f"--config {file}")]:
        four.start(f"tidings run {service}:{port} {options} -- python3 -m http.server {port} &")
        one.wait_for(service, ["10.0.0.4"])
    print("tidings run has joined the agent of its machine")
    four.start("tidings register local 127.0.0.1:1")
    four.wait_for("local", ["127.0.0.1"])
    until("doctor names it", lambda: re.search(r"warn +addresses .*local@", one.output("tidings doctor")))
