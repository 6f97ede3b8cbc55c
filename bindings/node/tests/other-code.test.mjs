// The package changes nothing for other code, and for requests that are not by name.
import assert from "node:assert/strict";
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { once } from "node:events";
import http from "node:http";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { byName, httpAgent } from "tidings";
import { Agent, MockAgent, RetryAgent, getGlobalDispatcher, interceptors, request, setGlobalDispatcher } from "undici";

import { eventually, member, program } from "./support.mjs";
import { webServer } from "./web-server.mjs";

function useGlobally(t, dispatcher) {
  const before = getGlobalDispatcher();
  t.after(() => setGlobalDispatcher(before));
  setGlobalDispatcher(dispatcher);
}

function mockAgent(t) {
  const mock = new MockAgent();
  mock.disableNetConnect();
  useGlobally(t, mock);
  return mock;
}

function setSwitch(t, value) {
  t.after(() => delete process.env.TIDINGS_PASS_THROUGH);
  process.env.TIDINGS_PASS_THROUGH = value;
}

const textOf = async (url, options) => (await fetch(url, options)).text();

test("requests to an address are the same without the package, after its import, and through it", async (t) => {
  const a = await member(t, "a");
  const origin = `http://127.0.0.1:${(await webServer(t)).port}`;
  const modes = ["without", "imported", "through"];
  const runs = modes.map((mode) => program(t, a, "tests/plain-requests.cjs", mode, origin));
  const [without, ...others] = await Promise.all(runs.map(async (run) => JSON.parse((await run.ended).output)));
  assert.deepEqual(without[0].map(([status]) => status), [200, 200, 200]);
  assert.deepEqual(others, [without, without]);
});

test("the import changes no global, listener, signal or module", async (t) => {
  const code = `const fs = require("node:fs");
    const modules = ["http", "https", "net", "tls", "dns"].map((name) => require(name));
    const emitters = [process, require("node:cluster").worker];
    const state = () => ({
      globals: [Reflect.ownKeys(globalThis), fetch],
      modules: modules.map((one) => Object.getOwnPropertyDescriptors(one)),
      listeners: emitters.map((one) => one.eventNames().map((name) => [name, one.listenerCount(name)])),
      signals: process.platform === "linux" && fs.readFileSync("/proc/self/status", "utf8").match(/Sig(Ign|Cgt).*/g),
    });
    const before = state();
    require("tidings");
    require("node:assert").deepStrictEqual(state(), before);
    process.exit();`;
  const primary = `const cluster = require("node:cluster");
    cluster.setupPrimary({ exec: "worker", execArgv: ["-e", ${JSON.stringify(code)}] });
    cluster.fork().on("exit", process.exit);`;
  assert.deepEqual(await program(t, await member(t, "a"), "-e", primary).ended, { code: 0, output: "", errors: "" });
});

test("other requests go to a global dispatcher that is set later", async (t) => {
  const dispatcher = byName(await member(t, "a"));
  mockAgent(t).get("http://127.0.0.1:81").intercept({ path: "/", method: "POST", body: "tea" }).reply(200, "mock");
  assert.equal(await textOf("http://127.0.0.1:81/", { method: "POST", body: "tea", dispatcher }), "mock");
});

test("the dispatcher can be the global one, also inside another", async (t) => {
  const a = await member(t, "a");
  const server = await webServer(t);
  await a.register("web", server.port);
  let intercepted = 0;
  const counting = (dispatch) => (options, handler) => {
    intercepted++;
    return dispatch(options, handler);
  };
  const upload = { method: "POST", body: "tea", headers: { "content-length": "3" } };
  useGlobally(t, new Agent());
  // Each replaces the one before, as in the set-up of several tests.
  for (const wrap of [(one) => one, (one) => new RetryAgent(one), (one) => one.compose(counting)]) {
    setGlobalDispatcher(wrap(byName(a)));
    for (const host of ["web", `127.0.0.1:${server.port}`]) {
      assert.match(await textOf(`http://${host}`, upload), /POST/);
    }
  }
  assert.deepEqual([server.requests, intercepted], [6, 2]);
});

