"""Runs agents and unmodified clients of ZooKeeper, Nacos and Dubbo, and disturbs them.

Every client takes the arguments MODE AGENT TOKEN [PORT]. `register` keeps an instance of `web` registered. After the
line `change` it moves to the port plus 10, and after `end` it ends cleanly. `watch` prints "sees" and the addresses
that it would call. `refused` prints "refused" or "WINNER" for each recipe that needs consensus.
"""

import itertools
import os
import time
from pathlib import Path
from signal import SIGKILL, SIGTERM

import pytest
from clients.subscribers import TOKEN, lists_of, own_ports, sees
from harness import builds, packages
from harness.commands import run
from harness.endpoint import NACOS_PORT, ZOOKEEPER_PORT
from harness.forwarder import Forwarder
from harness.hosts import shell
from harness.waiting import until

pytestmark = pytest.mark.step("zookeeper-nacos")

HERE = Path(__file__).parent
CLIENTS = ["kazoo", "go", "curator", "node", "dubbo", "nacos-grpc", "nacos-http", "nacos-node"]
JARS = """curator-client curator-framework curator-recipes curator-x-discovery zookeeper zookeeper-jute guava slf4j-api
    jackson-core jackson-databind jackson-annotations"""


@pytest.fixture(scope="module")
def python():
    clients = ["kazoo==2.11.0", "nacos-sdk-python==3.2.0", "apache-dubbo==3.0.0b1"]
    return packages.python_with(*clients, "pytest", "pyOpenSSL", "pyjks")


@pytest.fixture(scope="module")
def classpath():
    packages.need(packages.ZOOKEEPER_JAR)
    packages.from_debian("/usr/share/java/curator-x-discovery.jar", "libcurator-discovery-java")
    packages.from_debian("/usr/share/java/curator-recipes.jar", "libcurator-recipes-java")
    jars = ":".join(f"/usr/share/java/{jar}.jar" for jar in JARS.split())
    source = HERE / "Client.java"
    name = packages.folder_name("curator", (source.read_text(),))
    return f"{packages.install(name, ['javac', '-nowarn', '-cp', jars, str(source)], '-d')}:{jars}"


@pytest.fixture(scope="module")
def commands(python, classpath):
    packages.need(packages.ZOOKEEPER_FOR_GO)
    modules = packages.node_modules("node-zookeeper-client@1.1.3", "nacos@2.6.3")
    node = ["env", f"NODE_PATH={modules}", "node", HERE / "client.cjs"]
    pip = [str(python), "-m", "pip", "install", "--quiet", "--no-deps", "nacos-sdk-python==1.0.0"]
    client = ["env", f"NACOS_1={packages.install('nacos-1.0.0', pip, '--target')}", python, "-u", HERE / "client.py"]
    return {
        "go": [builds.go_client(HERE / "go", "zookeeper-go")],
        "curator": ["java", "-cp", classpath, "-Xmx64m", "-XX:TieredStopAtLevel=1", "Client"],
        "node": [*node, "zookeeper"],
        "nacos-node": [*node, "nacos"],
    } | {name: [*client, name.replace("-", "_")] for name in ("kazoo", "dubbo", "nacos-grpc", "nacos-http")}


@pytest.fixture
def site(commands, machine):
    # Nacos' client for Python needs an address besides loopback.
    shell("ip address add 192.0.2.1/32 dev lo")
    return Site(machine, commands)


class Site:
    """The options of this test's agents and clients."""

    def __init__(self, machine, commands):
        self.machine = machine
        self.commands = commands
        self.numbers = itertools.count()

    def agent(self, number, client):
        # Dubbo for Python sends no credentials.
        self.machine.write_secret(f"tokens{number}", f"{TOKEN} write\n" + "anonymous write\n" * (client == "dubbo"))
        host = f"127.0.0.{number}"
        options = f"--cluster clients --join 127.0.0.1:7900 --zookeeper {host} --nacos {host}"
        options += f" --http-tokens tokens{number} --data-dir {number}"
        options += " --deregister-after 1s" if client == "nacos-grpc" else ""
        agent = self.machine.launch(f"n{number}", *options.split(), host=host, is_observed=True)
        agent.wait_until_ready()
        return agent

    def client(self, name, mode, at, *port, token=TOKEN):
        address = f"{at.host}:{NACOS_PORT if name.startswith('nacos') else ZOOKEEPER_PORT}"
        command = [*self.commands[name], mode, address, token, *map(str, port)]
        env = {"TMPDIR": str(self.machine.folder)}
        return self.machine.start(f"{name}-{mode}-{next(self.numbers)}", *command, env=env, takes_input=True)


