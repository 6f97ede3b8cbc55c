"""Each usual server goes through a rolling deployment under load. STOPS is the number of stops, three by default."""

import os
import subprocess
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

import pytest
from applications.java.programs import with_starter
from deployments import rollout as ways
from deployments.rollout import HERE, Rollout, processes
from harness import builds, packages
from harness.waiting import until

pytestmark = pytest.mark.step("rollouts")

STOPS = int(os.environ.get("STOPS", "3"))
NESTJS = [f"@nestjs/{name}@12.6.3" for name in ["common", "core", "platform-express"]]
FRAMEWORKS = ["express@5.3.0", "fastify@5.12.10", "pm2@7.0.4", *NESTJS]

REGISTERING = """
from tidings.gunicorn import registering
when_ready = registering("payments", check="/")
keepalive = 75
"""
WITH_MEMBER = """
def post_worker_init(worker):
    from wsgi_app import member
    member.start()
"""


class Row(NamedTuple):
    command: str
    deploy: Callable = ways.replace
    protocol: str = "http"
    instances: int = 1


GUNICORN = "gunicorn --workers 2 --bind 127.0.0.1:{port}"
WORKERS = {
    "sync": f"{GUNICORN} -c plain.py wsgi_app:app",
    "gthread": f"{GUNICORN} -c plain.py --threads 2 wsgi_app:app",
    "uvicorn": f"{GUNICORN} -c registering.py -k uvicorn_worker.UvicornWorker asgi_app:app",
}
# Without its delay for proxies, which would hide a fault.
RUN = "{tidings} run payments:{port} --drain-delay 0s --drain-timeout 25s --"
UVICORN = RUN + " uvicorn asgi_app:app --port {port} --timeout-keep-alive 75 --no-access-log"
NODE = "env SERVER=%s node {here}/server.cjs"
PM2 = "env SERVER=http pm2 start {here}/server.cjs -i 2 --kill-timeout 45000"
STARTERS = {boot: with_starter("Deployed", boot) for boot in (3, 4)}
# With few threads, requests wait for Tomcat.
TOMCAT = "--server.port={port} --server.tomcat.threads.max=2 --server.tomcat.threads.min-spare=1"
SPRING = {
    boot: " ".join([*program.command(), "--spring.application.name=payments", TOMCAT])
    for boot, program in STARTERS.items()
}

ROWS = {
    "axum": Row("deployed-service"),
    "tidings-run": Row(f"{RUN} {GUNICORN} -c with_member.py wsgi_app:app"),
    **{f"gunicorn-{kind}": Row(command) for kind, command in WORKERS.items()},
    **{f"gunicorn-{kind}-hup": Row(command, ways.reload_gunicorn) for kind, command in WORKERS.items()},
    **{f"gunicorn-{kind}-usr2": Row(command, ways.upgrade_gunicorn) for kind, command in WORKERS.items()},
    **{
        f"gunicorn-{kind}-reuse-port": Row(f"{command} --reuse-port", ways.replace_at_same_port)
        for kind, command in WORKERS.items()
    },
    "uvicorn": Row(UVICORN),
    "uvicorn-workers": Row(f"{UVICORN} --workers 2"),
    "uvicorn-embedded": Row("python {here}/asgi_app.py"),
    **{f"node-{kind}": Row(NODE % kind) for kind in ["http", "express", "fastify", "nestjs", "primary"]},
    **{f"node-{kind}": Row(NODE % kind, protocol=kind) for kind in ["http2", "net"]},
    "node-cluster": Row(NODE % "cluster", instances=2),
    "node-pm2": Row(PM2, ways.reload_pm2, instances=2),
    **{f"starter-boot{boot}": Row(command, ways.replace_at_agent) for boot, command in SPRING.items()},
    "starter-run": Row(f"{RUN} {SPRING[4]}"),
}


@pytest.fixture(scope="module")
def environment():
    with packages.only_installer():
        for program in STARTERS.values():
            program.build()
    modules = packages.node_modules(*FRAMEWORKS)
    folders = [builds.bindings().parent, Path(builds.example("deployed-service")).parent, modules / ".bin"]
    path = os.pathsep.join([*map(str, folders), os.environ["PATH"]])
    return {"PATH": path, "NODE_PATH": str(modules), "PYTHONPATH": str(HERE), "PYTHONDONTWRITEBYTECODE": "1"}


@pytest.mark.parametrize("name", ROWS)
def test_no_request_is_lost_or_sent_twice_and_no_process_is_left(environment, machine, name):
    Path("registering.py").write_text(REGISTERING)
    Path("with_member.py").write_text(WITH_MEMBER)
    Path("plain.py").write_text(REGISTERING + WITH_MEMBER)
    rollout = Rollout(machine, ROWS[name], environment)
    ROWS[name].deploy(rollout, STOPS)
    answered = rollout.reports("answered")
    assert rollout.reports("lost") == []
    assert rollout.received() == dict.fromkeys(answered, 1)
    assert sum(call.startswith("slow") for call in answered) == STOPS
    assert max(rollout.backlogs) >= 5, "the server was never busy"
    until("no process is left", lambda: processes() == rollout.bystanders)
    print(f"{name}: {STOPS} stops, {len(answered)} POSTs, none lost; waiting at the stops: {rollout.backlogs}")


NODE_AT = "require(process.env.PACKAGE).Member.start().then((member) => require(process.env.PACKAGE).serve(%s))"
LISTEN = "member, 'payments', net.createServer().listen(8000, '%s'), %s"


@pytest.mark.parametrize(
    ("command", "is_warned"),
    [
        (["deployed-service"], True),
        (["python", HERE / "asgi_app.py"], True),
        (["gunicorn", "-c", "registering.py", "--bind", "localhost:8000", "wsgi_app:app"], True),
        (["gunicorn", "-c", "stated.py", "--bind", "localhost:8000", "wsgi_app:app"], False),
        (["node", "-e", NODE_AT % (LISTEN % ("127.0.0.1", "{}"))], True),
        (["node", "-e", NODE_AT % (LISTEN % ("127.0.0.1", "{ host: '127.0.0.1' }"))], False),
        (["node", "-e", NODE_AT % (LISTEN % ("0.0.0.0", "{}"))], False),
    ],
)
def test_a_server_on_loopback_gets_a_warning_unless_its_host_is_stated(environment, machine, command, is_warned):
    subprocess.run(["ip", "address", "add", "10.9.0.2/24", "dev", "lo"], check=True)
    Path("registering.py").write_text(REGISTERING)
    Path("stated.py").write_text(REGISTERING.replace('check="/"', 'host="127.0.0.1"'))
    variables = environment | {"TIDINGS_INSECURE": "true", "TIDINGS_BIND": "10.9.0.2:7900"}
    caller = machine.start("caller", "node", HERE / "caller.mjs", env=variables, takes_input=True)
    caller.wait_for_line("sees")
    variables |= {"TIDINGS_BIND": "10.9.0.2:7901", "TIDINGS_JOIN": "10.9.0.2:7900", "PORT": "8000"}
    server = machine.start("server", *command, env=variables | {"PACKAGE": str(packages.ROOT / "bindings/node")})
    caller.wait_for_line(r"sees \w")
    ways.stop(server)
    assert ("let it listen on 0.0.0.0 or 10.9.0.2" in server.log()) == is_warned