test("an interceptor of undici works with names and with addresses", async (t) => {
  const a = await member(t, "a");
  const { port } = await webServer(t);
  await a.register("web", port);
  const dispatcher = byName(a).compose(interceptors.redirect({ maxRedirections: 1 }));
  for (const host of ["web", `127.0.0.1:${port}`]) {
    assert.match(await (await request(`http://${host}/moved`, { dispatcher })).body.text(), /\/new/);
  }
});

// Otherwise a request may take a connection that the server is just closing.
test("an agent keeps a connection to an address no longer than its server says", async (t) => {
  const server = await webServer(t);
  const agent = httpAgent(await member(t, "a"));
  const [response] = await once(http.get(`http://127.0.0.1:${server.port}/`, { agent }), "response");
  const { socket } = response;
  await text(response);
  await eventually("it is idle", () => Object.keys(agent.freeSockets).length === 1);
  assert.equal(socket.timeout, 2000);
});

test("with the switch, a request by name reaches a mock under its name", async (t) => {
  const a = await member(t, "a");
  const server = await webServer(t);
  await a.register("web", server.port);
  const dispatcher = byName(a, { services: [a.service("web")] });
  const agent = httpAgent(a, { lookup: (host, _, done) => done(new Error(`looked ${host} up`)) });
  mockAgent(t).get("http://web").intercept({ path: "/", method: "POST", body: "tea" }).reply(200, "mock");
  const post = () => textOf("http://web/", { method: "POST", body: "tea", dispatcher });
  // The agent now has an idle socket for this name.
  await text((await once(http.get("http://web/", { agent }), "response"))[0]);
  setSwitch(t, "true");
  assert.equal(await post(), "mock");
  await assert.rejects(once(http.get("http://web/", { agent }), "response"), /looked web up/);
  setSwitch(t, "perhaps");
  await assert.rejects(post, ({ cause }) => cause.code === "invalid");
  setSwitch(t, "false");
  assert.match(await post(), /POST/);
  assert.equal(server.requests, 2);
});

test("a form reaches an instance although a MockAgent is global", async (t) => {
  const a = await member(t, "a");
  const server = http.createServer(async (incoming, response) => {
    const form = await new Response(incoming, { headers: incoming.headers }).formData().catch(() => new Map());
    response.end(form.get("drink"));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  await a.register("web", server.address().port);
  mockAgent(t);
  const body = new FormData();
  body.set("drink", "tea");
  assert.equal(await textOf("http://web/", { method: "POST", body, dispatcher: byName(a) }), "tea");
});

// OpenTelemetry takes `server.address` and `url.full` from this message.
test("traces get the name of the service", async (t) => {
  const a = await member(t, "a");
  const { port } = await webServer(t);
  const origins = [];
  const note = (message) => origins.push(message.request.origin);
  subscribe("undici:request:create", note);
  t.after(() => unsubscribe("undici:request:create", note));
  const dispatcher = byName(a);
  for (const name of ["web", "other"]) {
    await a.register(name, port);
    await textOf(`http://${name}/`, { dispatcher });
  }
  assert.deepEqual(origins, ["http://web", "http://other"]);
});

test("a global wrapper that builds new options does not get its request back for ever", async (t) => {
  const inner = byName(await member(t, "a"));
  const dispatch = ({ origin, path, method }, handler) => inner.dispatch({ origin, path, method }, handler);
  useGlobally(t, { dispatch });
  const { statusCode, body } = await request(`http://127.0.0.1:${(await webServer(t)).port}/`);
  await body.dump();
  assert.equal(statusCode, 200);
});

test("idle sockets to a service hold up no other host, and are not called reused", async (t) => {
  const a = await member(t, "a");
  const { port } = await webServer(t);
  await a.register("web", port);
  for (const options of [{}, { maxTotalSockets: 1 }]) {
    const agent = httpAgent(a, options);
    t.after(() => agent.destroy());
    for (const url of ["http://web/", "http://web/", `http://127.0.0.1:${port}/`]) {
      const sent = http.get(url, { agent });
      const [response] = await once(sent, "response");
      assert.equal(response.socket.timeout ?? 0, 0);
      await text(response);
      await new Promise(setImmediate);
      assert.equal(sent.reusedSocket, false);
    }
  }
});
