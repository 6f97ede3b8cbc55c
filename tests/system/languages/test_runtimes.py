"""The packages under the usual process managers and tools, and with the last release's programs."""

import os
import shutil
import signal
from pathlib import Path

import pytest
from harness import builds, packages
from harness.agents import ask
from harness.packages import ROOT

pytestmark = pytest.mark.step("runtimes")

NODE_PACKAGE = ROOT / "bindings/node"
SUITE_S = 840
# The number of calls in the tests of cancellations.
CALLS = {"CALLS": os.environ.get("CALLS", "160"), "PYTHONDONTWRITEBYTECODE": "1"}

APPLICATION = """
import tidings.requests
member = tidings.Member()
session = tidings.requests.Session(member)
def app(environ, start):
    member.start().discover("agent")
    start("200 OK", [])
    return [b"%d" % session.get("http://agent/readyz", headers={"host": "localhost"}).status_code]
"""
TASKS = """
import os, celery, celery.signals, tidings
from app import member, app as call
options = {"data_folder_in": "queue", "data_folder_out": "queue", "polling_interval": 0.1}
app = celery.Celery(broker="filesystem://", broker_transport_options=options)
of_parent = {}
@celery.signals.worker_init.connect
def start_parent(**_):
    of_parent.update(tidings.Member().start().worker_environment())
@celery.signals.worker_process_init.connect
def start_member(**_):
    os.environ.update(of_parent)
    member.start()
@app.task
def work():
    print("called", call(None, lambda *_: None))
@app.task
def mail():
    print("sent", "mail")
"""
MOCKED = """
import httpx, pytest, responses, tidings.httpx, tidings.requests
URL = "http://payments/orders"
@pytest.fixture(params=["started", "not started"])
def member(request):
    member = tidings.Member(cluster="shop", key_file="missing")
    if request.param == "started":
        member.start().discover("payments")
    return member
@responses.activate
def test_responses(member):
    responses.post(URL, body="mock")
    assert tidings.requests.Session(member).post(URL).text == "mock"
def test_respx(member, respx_mock):
    respx_mock.post(URL).respond(text="mock")
    assert httpx.Client(transport=tidings.httpx.Transport(member)).post(URL).text == "mock"
def test_pytest_httpx(member, httpx_mock):
    httpx_mock.add_response(url=URL, text="mock")
    assert httpx.Client(transport=tidings.httpx.Transport(member)).post(URL).text == "mock"
"""
TRACED = """
import asyncio, aiohttp, httpx, tidings.aiohttp, tidings.httpx, tidings.requests
from opentelemetry.instrumentation.aiohttp_client import AioHttpClientInstrumentor
from opentelemetry.instrumentation.httpx import HTTPXClientInstrumentor
from opentelemetry.instrumentation.requests import RequestsInstrumentor
from opentelemetry.sdk.trace import TracerProvider, export
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter
spans, provider = InMemorySpanExporter(), TracerProvider()
provider.add_span_processor(export.SimpleSpanProcessor(spans))
for one in AioHttpClientInstrumentor, HTTPXClientInstrumentor, RequestsInstrumentor:
    one().instrument(tracer_provider=provider)
member = tidings.Member().start()
member.discover("agent")
URL = "http://agent/readyz"
async def call():
    async with aiohttp.ClientSession(middlewares=[tidings.aiohttp.ByName(member)]) as session:
        await session.get(URL)
        try:
            await session.get("https://agent/")
        except tidings.RefusedError as error:
            print(error)
    await httpx.AsyncClient(transport=tidings.httpx.AsyncTransport(member)).get(URL)
asyncio.run(call())
httpx.Client(transport=tidings.httpx.Transport(member)).get(URL)
tidings.requests.Session(member).get(URL)
answered = [one.attributes for one in spans.get_finished_spans() if "http.response.status_code" in one.attributes]
print([(one["server.address"], one["url.full"]) for one in answered])
"""
JEST = """
const http = require("node:http");
const { Member, byName, httpAgent, privateCluster } = require("tidings");
const cluster = privateCluster(beforeEach, afterEach);
test("calls by name", async () => {
  const member = await Member.start();
  expect(() => member.service("web").lookup()).toThrow(expect.objectContaining({ code: "no_instance" }));
  const server = http.createServer((request, response) => request.pipe(response)).listen(0);
  await cluster.member.register("web", server.address().port);
  await member.service("web").discover();
  const response = await fetch("http://web/", { method: "POST", body: "tea", dispatcher: byName(member) });
  expect(await response.text()).toBe("tea");
  const got = await new Promise((resolve) => http.get("http://web/", { agent: httpAgent(member) }, resolve));
  expect(got.resume().statusCode).toBe(200);
  server.close().closeAllConnections();
}, 60000);
"""


