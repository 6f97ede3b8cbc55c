"""The fixtures of all tests.

`machine` and `network` leave the real network. So a fixture that installs or builds something has the scope of a module
or the session, for pytest sets those up first. It still runs for each test, and keeps its result on the disk.
"""

import contextlib
import os
from collections.abc import Iterator

import pytest
from harness import builds, packages
from harness.hosts import ISOLATED, Network, leave_network
from harness.machine import Machine
from runner.isolation import start_timeout
from runner.selection import step_of

NEEDED = pytest.StashKey[list[str]]()


@pytest.fixture(scope="session", autouse=True)
def debian_programs(request: pytest.FixtureRequest) -> None:
    packages.need("ip", "nft", *request.config.stash[NEEDED])


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item: pytest.Item) -> None:
    item.config.stash[NEEDED] = step_of(item).needs.split()


@pytest.fixture(scope="session")
def tidings() -> str:
    return builds.agent("dev")


@pytest.fixture(scope="session")
def optimised_tidings() -> str:
    return builds.agent("release")


@pytest.fixture(scope="session")
def simulator() -> str:
    return os.environ.get("TIDINGS_SIM") or builds.program("release", "tidings-sim", "tidings-sim")


@pytest.fixture
def isolated(request: pytest.FixtureRequest) -> None:
    """A network namespace without any link. The fixtures after it run the product, so they get a timeout too."""
    start_timeout(request.node)
    leave_network()
    os.environ[ISOLATED] = "1"


@pytest.fixture
def machine(tidings: str, isolated: None) -> Iterator[Machine]:
    """The test runs in the machine's folder."""
    with Machine(tidings) as machine, contextlib.chdir(machine.folder):
        yield machine


@pytest.fixture
def network(tidings: str, isolated: None) -> Iterator[Network]:
    with Network(tidings) as network:
        yield network
