"""One table of faults, for every client that tidings balances for. With -rP, each test prints its line of the manual."""

import json
import os
import subprocess

import pytest
from applications.java.programs import GRPC_JAVA, with_starter
from faults.trial import BROKEN, HERE, HUNG, RECOVERS_WITHIN_S, REJECTING, Trial, preference_table
from harness import builds, packages

pytestmark = pytest.mark.step("faults")

NOTICED_WITHIN_S = 15
FAILED_SHARE_MAX = 0.05
LOAD_MAX = 2
# The bootstrap of the guide for xDS, which gives round robin.
AGENT = {"server_uri": "127.0.0.1:8500", "channel_creds": [{"type": "insecure"}], "server_features": ["xds_v3"]}
BOOTSTRAP = json.dumps({"xds_servers": [AGENT], "node": {"id": "any", "locality": {}}})


def rust(client):
    return [builds.example("faults-caller"), client]


def python(client):
    interpreter = packages.python_with("grpcio==1.86.1") if client == "grpc" else builds.bindings()
    return [interpreter, "-B", HERE / "caller.py", client]


def node(client):
    builds.bindings()
    return ["node", HERE / "caller.mjs", client]


def java(client, boot=3):
    program = GRPC_JAVA if client == "on-request" else with_starter("SpringCallers", boot, "spring,gateway,callers")
    with packages.only_installer():
        program.build()
    return [*program.command(), client]


def go(folder):
    program = packages.INSTALLED / f"go-{folder}"
    sources = HERE.parent / "applications/go/xds" / folder
    with packages.only_installer():
        env = os.environ | {"CGO_ENABLED": "0"}
        build = ["go", "build", "-buildvcs=false", "-o", program]
        subprocess.run(build, cwd=sources, env=env, check=True, timeout=builds.BUILD_S)
    return [program]


# Callers that need much CPU time alternate with those that need little.
CLIENTS = {
    "HttpClient": (rust, "http"),
    "RestClient": (java, "rest"),
    "requests": (python, "requests"),
    "grpc-go": (go, "on-request"),
    "fetch": (node, "fetch"),
    "Feign": (java, "feign"),
    "httpx": (python, "httpx"),
    "reqwest": (rust, "reqwest"),
    "grpc-python": (python, "grpc"),
    "Gateway": (java, "gateway"),
    "aiohttp": (python, "aiohttp"),
    "tonic": (rust, "tonic"),
    "grpc-java": (java, "on-request"),
    "axios": (node, "axios"),
    "httpx2": (python, "httpx2"),
    "RestClient-boot4": (java, "rest", 4),
    "grpc-go-at-agent": (go, "on-request"),
}


@pytest.fixture(scope="module", params=CLIENTS)
def client(request):
    build, *arguments = CLIENTS[request.param]
    return request.param, build(*arguments)


def violations(row, uses_xds):
    if len(row.requests) != len(row.results):
        yield f"{len(row.results)} calls have made {len(row.requests)} requests"
    if row.fault in (BROKEN, HUNG):
        if (share := row.failed_share(NOTICED_WITHIN_S)) > FAILED_SHARE_MAX:
            yield f"{share:.1%} of the calls fail after {NOTICED_WITHIN_S} s"
        if (share := row.failed_share()) > 1 / len(row.ports):
            yield f"{share:.1%} of all calls fail, more than with round robin"
    elif row.fault == REJECTING:
        # gRPC's outlier detection counts every status but OK.
        if (load := row.loads(from_s=5)[0]) < 0.5 and not uses_xds:
            yield f"the instance gets only {load:.2f} of its share"
    else:
        if (load := max(row.loads())) > LOAD_MAX:
            yield f"an instance gets {load:.2f} times its share"
        if share := row.failed_share(row.fault.seconds + RECOVERS_WITHIN_S):
            yield f"{share:.1%} of the calls fail after the recovery"


def line_of_manual(name, rows):
    by_service = {row.service: row for row in rows}
    failed = [by_service[service].failed_share(NOTICED_WITHIN_S) for service in ("broken-3", "broken-2", "hung-3", "hung-2")]
    loads = [by_service["rejecting-3"].loads(from_s=5)[0]]
    loads += [max(by_service[service].loads()) for service in ("overloaded-3", "all-broken-3")]
    cells = [name, *(f"{100 * share:.1f} %" for share in failed), *(f"{load:.1f}" for load in loads)]
    return f"| {' | '.join(cells)} |"


def test_a_client_avoids_one_bad_instance_and_gives_up_no_service(client, machine):
    name, command = client
    uses_xds = name.startswith("grpc-")
    trial = Trial(machine, "grpc" if uses_xds or name == "tonic" else "http")
    env = {"GRPC_XDS_BOOTSTRAP_CONFIG": BOOTSTRAP} if name.endswith("-at-agent") else {}
    if uses_xds and not env:
        command = [machine.tidings, "run", "--", *command]
    rows = trial.run(machine.start("caller", *command, env=env, takes_input=True))
    print(line_of_manual(name, rows))
    assert not [f"{row.service}: {text}" for row in rows for text in violations(row, uses_xds)]


@pytest.mark.parametrize("name", ["HttpClient", "requests", "fetch"])
def test_each_preference_yields_to_broken_instances(name, machine):
    build, *arguments = CLIENTS[name]
    command = build(*arguments)
    preferences = ["zone", "key", *(["subset", "session", "group", "region"] if build is rust else [])]
    trial = Trial(machine, "http", preference_table(preferences))
    env = {"TIDINGS_ZONE": "near", "TIDINGS_FAILOVER": "us"}
    rows = trial.run(machine.start("caller", *command, env=env, takes_input=True))
    for row in rows:
        print(f"{name}, {row.service}: {row.failed_share(NOTICED_WITHIN_S):.1%}")
        assert 0 < row.failed_share() and row.failed_share(NOTICED_WITHIN_S) <= FAILED_SHARE_MAX, row.service
        assert row.fault.preference == "key" or len(trial.hit_ports[row.service]) <= 2, row.service
