"""The health that the starter and gunicorn publish: a broken or hung instance is out, and overload empties nothing."""

import collections
import concurrent.futures
import time
from pathlib import Path

import pytest
from applications.java.programs import with_starter
from harness import builds, packages
from harness.agents import ask
from harness.waiting import until

pytestmark = pytest.mark.step("own-health")

SLOW_APPLICATION = """
import time
def app(environ, start):
    time.sleep(0.4 if environ["PATH_INFO"] == "/slow" else 0)
    start("200 OK", [])
    return [b""]
"""
# Actuator's indicator for the disk is down while this folder is missing.
SPRING = "--spring.application.name=web --management.health.diskspace.path=disk"
PROBES = "--management.endpoint.health.probes.enabled=true"
IN_READINESS = "--management.endpoint.health.group.readiness.include=readinessState,diskSpace"


@pytest.fixture(scope="module", params=[3, 4], ids="boot{}".format)
def secured(request):
    program = with_starter("Secured", request.param, "starter,secured")
    with packages.only_installer():
        program.build()
    return program.command()


@pytest.fixture(scope="module")
def python():
    return builds.bindings()


def called_ports(agent):
    return sorted(one["Service"]["Port"] for one in agent.call("/v1/health/service/web?passing"))


def test_the_starter_follows_actuator_behind_spring_security_and_a_hung_jvm(secured, machine):
    agent = machine.start_agent(0)
    disk = Path("disk")
    disk.mkdir()

    def start(port, options, *before):
        return machine.start(f"app-{port}", *before, *secured, *f"{SPRING} --server.port={port} {options}".split())

    def wait_for(*ports):
        until(f"{ports} get calls", lambda: called_ports(agent) == list(ports), 180, 0.2)

    plain = start(8081, "")
    start(8082, f"{PROBES} {IN_READINESS}")
    start(8083, "--tidings.health=overall", machine.tidings, "run", "web:8083", "--")
    wait_for(8081, 8082, 8083)
    assert ask(8082, "/actuator/health/readiness").status == 403
    disk.rmdir()
    wait_for(8081)
    disk.mkdir()
    wait_for(8081, 8082, 8083)

    plain.pause()
    wait_for(8082, 8083)
    disk.rmdir()
    wait_for(8081)
    plain.resume()
    disk.mkdir()
    wait_for(8081, 8082, 8083)


def test_calls_stay_spread_over_gunicorns_that_are_overloaded_together(python, machine):
    agent = machine.start_agent(0)
    Path("app.py").write_text(SLOW_APPLICATION)
    Path("conf.py").write_text('from tidings.gunicorn import registering\nwhen_ready = registering("web", check="/")')
    ports = [8081, 8082, 8083]
    for port in ports:
        machine.start(f"gunicorn-{port}", python, "-m", "gunicorn", "-c", "conf.py", f"-b127.0.0.1:{port}", "app:app")
    until("all get calls", lambda: called_ports(agent) == ports, 90)

    # Together, the instances can do 7.5 calls a second. Their queues grow to 20 s, and then shrink.
    with concurrent.futures.ThreadPoolExecutor(300) as threads:
        for rate, seconds in (15, 20), (3, 20), (3, 20):
            counts = collections.Counter()
            for number in range(rate * seconds):
                called = called_ports(agent)
                assert called
                port = called[number % len(called)]
                counts[port] += 1
                threads.submit(ask, port, "/slow", seconds=60)
                time.sleep(1 / rate)
            load = max(counts.values()) * len(ports) / counts.total()
            print(f"at {rate} calls a second, an instance gets {load:.2f} times its share")
            assert load <= 2
    until("no instance is in doubt", lambda: "tidings-stalled" not in str(agent.call("/v2/services/web")))
    assert called_ports(agent) == ports