@pytest.fixture(scope="module")
def python():
    return builds.bindings()


@pytest.fixture(scope="module")
def servers():
    """pyuwsgi is uWSGI as an extension module. The usual build needs libpython, which not each Python has."""
    return packages.python_with("celery==5.7.0", "requests==2.34.2", "pyuwsgi==2.0.31").parent


@pytest.fixture(scope="module")
def python_tools():
    """The libraries for mocks and traces, beside the oldest aiohttp."""
    mocks = ["httpx==0.28.1", "pytest-httpx==0.36.2", "responses==0.26.3", "respx==0.23.1"]
    traces = [f"opentelemetry-instrumentation-{one}==0.66b2" for one in ["aiohttp-client", "httpx", "requests"]]
    return packages.python_with(*mocks, *traces, "opentelemetry-sdk==1.45.2", "aiohttp==3.13.5")


@pytest.fixture(scope="module")
def tools():
    return packages.node_modules("jest@30.5.2", "esbuild@0.28.2") / ".bin"


@pytest.fixture
def with_package(python, machine):
    """The variables with which any interpreter finds the package."""
    for folder in python.parents[1].glob("lib/*/site-packages/tidings*"):
        shutil.copytree(folder, folder.name)
    return {"PYTHONPATH": str(machine.folder)}


@pytest.fixture
def agent(machine):
    Path("app.py").write_text(APPLICATION)
    return machine.start_agent(0, "--service", "agent:8500")


def run_node_tests(machine, package):
    command = ["node", "--test", "--test-concurrency=1", "--test-reporter=spec", *package.glob("tests/*.test.mjs")]
    print(machine.run(*command, env=CALLS, seconds=SUITE_S))


def assert_all_have_left(agent):
    """A member that has crashed stays listed."""
    members = lambda: [one for one in agent.call("/v2/members")["members"] if one["state"] != "left"]
    agent.wait_until("all have left", lambda: len(members()) == 1, 10)


@pytest.mark.step("released-programs")
def test_the_tests_and_examples_of_the_last_release_run_unchanged(python, machine):
    with builds.sources_of(builds.last_release()) as sources:
        for built in ["dist", "node_modules"]:
            (sources / "bindings/node" / built).symlink_to(NODE_PACKAGE / built)
        run_node_tests(machine, sources / "bindings/node")
        tests = sources / "bindings/python/tests"
        print(machine.run(python, "-m", "unittest", "discover", "-s", tests, env=CALLS, seconds=SUITE_S))


def test_the_workers_that_uwsgi_recycles_call_and_leave(servers, machine, with_package, agent):
    options = "--master --http-socket 127.0.0.1:8000 -p 2 -w app:app --max-requests 1 --min-worker-lifetime 0"
    server = machine.start("uwsgi", servers / "pyuwsgi", *options.split(), env=with_package)
    server.wait_for_line("spawned uWSGI worker 2")
    assert [ask(8000, "/", seconds=30).status for _ in range(8)] == [200] * 8
    server.wait_for_line("Respawned")
    assert_all_have_left(agent)


