"""Runs the scripts that make their own network, and tell their verdict by their exit code."""

import os

import pytest
from harness import builds, packages
from harness.commands import run, script

step = pytest.mark.step

WITH_ANY_AGENT = {
    "consul-events": "clients/consul_events.py",
    "deployment": "servers/deployment.py",
    "envoy": "servers/envoy.py",
    "etcd3": "clients/etcd3_for_node.py",
    "etcdctl": "clients/etcdctl.py",
    "eureka-js": "clients/eureka_for_node.py",
    "identities-guide": "guides/identities.py",
    "many-instances": "servers/many_instances.py",
    "moving-guides": "guides/other_registries.py",
    "nomad": "servers/nomad.py",
    "stopping": "servers/stopping.py",
    "traefik": "servers/traefik.py",
    "vault": "servers/vault.py",
}
WITH_OPTIMISED_AGENT = {
    "kills": "storage/kills.py",
    "renewal": "identities/renewal.py",
    "revocation": "identities/revocation.py",
}
INSTALLATIONS = {"install": "install/install.sh", "install-from-source": "install/install_from_source.sh"}


def each_of(scripts):
    paths = [pytest.param(f"tests/system/{path}", marks=step(name), id=name) for name, path in scripts.items()]
    return pytest.mark.parametrize("path", paths)


@each_of(WITH_ANY_AGENT)
def test_script(path, tidings):
    script(path, tidings)


@each_of(WITH_OPTIMISED_AGENT)
def test_script_with_optimised_agent(path, optimised_tidings):
    script(path, optimised_tidings)


@step("guides")
def test_guides(tidings):
    run("tests/system/guides/guides.sh", TIDINGS=tidings)


# The results are compared with those of the original registries, which are optimised too.
@step("applications")
def test_applications(optimised_tidings):
    run("tests/system/applications/run.sh", TIDINGS=optimised_tidings)


@each_of(INSTALLATIONS)
def test_installation(path):
    run(path)


@pytest.fixture(scope="module")
def library_caller():
    return os.environ.get("TIDINGS_CALLER") or builds.example("day-caller", "--package=tidings-benches")


@step("regions")
def test_regions(tidings, library_caller):
    script("tests/system/network/regions/drive.py", tidings, library_caller)


@pytest.fixture(scope="module")
def kubernetes():
    return packages.conda_programs(
        "kubernetes-server=1.34.3", "kubernetes-client=1.34.3", "etcd=3.4.16", "coredns=1.8.4"
    )


@step("kubernetes-api")
@pytest.mark.parametrize("name", ["kubernetes_guide.py", "kubernetes_api.py"])
def test_with_an_api_server(name, optimised_tidings, kubernetes):
    script(f"tests/system/kubernetes/{name}", optimised_tidings, PATH=f"{kubernetes}:{os.environ['PATH']}")
