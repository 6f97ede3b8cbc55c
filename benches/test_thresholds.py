"""The benchmarks that fail if they miss their targets. `.ci/full --release benchmark` runs them, each alone."""

import re
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from harness.agents import DNS_PORT, NO_ANSWER
from harness.commands import dig, run, script
from harness.machine import Machine
from harness.packages import TARGET
from harness.waiting import until
from network.storm import Storm

step = pytest.mark.step

# From the last start until every member lists every other.
STORM_COMPLETE_S_MAX = 15
DNS_QUERIES_PER_S_MIN = 50_000
UNBOUND_PORT = 5300
UNBOUND = f"""server:
    interface: 127.0.0.1
    port: {UNBOUND_PORT}
    username: ""
    chroot: ""
    directory: "."
    use-syslog: no
    num-threads: 2
    so-reuseport: yes
    minimal-responses: no
    local-zone: "tidings." static
"""
UNBOUND_INSTANCE = """
    local-data: "speed.service.tidings. 0 IN A 10.6.0.{n}"
    local-data: "speed.service.tidings. 0 IN SRV 1 256 80 0a06000{n}.addr.dc1.tidings."
    local-data: "0a06000{n}.addr.dc1.tidings. 0 IN A 10.6.0.{n}"
"""


@pytest.fixture(scope="module")
def tidings(optimised_tidings: str) -> str:
    return optimised_tidings


@step("tune")
def test_tune_answers_the_readme_within_a_minute(simulator: str) -> None:
    run(
        "timeout",
        "60",
        simulator,
        "tune",
        "--nodes=200",
        "--zones=3",
        "--rtt=2ms",
        "--loss=0.5%",
        "--pauses=400ms/100s",
    )


# The profile and the features are those of other steps, so that these share their builds.
@pytest.mark.parametrize(
    "options",
    [
        pytest.param("--bench silent_host", marks=step("silent-host")),
        pytest.param("--bench shards --features clients,shards", marks=step("shards")),
        pytest.param("--bench clients --features clients,shards", marks=step("lost-calls")),
    ],
)
def test_a_benchmark_meets_its_targets(options: str) -> None:
    run("cargo", "bench", "--locked", "--profile=release", "--package=tidings-benches", *options.split())


@step("day")
def test_a_day_of_production(tidings: str) -> None:
    run("benches/day/run.sh", DAY_TIDINGS=tidings)


@step("pauses")
def test_real_and_simulated_members_agree_on_pauses(tidings: str, simulator: str) -> None:
    def measure(paused: str, timeout: str) -> Path:
        results = TARGET / f"pauses-{paused}-{timeout}.json"
        options = f"--seed 2 --pauses-of {paused} --tuning probe_timeout={timeout}"
        script("benches/pauses.py", "measure", tidings, results, *options.split())
        return results

    with ThreadPoolExecutor() as threads:
        measured = list(threads.map(measure, ["process", "machine", "machine"], ["80ms", "80ms", "600ms"]))
    for results in measured:
        script("benches/pauses.py", "compare", simulator, results)


@step("storm-speed")
def test_300_members_know_each_other_soon(machine: Machine) -> None:
    storm = Storm(machine)
    storm.play()
    took = storm.changed_at - storm.started_at
    print(f"all views are complete {took:.1f} s after the last start")
    assert took <= STORM_COMPLETE_S_MAX


@step("dns-speed")
@pytest.mark.parametrize("kind", ["A", "SRV"])
def test_dns_is_half_as_fast_as_unbound(machine: Machine, kind: str) -> None:
    agent = machine.start_agent(0, "--dns", f"127.0.0.1:{DNS_PORT}")
    for n in (1, 2, 3):
        agent.register("speed", f"s{n}", f"10.6.0.{n}")
    Path("unbound.conf").write_text(UNBOUND + "".join(UNBOUND_INSTANCE.format(n=n) for n in (1, 2, 3)))
    machine.start("unbound", "unbound", "-d", "-p", "-c", "unbound.conf")
    rates = {DNS_PORT: 0, UNBOUND_PORT: 0}
    until("both answer", lambda: all(len(dig(port, "speed.service.tidings")) == 3 for port in rates), despite=NO_ANSWER)
    Path("queries").write_text(f"speed.service.tidings {kind}\n")
    for port in list(rates) * 2:
        printed = machine.run(*f"dnsperf -s 127.0.0.1 -p {port} -d queries -l 10 -c 8 -T 2 -e -q 200".split())
        # Other work on the machine only lowers a rate.
        rates[port] = max(rates[port], int(re.findall(r"Queries per second: *(\d+)", printed)[0]))
    print(f"{kind}: {rates[DNS_PORT]} queries a second, and {rates[UNBOUND_PORT]} at unbound")
    assert rates[DNS_PORT] >= min(DNS_QUERIES_PER_S_MIN, rates[UNBOUND_PORT] / 2)