@pytest.mark.parametrize("beginning", ["", "import gevent.monkey; gevent.monkey.patch_all(); preload_app = True"])
def test_the_gevent_workers_of_gunicorn_call_and_leave(python, machine, agent, beginning):
    lines = [beginning, "from tidings.gunicorn import registering", "when_ready = registering('web', check='/')"]
    Path("gunicorn.conf.py").write_text("\n".join(lines))
    server = machine.start("gunicorn", python.parent / "gunicorn", "-k", "gevent", "--max-requests", "4", "app:app")
    agent.wait_until("it passes", lambda: agent.call("/v1/health/service/web?passing"))
    assert [ask(8000, "/", seconds=30).status for _ in range(8)] == [200] * 8
    server.stop(signal.SIGTERM, 60)
    assert_all_have_left(agent)
    assert "Traceback" not in server.log()


def test_the_children_that_celery_recycles_call_and_leave(servers, machine, with_package, agent):
    Path("queue").mkdir()
    Path("tasks.py").write_text(TASKS)
    machine.run(servers / "python", "-c", "import tasks; [tasks.work.delay() for _ in range(3)]", env=with_package)
    options = "-A tasks worker -c 1 --max-tasks-per-child 1 --without-mingle --without-gossip"
    worker = machine.start("celery", servers / "celery", *options.split(), env=with_package | {"C_FORCE_ROOT": "1"})
    worker.wait_until("all are done", lambda: worker.log().count("[b'200']") == 3, 120)
    worker.stop(signal.SIGTERM, 60)
    assert_all_have_left(agent)


def test_celery_replaces_its_children_while_no_seed_answers(servers, machine, with_package):
    Path("queue").mkdir()
    Path("app.py").write_text(APPLICATION)
    Path("tasks.py").write_text(TASKS)
    machine.run(servers / "python", "-c", "import tasks; [tasks.mail.delay() for _ in range(3)]", env=with_package)
    options = "-A tasks worker -c 1 --max-tasks-per-child 1 --without-mingle --without-gossip"
    variables = {"C_FORCE_ROOT": "1", "TIDINGS_JOIN": "127.0.0.1:1", "TIDINGS_JOIN_POLICY": "warn"}
    worker = machine.start("celery", servers / "celery", *options.split(), env=with_package | variables)
    worker.wait_until("all are done", lambda: worker.log().count("sent") == 3, 120)
    worker.stop(signal.SIGTERM, 60)
    assert "Timed out waiting for UP" not in worker.log()


def test_with_the_switch_calls_by_name_reach_the_usual_mocks_of_python(python_tools, machine, with_package):
    Path("test_own.py").write_text(MOCKED)
    printed = machine.run(python_tools, "-m", "pytest", env=with_package | {"TIDINGS_PASS_THROUGH": "true"})
    assert "6 passed" in printed


def test_spans_of_python_name_the_service_and_an_older_aiohttp_calls_without_tls(
    python_tools, machine, with_package, agent
):
    printed = machine.run(python_tools, "-c", TRACED, env=with_package | {"OTEL_SEMCONV_STABILITY_OPT_IN": "http"})
    assert str([("agent", "http://agent/readyz")] * 4) in printed
    assert "with TLS needs aiohttp 3.14.5 or newer, not 3.13.5" in printed


def test_jest_and_a_bundler_work_as_the_guide_says(python, tools, machine):
    for part in ["dist", "node_modules/undici"]:
        shutil.copytree(NODE_PACKAGE / part, f"node_modules/tidings/{part}")
    shutil.copy(NODE_PACKAGE / "package.json", "node_modules/tidings")
    Path("package.json").write_text("{}")
    Path("own.test.js").write_text(JEST)
    machine.run(tools / "jest", env={"TIDINGS_NAME": "production", "TIDINGS_JOIN": "127.0.0.1:1"})
    Path("main.js").write_text('console.log(require("tidings").generateKey())')
    for options, wanted in [([], "cannot be bundled"), (["--external:tidings"], "tdk1_")]:
        machine.run(tools / "esbuild", "main.js", "--bundle", "--platform=node", "--outfile=bundle.js", *options)
        machine.start("bundle", "node", "bundle.js").wait_for_line(wanted)
