"""Members find the address at which other machines reach them, without any setting."""

import json
import os
import signal
import socket
import time
from collections.abc import Callable
from typing import NamedTuple

import pytest
from harness import builds
from harness.hosts import Host, inside, with_port
from harness.waiting import until

pytestmark = pytest.mark.step("addresses")

WEB = ["--service", "name=web,addr=:8080"]
BRIDGE = "172.17.0.1"
DOCKER = f"ip link add docker0 up type bridge; ip addr add {BRIDGE}/16 dev docker0"
# N stands for the number of the machine. No router connects the two networks.
PUBLIC = "ip addr add 198.51.100.N/24 dev eth0; ip route add default via 198.51.100.254"
PRIVATE = "ip addr add 10.0.0.N/24 dev eth1"
HYPERVISOR = "ip link add br0 up type bridge; ip link set eth1 master br0; ip addr add 10.0.0.N/24 dev br0"
# The privacy addresses last 8 s, in place of a week.
IPV6 = """cd /proc/sys/net/ipv6/conf/eth0; echo 2 >use_tempaddr; echo 0 >accept_dad; echo 0 >dad_transmits
    echo 0 >max_desync_factor; echo 6 >temp_prefered_lft; echo 8 >temp_valid_lft
    ip addr add 2001:db8::N/64 dev eth0 mngtmpaddr nodad"""


class LanHost(Host):
    """A machine with eth0 on a public network and eth1 on a private one, and no address yet."""

    def __init__(self, network, number):
        self.number = number
        super().__init__(network, f"machine-{number}")
        if len(network.hosts) == 1:
            network.at_router("ip link add public up type bridge; ip link add private up type bridge")
        network.at_router(f"""
            ip link set {self.link} master public
            ip link add p{self.link} up master private type veth peer name eth1 netns {self.path}""")
        self.shell("ip link set eth1 up")

    @property
    def path(self):
        return f"/proc/{os.getpid()}/fd/{self.namespace}"

    def add_address(self, ip):
        pass

    def configure(self, *steps):
        for step in steps:
            self.shell(step.replace("N", str(self.number)))
        return self

    def advertised(self):
        return json.loads(self.wait_until_ready().http("/v2/agent"))["member"]["addr"].rsplit(":", 1)[0].strip("[]")

    def add_container(self):
        container = LanHost(self.network, 99)
        self.shell(f"ip link add guest up master docker0 type veth peer name eth2 netns {container.path}")
        container.shell(f"ip addr add 172.17.0.2/16 dev eth2; ip link set eth2 up; ip route add default via {BRIDGE}")
        return container


class MachineKind(NamedTuple):
    """What a machine has at the start of its member, what comes later, and the address that callers must get."""

    steps: list[str]
    address: str
    late_steps: tuple[str, ...] = ()


KINDS = {
    "public": MachineKind([DOCKER, PUBLIC], "198.51.100.N"),
    "private": MachineKind([DOCKER, PRIVATE], "10.0.0.N"),
    "both": MachineKind([DOCKER, PUBLIC, PRIVATE], "10.0.0.N"),
    "both-joined-in-public": MachineKind([DOCKER, PUBLIC, PRIVATE], "198.51.100.N"),
    "hypervisor": MachineKind([DOCKER, HYPERVISOR, "ip route add default via 10.0.0.254"], "10.0.0.N"),
    "hypervisor-without-gateway": MachineKind([DOCKER, HYPERVISOR], "10.0.0.N"),
    "containers": MachineKind([DOCKER, PUBLIC], "198.51.100.N"),
    "late-public-first": MachineKind([DOCKER], "10.0.0.N", (PUBLIC, PRIVATE)),
    "late-private-first": MachineKind([DOCKER], "10.0.0.N", (PRIVATE, PUBLIC)),
    "late-bridge-first": MachineKind([], "198.51.100.N", (DOCKER, PUBLIC)),
    "ipv6": MachineKind([DOCKER, IPV6], "2001:db8::N"),
    "late-ipv6": MachineKind([DOCKER], "2001:db8::N", (IPV6,)),
}
OTHER_MACHINES = {"198.51.100.N": PUBLIC, "10.0.0.N": PRIVATE, "2001:db8::N": IPV6}


def start(host, name, *options):
    return host.start(name, "--join-policy", "background", *options)


def wait_for_web(caller, address):
    until(f"{caller.ip} finds web at {address}", lambda: caller.passing("web") == [address], 20)


def call_web(caller, owner, address):
    wait_for_web(caller, address)
    with inside(owner.namespace):
        server = socket.create_server(("::", 8080), family=socket.AF_INET6, dualstack_ipv6=True)
    with server, inside(caller.namespace), socket.create_connection((address, 8080), 5):
        server.settimeout(5)
        server.accept()[0].close()


def stays(what: str, is_so: Callable[[], object], seconds: float) -> None:
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        assert is_so(), what
        time.sleep(0.1)


