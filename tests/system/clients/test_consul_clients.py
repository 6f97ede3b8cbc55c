"""Uses three agents with unmodified clients of Consul. Each registers at the first agent, and reads at the last."""

import contextlib
import shutil
from pathlib import Path

import pytest
from harness import builds, packages

pytestmark = pytest.mark.step("consul-clients")

HERE = Path(__file__).parent
PORTS = ["8500", "8502"]
FOR_PYTHON = {"py-consul": "1.8.0", "python-consul": "1.1.0", "python-consul2": "0.1.5"}


@contextlib.contextmanager
def three_agents(machine):
    agents = machine.start_cluster("", "", "")
    yield
    for agent in agents:
        agent.terminate()
    assert [agent.wait(30) for agent in agents] == [0, 0, 0]


@pytest.fixture(scope="module", params=FOR_PYTHON)
def python_client(request):
    return [packages.python_with(f"{request.param}=={FOR_PYTHON[request.param]}"), HERE / "client.py", request.param]


def test_python(python_client, machine):
    with three_agents(machine):
        print(machine.run(*python_client, *PORTS))


@pytest.fixture(scope="module")
def node_modules():
    return packages.node_modules("consul@2.0.1")


def test_node(node_modules, machine):
    # A module finds packages only in the folders above it.
    Path("node_modules").symlink_to(node_modules)
    with three_agents(machine):
        print(machine.run("node", shutil.copy(HERE / "client.mjs", "."), *PORTS))


@pytest.fixture(scope="module")
def rust_client():
    return builds.rust_client(HERE / "rust", "tidings-client-rs-consul")


def test_rust(rust_client, machine):
    with three_agents(machine):
        print(machine.run(rust_client, *PORTS))


@pytest.fixture(scope="module")
def ansible():
    # The oldest of its modules for Consul works with py-consul up to this version only.
    return packages.python_with("ansible==15.1.0", "py-consul==1.3.0").with_name("ansible-playbook")


def test_ansible(ansible, machine):
    options = f"-i localhost, -e agent={PORTS[0]} -e reader={PORTS[1]}".split()
    with three_agents(machine):
        print(machine.run(ansible, *options, HERE / "ansible.yml", env={"LC_ALL": "C.UTF-8"}, seconds=240))


@pytest.fixture(scope="module")
def patroni():
    packages.from_debian("/usr/lib/python3/dist-packages/consul", "python3-consul")
    packages.need("patroni")


def test_patroni_is_told_why_it_gets_no_session(patroni, machine):
    with three_agents(machine):
        program = machine.start("patroni", "patroni", HERE / "patroni.yml")
        program.wait_for_line("501 .*sessions are locks")
        assert program.poll() != 0
