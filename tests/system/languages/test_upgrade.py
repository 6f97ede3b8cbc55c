"""Follows the guide to the upgrade on three machines, and back, while services in three languages call each other."""

import collections
import itertools
import json
import signal
import subprocess
from typing import NamedTuple

import pytest
from harness import builds
from harness.hosts import Host, inside
from languages.cluster import LANGUAGES, Cluster, commands_of

pytestmark = pytest.mark.step("languages-upgrade")

MACHINES = ["10.9.0.1", "10.9.0.2", "10.9.0.3"]
SEEDS = ",".join(f"{ip}:7900" for ip in MACHINES)
CALLS_PER_SECOND = 15


class Release(NamedTuple):
    agent: str
    services: dict


@pytest.fixture(scope="module")
def last():
    commit = builds.last_release()
    sources, python = builds.libraries_of(commit)
    services = commands_of(str(sources / "languages-service"), str(python), sources)
    return Release(str(builds.program_of(commit)), services)


@pytest.fixture(scope="module")
def today(tidings):
    return Release(tidings, commands_of(builds.example("languages-service"), str(builds.bindings())))


class Fleet:
    """Each machine has an agent, an instance of `db` that is registered there, and a service in each language."""

    def __init__(self, network, release):
        self.network = network
        self.cluster = Cluster(network, network.dir, release.services)
        self.hosts = [Host(network, ip) for ip in MACHINES]
        self.services = {}
        self.starts = itertools.count(1)
        for host in self.hosts:
            self.start_agent(host, release)
        for host in self.hosts:
            host.wait_until_ready()
            self.command(host, release, "register", f"name=db,addr=db-{host.link}.example:5432")
        for host, language in itertools.product(self.hosts, LANGUAGES):
            self.start_service(host, language, release)
        self.until_all_are_seen()
        for name in self.services.values():
            self.cluster.tell(name, f"call {CALLS_PER_SECOND}")

    def change_to(self, release):
        for host in self.hosts:
            self.command(host, release, "config", "check")
            host.agent.stop(signal.SIGUSR2)
            self.assert_db_is_listed([other for other in self.hosts if other is not host])
            self.start_agent(host, release)
            host.wait_until_ready()
            self.assert_db_is_listed(self.hosts)
            self.command(host, release, "doctor")
            for language in LANGUAGES:
                self.stop_service(self.services[host, language])
                self.start_service(host, language, release)
                self.until_all_are_seen()
                self.cluster.tell(self.services[host, language], f"call {CALLS_PER_SECOND}")
                self.cluster.read(2)
        version = self.command(self.hosts[0], release, "--version").split()[1]
        members = json.loads(self.hosts[0].http("/v2/members"))["members"]
        assert [one["software"] for one in members if one["state"] == "reachable"] == [version] * 12

    def start_agent(self, host, release):
        self.network.binary = release.agent
        host.start(host.link, "--join", SEEDS, "--data-dir", str(self.network.dir / host.link))

    def start_service(self, host, language, release):
        name = f"{language}-{next(self.starts)}"
        bind = f"{host.ip}:{7901 + LANGUAGES.index(language)}"
        settings = {"NAME": name, "BIND": bind, "JOIN": SEEDS, "KEY": self.network.key, "CLUSTER": "shop"}
        self.cluster.commands = release.services
        with inside(host.namespace):
            self.cluster.launch(name, language, settings)
        self.services[host, language] = name

    def stop_service(self, name):
        self.cluster.ask(name, "stop", "stopped")
        process = self.cluster.processes[name]
        process.terminate()
        self.cluster.until(f"{name} ends", process.has_ended)

    def until_all_are_seen(self):
        for language in LANGUAGES:
            self.cluster.until_seen(list(self.services.values()), language, len(MACHINES))

    def assert_db_is_listed(self, hosts):
        for host in hosts:
            assert len(host.passing("db")) == len(MACHINES), host.ip

    def command(self, host, release, *words):
        with inside(host.namespace):
            done = subprocess.run([release.agent, *words], capture_output=True, text=True, timeout=60, check=False)
        assert done.returncode == 0, done
        return done.stdout


def test_an_upgrade_and_its_rollback_lose_no_call(last, today, network):
    fleet = Fleet(network, last)
    fleet.change_to(today)
    fleet.change_to(last)
    for name in fleet.services.values():
        fleet.cluster.ask(name, "stop", "stopped")
    reports = fleet.cluster.reports
    counts = collections.Counter(words[0] for _, _, words in reports)
    print(f"{counts['answered']} calls answered, {counts['lost']} lost")
    assert not counts["lost"], [report for report in reports if report[2][0] == "lost"]
    assert counts["answered"] > 1_000
    assert {name for _, name, words in reports if words[0] == "got"} == set(fleet.cluster.processes)
