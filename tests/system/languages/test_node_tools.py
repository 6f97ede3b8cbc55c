"""The package for Node.js beside the usual libraries for mocks, traces and builds."""

import shutil
from pathlib import Path

import pytest
from harness import builds, packages
from harness.packages import ROOT

pytestmark = pytest.mark.step("runtimes")

PACKAGE = ROOT / "bindings/node"
LIBRARIES = [
    "@opentelemetry/instrumentation-http@0.223.3",
    "@opentelemetry/instrumentation-undici@0.33.0",
    "@opentelemetry/sdk-trace-node@2.12.2",
    "@vercel/nft@1.11.23",
    "axios@1.23.0",
    "jest@30.5.2",
    "msw@3.0.13",
    "msw2@npm:msw@2.15.0",
    "nock@15.0.2",
    "nock14@npm:nock@14.0.17",
    "undici@8.14.1",
]

MOCKED = """
import axios from "axios";
import { Member, byName, httpAgent } from "tidings";
const member = await Member.start({ cluster: "shop", join: "127.0.0.1:1" });
await member.service("payments").discover();
const dispatcher = byName(member);
const client = axios.create({ httpAgent: httpAgent(member), proxy: false });
const name = process.argv[2];
const library = await import(name);
if (name.startsWith("nock")) {
  library.default("http://payments").persist().post("/", "tea").reply(200, "mock");
} else {
  const { setupServer } = await import(`${name}/node`);
  setupServer(library.http.post("http://payments/", () => new Response("mock"))).listen();
}
const response = await fetch("http://payments/", { method: "POST", body: "tea", dispatcher });
console.log(await response.text(), (await client.post("http://payments/", "tea")).data);
process.exit();
"""
FAKE_TIMERS = """
jest.useFakeTimers();
const http = require("node:http");
const axios = require("axios");
const { Member, byName, httpAgent, privateCluster, serve } = require("tidings");
// The application's own undici has the fake timers, and must not get the requests of Node's fetch.
require("undici");
const cluster = privateCluster(beforeEach, afterEach);
test("calls, errors and a drain", async () => {
  const member = await Member.start();
  const dispatcher = byName(member);
  await expect(fetch("http://web/", { dispatcher })).rejects.toMatchObject({ cause: { code: "no_instance" } });
  const server = http.createServer((request, response) => request.pipe(response)).listen(0);
  const ending = new AbortController();
  const serving = serve(cluster.member, "web", server, { signal: ending.signal });
  const [{ address }] = await member.service("web").discover();
  const client = axios.create({ httpAgent: httpAgent(member), proxy: false });
  for (const url of ["web", "web", "web", address, address].map((host) => `http://${host}/`)) {
    expect(await (await fetch(url, { method: "POST", body: "tea", dispatcher })).text()).toBe("tea");
    expect((await client.post(url, "tea")).data).toBe("tea");
  }
  ending.abort();
  await serving;
  await member.leave();
}, 30000);
"""
TRACED = """
const { InMemorySpanExporter, NodeTracerProvider, SimpleSpanProcessor } = require("@opentelemetry/sdk-trace-node");
const { HttpInstrumentation } = require("@opentelemetry/instrumentation-http");
const { UndiciInstrumentation } = require("@opentelemetry/instrumentation-undici");
const spans = new InMemorySpanExporter();
new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(spans)] }).register();
new HttpInstrumentation({ disableIncomingRequestInstrumentation: true });
new UndiciInstrumentation();
const server = require("node:http").createServer((_, response) => response.end()).listen(0);
const { Member, byName, httpAgent } = require("tidings");
Member.start({ bind: "127.0.0.1:0" }).then(async (member) => {
  await member.register("web", server.address().port);
  await (await fetch("http://web/", { dispatcher: byName(member) })).text();
  await require("axios").get("http://web/", { httpAgent: httpAgent(member), proxy: false });
  for (const { attributes } of spans.getFinishedSpans()) {
    console.log(attributes["server.address"], attributes["url.full"], attributes["network.peer.address"]);
  }
  process.exit();
});
"""
STANDALONE = """
require("@vercel/nft").nodeFileTrace([require.resolve("tidings")]).then(({ fileList }) => {
  for (const file of fileList) require("node:fs").cpSync(file, `standalone/${file}`);
  require("./standalone/node_modules/tidings").generateKey();
});
"""


@pytest.fixture(scope="module")
def libraries():
    builds.bindings()
    return packages.node_modules(*LIBRARIES)


@pytest.fixture
def node(libraries, machine):
    """Installs the package and the libraries in the working directory, and gives the program."""
    for part in ["dist", "node_modules/undici"]:
        shutil.copytree(PACKAGE / part, f"node_modules/tidings/{part}")
    shutil.copy(PACKAGE / "package.json", "node_modules/tidings")
    for library in libraries.iterdir():
        Path("node_modules", library.name).symlink_to(library)
    Path("package.json").write_text("{}")
    return "node"


@pytest.mark.parametrize("library", ["nock14", "nock", "msw2", "msw"])
def test_with_the_switch_calls_by_name_reach_the_usual_mocks_of_node(node, machine, library):
    Path("main.mjs").write_text(MOCKED)
    assert "mock mock" in machine.run(node, "main.mjs", library, env={"TIDINGS_PASS_THROUGH": "true"})


def test_calls_by_name_work_with_the_fake_timers_of_jest(node, machine):
    Path("own.test.js").write_text(FAKE_TIMERS)
    machine.run(node, "node_modules/.bin/jest")


def test_spans_of_node_name_the_service(node, machine):
    Path("main.js").write_text(TRACED)
    assert machine.run(node, "main.js").count("web http://web/ 127.0.0.1") == 2


def test_the_files_that_next_js_traces_are_enough(node, machine):
    Path("main.js").write_text(STANDALONE)
    machine.run(node, "main.js")
