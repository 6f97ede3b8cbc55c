"""The members of one machine start in any order, and keep their address when the machine gets another one."""

import json
import os
import signal
import sys
import time

import pytest
from harness.hosts import Host
from harness.waiting import until

pytestmark = pytest.mark.step("beside-agent")

DOCKER = "ip link add docker0 up type bridge; ip address add 172.17.0.1/16 dev docker0"
SETTINGS = 'cluster = "shop"\nbind = "0.0.0.0:7900"\n'
# It closes its port at SIGTERM, and then outlasts the drain's delay.
GRACEFUL = """
import os, signal, socket, time
server = socket.create_server(("", 8080))
signal.signal(signal.SIGTERM, lambda *_: (server.close(), time.sleep(4), os._exit(0)))
print("pid", os.getpid(), flush=True)
while True:
    server.accept()
"""


@pytest.fixture
def host(network):
    return Host(network, "10.77.0.1")


def run(host, *options, settings=SETTINGS, has_key=True):
    network = host.network
    file = network.dir / "config/tidings/tidings.toml"
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(settings)
    env = {"XDG_CONFIG_HOME": str(network.dir / "config"), "TIDINGS_KEY": network.key if has_key else None}
    return host.launch("run", network.binary, "run", "web:8080", *options, "--", sys.executable, "-c", GRACEFUL, env=env)


def address_of(host):
    return json.loads(host.wait_until_ready().http("/v2/agent"))["member"]["addr"].removesuffix(":7900")


@pytest.mark.parametrize("ip", ["10.77.0.1", "192.0.2.1"])
def test_a_program_waits_for_its_agent_and_takes_its_address(network, ip):
    host = Host(network, ip)
    (network.dir / "tidings.toml").write_text("")
    host.shell(DOCKER)
    run(host).wait_for_line("does not run")
    time.sleep(1)
    host.start("agent", "--advertise", host.ip)
    until("web is found", lambda: host.passing("web") == [host.ip])


@pytest.mark.parametrize(("options", "settings"), [(["--cluster", "other"], SETTINGS), ([], SETTINGS + "mistake")])
def test_a_program_of_another_cluster_leaves_the_agent_its_port(host, options, settings):
    run(host, *options, settings=settings).wait_for_line("is the first member")
    assert address_of(host.start("agent")) == host.ip


def test_a_program_joins_tidings_dev_while_the_agent_is_stopped(host):
    host.launch("dev", host.network.binary, "dev")
    until("dev is ready", lambda: host.http("/readyz"))
    run(host, has_key=False)
    until("web is found", lambda: host.passing("web"))


def test_a_program_founds_the_cluster_dev_beside_a_file_for_one_machine(host):
    run(host, settings='cluster = "main"', has_key=False).wait_for_line("first member of the cluster dev")
    host.launch("dev", host.network.binary, "dev")
    until("web is found", lambda: host.passing("web"))


def test_a_server_that_closes_its_port_during_the_drain_is_reported(host):
    host.start("agent").wait_until_ready()
    program = run(host)
    until("web is found", lambda: host.passing("web"))
    program.terminate()
    os.kill(int(program.wait_for_line("pid ").split()[-1]), signal.SIGTERM)
    program.wait_for_line("KillMode=mixed")
    until("the history tells", lambda: "without a drain" in host.cli("history", "web"))


@pytest.mark.parametrize("net", ["10.77.0", "192.0.2"])
def test_the_last_address_or_the_route_to_the_seeds_decides(network, net):
    first, second = (Host(network, f"{net}.{number}") for number in (1, 2))
    first.start("first", "--data-dir", "data").wait_until_ready().agent.stop(signal.SIGTERM)
    for host in (first, second):
        host.shell(DOCKER)
    assert address_of(first.start("first", "--data-dir", "data")) == first.ip
    assert address_of(second.start("second", "--join", first.ip)) == second.ip
