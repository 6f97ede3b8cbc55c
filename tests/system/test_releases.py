"""Runs today's agent beside those of earlier releases. tests/releases/README.md describes the scripts."""

import pytest
from harness.builds import FIRST_RELEASE, program_of, releases
from harness.commands import run, script

step = pytest.mark.step


def with_release(*commits):
    return pytest.mark.parametrize("release", commits, indirect=True)


@step("mixed-releases")
@with_release(*(commit for commit in releases() if commit != FIRST_RELEASE))
def test_a_mixed_cluster(release, tidings):
    script("tests/releases/mixed.py", "--release", release.parent.name, TIDINGS=tidings)


@step("identities-upgrade")
@with_release("d5a7355")
def test_a_cluster_turns_identities_on(release, tidings):
    script("tests/releases/identities.py", TIDINGS=tidings)


@step("rules-upgrade")
@with_release("d28bbb6")
def test_a_cluster_with_identities_is_upgraded(release, tidings):
    script("tests/releases/identities.py", "0.1.3", TIDINGS=tidings)


@step("first-release")
@with_release(FIRST_RELEASE)
def test_the_first_release_is_upgraded(release, tidings):
    script("tests/releases/first_release.py", TIDINGS=tidings)


@pytest.fixture(scope="module")
def all_releases():
    return [program_of(commit) for commit in releases()]


@step("resolver-upgrade")
def test_resolvers_follow_an_upgrade(all_releases, tidings):
    script("tests/system/clients/resolver_upgrade.py", tidings)


@step("released-programs")
def test_the_programs_of_each_release_compile():
    run("tests/releases/examples.sh")