class Front:
    """An address that leads to all ports of one agent."""

    def __init__(self, host, agent):
        self.host = host
        ports = [ZOOKEEPER_PORT, NACOS_PORT, NACOS_PORT + 1000]
        self.forwarders = [Forwarder((host, port), (agent.host, port)) for port in ports]

    def lead_to(self, agent):
        for forwarder in self.forwarders:
            forwarder.target = (agent.host, forwarder.port)


@pytest.mark.parametrize("name", CLIENTS)
def test_a_client_follows_changes_restarts_and_moves(site, name):
    seed, a, b, c = (site.agent(number, name) for number in range(1, 5))
    to_a = Front("127.0.1.1", a)
    to_b = Front("127.0.1.2", b)
    subscriber = site.client(name, "watch", to_b)
    first = site.client(name, "register", to_a, 9001)
    ending = site.client(name, "register", c, 9002)
    doomed = site.client(name, "register", c, 9003)
    sees(subscriber, 9001, 9002, 9003)
    first.tell("change")
    print(f"a change is seen at another agent after {sees(subscriber, 9011, 9002, 9003)}")
    ending.tell("end")
    print(f"a clean end after {sees(subscriber, 9011, 9003)}")
    doomed.stop(SIGKILL)
    print(f"kill -9 after {sees(subscriber, 9011)}")
    first.pause()
    second = site.client(name, "register", c, 9005)
    paused = sees(subscriber, 9005)
    # This client does not register again while its connection lasts, even if the agent has withdrawn its instance.
    until("the instance is withdrawn", lambda: name != "nacos-grpc" or not own_ports(a), 60)
    first.resume()
    sees(subscriber, 9011, 9005)
    second.tell("end")
    sees(subscriber, 9011)
    print(f"a paused client is out after {paused}, and comes back")

    a.stop(SIGKILL)
    a = site.agent(2, name)
    b.stop(SIGKILL)
    b = site.agent(3, name)
    late = site.client(name, "register", c, 9004)
    sees(subscriber, 9011, 9004)
    # Longer than the lease that a restarted agent gives by itself.
    seen = len(lists_of(subscriber))
    time.sleep(48 if name == "nacos-grpc" else 18)
    assert name != "nacos-grpc" or all(9011 in ports for ports in lists_of(subscriber)[seen:])
    sees(subscriber, 9011, 9004)
    print("both agents restart; the instance stays, and the subscriber sees a new one")

    to_a.lead_to(c)
    to_b.lead_to(seed)
    a.stop(SIGKILL)
    b.stop(SIGKILL)
    late.tell("end")
    until("the instance has moved", lambda: 9011 in own_ports(c), 60)
    # Curator now deletes its node, and creates it again.
    time.sleep(7)
    assert 9011 in own_ports(c)
    sees(subscriber, 9011)
    print("both agents are killed; the clients move, and miss no deletion")

    to_a.lead_to(seed)
    c.stop(SIGTERM)
    until("the instance has moved again", lambda: 9011 in own_ports(seed), 60)
    sees(subscriber, 9011)
    print("its next agent leaves; the instance moves again")
    first.tell("end")
    print(f"the end of the last instance is seen after {sees(subscriber)}")


def test_recipes_that_need_consensus_and_wrong_tokens_are_refused(site):
    agent = site.agent(1, "any")
    for name in ["kazoo", "curator", "go", "nacos-grpc"]:
        program = site.client(name, "refused", agent)
        program.wait_for_line("done", 60)
        assert "WINNER" not in program.log()
    assert agent.log().count("locks and elections need consensus") == 1
    for name, error in [("kazoo", "AuthFailed"), ("nacos-grpc", "get access token failed|403"), ("nacos-node", "403")]:
        site.client(name, "register", agent, 9001, token="wrong").wait_for_line(error, 60)
    assert not own_ports(agent)
    assert TOKEN not in f"{agent.log()}{agent.new_events()}"


@pytest.mark.parametrize("script", ["answers.py", "kazoo_suite.py"])
def test_beside_a_real_zookeeper(script, tidings, python, classpath):
    path = f"{os.environ['PYTHONPATH']}:{HERE.parents[1] / 'conformance'}"
    run(python, script, cwd=HERE, TIDINGS=tidings, CLASSPATH=classpath, PYTHONPATH=path)
