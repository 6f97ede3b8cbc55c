"""Runs today's agent beside those of earlier releases. tests/releases/README.md describes the scripts."""

import pytest
from harness.builds import last_release, program_of
from harness.commands import script

step = pytest.mark.step


@pytest.fixture(scope="module")
def last_agent():
    return program_of(last_release())


@pytest.mark.parametrize(
    "part",
    [
        pytest.param("keys", marks=step("mixed-releases")),
        pytest.param("moves", marks=step("mixed-releases")),
        # Its 50,000 signed messages need both cores.
        pytest.param("identities", marks=step("mixed-releases", runs_alone=True)),
    ],
)
def test_a_mixed_cluster(part, last_agent, tidings):
    script("tests/releases/mixed.py", "--only", part, TIDINGS=tidings)


@step("identities-upgrade")
def test_a_cluster_turns_identities_on(last_agent, tidings):
    script("tests/releases/identities.py", TIDINGS=tidings)


@step("first-release")
def test_the_first_release_is_upgraded(tidings):
    script("tests/releases/first_release.py", TIDINGS=tidings)


@step("resolver-upgrade")
def test_resolvers_follow_an_upgrade(last_agent, tidings):
    script("tests/system/clients/resolver_upgrade.py", tidings)