@pytest.mark.parametrize("has_data_dir", [False, True], ids=["no-data", "data"])
@pytest.mark.parametrize("is_first", [True, False], ids=["first", "later"])
@pytest.mark.parametrize("name", KINDS)
def test_callers_on_another_machine_reach_the_instances(network, name, is_first, has_data_dir):
    kind = KINDS[name]
    owner = LanHost(network, 1).configure(*kind.steps)
    caller = LanHost(network, 2).configure(DOCKER, OTHER_MACHINES[kind.address])
    address, callers_address = (kind.address.replace("N", number) for number in "12")
    options = [*WEB, *(["--data-dir", "data"] if has_data_dir else [])]
    if is_first:
        start(owner, "owner", *options).wait_until_ready()
    else:
        start(caller, "caller").wait_until_ready()
        start(owner, "owner", *options, "--join", with_port(callers_address))
    if name == "containers":
        container = start(owner.add_container(), "container", "--join", BRIDGE)
        call_web(container, owner, address)
    if is_first:
        start(caller, "caller", "--join", with_port(address))
    for step in kind.late_steps:
        time.sleep(3.5)
        owner.configure(step)
    call_web(caller, owner, address)
    stays("the address stays", lambda: caller.passing("web") == [address], 10 if "ipv6" in name else 3.5)
    if has_data_dir:
        owner.agent.stop(signal.SIGTERM)
        until("web is gone", lambda: not caller.passing("web"))
        assert start(owner, "owner", *options).advertised() == address
        call_web(caller, owner, address)


def test_a_program_follows_its_agent_to_the_address_at_which_that_is_joined(network):
    owner, caller = LanHost(network, 1).configure(PUBLIC, PRIVATE), LanHost(network, 2).configure(PUBLIC)
    assert start(owner, "agent").advertised() == "10.0.0.1"
    words = ["node", "--name", "program", "--cluster", "shop", "--bind", "0.0.0.0:0", "--join", "127.0.0.1", *WEB]
    owner.launch("program", network.binary, *words, "--default-check=false", env={"TIDINGS_KEY": network.key})
    wait_for_web(owner, "10.0.0.1")
    call_web(start(caller, "caller", "--join", "198.51.100.1"), owner, "198.51.100.1")


def test_a_proven_address_stays_through_a_new_bridge_and_an_outage(network):
    owner, caller = LanHost(network, 1).configure(PUBLIC, PRIVATE), LanHost(network, 2).configure(PUBLIC, PRIVATE)
    start(caller, "caller").wait_until_ready()
    start(owner, "owner", *WEB, "--join", "10.0.0.2")
    wait_for_web(caller, "10.0.0.1")
    time.sleep(2)
    owner.configure("ip addr del 10.0.0.N/24 dev eth1", DOCKER)
    stays("it keeps its address", lambda: '"10.0.0.1:7900"' in owner.http("/v2/agent"), 7)
    owner.configure(PRIVATE)
    call_web(caller, owner, "10.0.0.1")
    assert "the advertised address is" not in owner.agent.log()


def test_a_member_says_that_it_reaches_itself_and_does_not_join(network):
    seed, joiner = (LanHost(network, number).configure(DOCKER, PUBLIC) for number in (1, 2))
    start(seed, "seed", "--advertise", BRIDGE, *WEB).wait_until_ready()
    joiner.start("joiner", "--join", "198.51.100.1", "--join-timeout", "5s")
    joiner.agent.wait_for_line(f"another member advertises {BRIDGE}:7900, but that address leads back")
    assert joiner.agent.wait(20) == 6
    assert f"198.51.100.1:7900 advertises {BRIDGE}:7900, an address of this machine" in joiner.agent.log()


@pytest.fixture(scope="module")
def last_release():
    return str(builds.programs_of(builds.last_release(), "tidings")[0])


@pytest.mark.parametrize(("saved", "expected"), [(BRIDGE, "10.0.0.1"), ("198.51.100.1", "198.51.100.1")])
def test_an_upgrade_heals_a_saved_bridge_and_keeps_an_address_that_works(last_release, network, saved, expected):
    owner, caller = (LanHost(network, number).configure(DOCKER, PUBLIC, PRIVATE) for number in (1, 2))
    today, options = network.binary, [*WEB, "--data-dir", "data"]
    network.binary = last_release
    start(owner, "owner", *options, "--advertise", saved).wait_until_ready().agent.stop(signal.SIGTERM)
    start(caller, "caller", "--advertise", "10.0.0.2").wait_until_ready()
    for network.binary in (today, last_release):
        start(owner, "owner", *options, "--join", "10.0.0.2")
        call_web(caller, owner, expected)
        stays("the address stays", lambda: caller.passing("web") == [expected], 4)
        owner.agent.stop(signal.SIGTERM)
        until("web is gone", lambda: not caller.passing("web"))
