// With each client, a call by name behaves like a direct call. CALLS is the number of calls around cancellations.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import http from "node:http";
import https from "node:https";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { byName, httpAgent, httpsAgent, setLogger } from "tidings";

import { CHUNKS, REQUESTS, resultOf, withAxios, withFetch, withHttp } from "./requests.mjs";
import { eventually, healthy, keyOf, member, script } from "./support.mjs";
import { digest, webServer } from "./web-server.mjs";

setLogger(() => {});

const CALLS = Number(process.env.CALLS ?? 160);
const AT_ONCE = 8;
const CERTIFY = "req -x509 -newkey rsa:2048 -nodes -keyout - -subj /CN=a -addext subjectAltName=DNS:localhost,DNS:web";
const ca = execFileSync("openssl", CERTIFY.split(" "), { stdio: "pipe" });
/** The agent of Node's own undici, which the use of `Response` loads. Another version would be no true control. */
function nodesAgent(options) {
  void Response;
  return new globalThis[Symbol.for("undici.globalDispatcher.2")].constructor(options);
}

function agents(a, options, marks) {
  const usual = { keepAlive: true, timeout: 60_000, ca };
  if (!a) return { httpAgent: new http.Agent(usual), httpsAgent: new https.Agent(usual) };
  return { httpAgent: httpAgent(a, options).with(marks), httpsAgent: httpsAgent(a, { ca, ...options }).with(marks) };
}

/** Each gives a function that makes a request. Without a member it is the plain client. */
const clients = {
  fetch(a, options, marks) {
    const agent = { connect: { ca } };
    return withFetch(a ? byName(a, { agent, ...options }).with(marks) : nodesAgent(agent));
  },
  axios: (...values) => withAxios(agents(...values)),
  "http.request": (...values) => withHttp(agents(...values)),
};

async function web(t, a, { id, ...options } = {}) {
  const server = await webServer(t, options);
  await a.register("web", server.port, { id });
  return server;
}

async function callAndCancel(request, origin) {
  const callOften = async (_, caller) => {
    for (let number = 0; number < CALLS / AT_ONCE / 2; number++) {
      assert.equal((await request("GET", `${origin}/`))[0], 200);
      const chance = parseInt(digest(`${caller} ${number}`).slice(0, 6), 16);
      const ending = new AbortController();
      const call = request("GET", origin + ["/", "/error", "/hang", "/half"][chance % 4], { signal: ending.signal });
      [queueMicrotask, setImmediate, setTimeout][chance % 3](() => ending.abort(), chance % 23);
      await resultOf(call);
    }
  };
  await Promise.all(Array.from({ length: AT_ONCE }, callOften));
}

for (const [name, client] of Object.entries(clients)) {
  for (const scheme of ["http", "https"]) {
    test(`${name}: each kind of request over ${scheme} has the result of a direct one`, async (t) => {
      const a = await member(t, "a");
      const server = await web(t, a, { tls: scheme === "https" && { key: ca, cert: ca } });
      const [plain, named] = [client(), client(a)];
      const direct = `${scheme}://localhost:${server.port}`;
      for (const [method, path, options] of REQUESTS) {
        const calls = [named(method, `${scheme}://web${path}`, options), plain(method, direct + path, options)];
        const [got, wanted] = await Promise.all(calls.map(resultOf));
        assert.deepEqual([path, got], [path, wanted]);
        assert.equal(typeof got === "string", /broken|hang|half/.test(path), `${path} ${got}`);
      }
      const before = server.connections;
      for (let number = 0; number < 20; number++) await named("GET", `${scheme}://web/`);
      assert.ok(server.host === "web" && server.connections < before + 10, "connections are used again");
      if (scheme === "http") {
        assert.deepEqual(await named("GET", `${direct}/gzip`), await plain("GET", `${direct}/gzip`));
      } else {
        await a.register("other", server.port);
        assert.match(await resultOf(named("GET", "https://other/")), /ERR_TLS_CERT_ALTNAME_INVALID/);
      }
    });
  }

  test(`${name}: cancelled calls leave no more connections than direct ones`, async (t) => {
    const a = await member(t, "a");
    const [plain, named] = [await webServer(t), await web(t, a)];
    await callAndCancel(client(), `http://127.0.0.1:${plain.port}`);
    await callAndCancel(client(a), "http://web");
    // A pool closes its idle connections within seconds, but not those that it has lost.
    for (let wait = 0; wait < 60 && plain.open + named.open > 0; wait++) await sleep(100);
    t.diagnostic(`${name}: ${named.open} connections after ${CALLS} calls by name, ${plain.open} after direct ones`);
    assert.ok(named.open <= plain.open);
  });

  test(`${name}: a killed or stopped instance loses no call that is safe to repeat`, async (t) => {
    const a = await member(t, "a");
    await web(t, a);
    const code = `import { webServer } from "./tests/web-server.mjs";
      const { port } = await webServer(null, { only: "/hang" });
      await (await Member.start()).register("web", port, { id: "victim" });`;
    for (const fault of ["SIGKILL", "SIGSTOP"]) {
      const victim = script(t, a, code);
      await eventually("both serve", () => healthy(a, "web").length === 2);
      const request = client(a, {}, { key: keyOf(a, "victim"), idempotent: true });
      const calls = Promise.all([request("GET", "http://web/"), request("POST", "http://web/", { body: "tea" })]);
      assert.equal(await Promise.race([calls, sleep(200, "open")]), "open");
      victim.kill(fault);
      const [got, posted] = await calls;
      assert.deepEqual([got[0], posted.at(-1).includes(digest("tea"))], [200, true]);
      await eventually("one serves", () => healthy(a, "web").length === 1);
    }
  });

  test(`${name}: a failing or hung server gets a retry, but no POST is sent twice`, async (t) => {
    for (const [only, wanted] of [["/hang", /ETIMEDOUT/], ["/error", /^503/], ["/hints", /^503/]]) {
      const a = await member(t, "a");
      const good = await web(t, a);
      await web(t, a, { id: "bad", only });
      const request = client(a, { services: [a.service("web", { attemptTimeout: 1000 })] }, { key: keyOf(a, "bad") });
      const [got, posted] = await Promise.all(["GET", "POST"].map((verb) => resultOf(request(verb, "http://web/"))));
      assert.deepEqual([got[0], good.requests], [200, 1]);
      assert.match(String(posted), wanted);
    }
  });

  test(`${name}: a streamed body goes on after a refused connection`, async (t) => {
    const a = await member(t, "a");
    assert.match(await resultOf(client(a)("GET", "http://web/")), /no_instance/);
    await a.register("web", (await web(t, a)).port, { id: "closed", host: "::1" });
    const result = await client(a, {}, { key: keyOf(a, "closed") })("POST", "http://web/", { body: CHUNKS });
    assert.ok(result.at(-1).includes(digest(Buffer.concat(CHUNKS))));
  });
}

test("an agent with one socket balances its queue, and an upgrade keeps its connection", async (t) => {
  const a = await member(t, "a");
  const servers = [await web(t, a), await web(t, a)];
  const services = [a.service("web", { balancer: "round_robin" })];
  const request = clients["http.request"](a, { maxSockets: 1, services });
  await Promise.all(Array.from({ length: 30 }, () => request("POST", "http://web/large", { body: "tea" })));
  assert.deepEqual(servers.flatMap((server) => [server.requests, server.connections]), [15, 1, 15, 1]);
  const headers = { connection: "upgrade", upgrade: "echo" };
  const [, socket] = await once(http.get("http://web/", { agent: httpAgent(a), headers }), "upgrade");
  assert.equal(await text(socket.end("tea")), "tea");
  await new Promise((resolve) => byName(a).close(resolve));
});

test("a retry gives no second 100 Continue, and an agent's end reaches the requests of `with`", async (t) => {
  const a = await member(t, "a");
  const good = await web(t, a);
  await web(t, a, { id: "bad", only: "/error" });
  const base = httpAgent(a);
  const agent = base.with({ idempotent: true, key: keyOf(a, "bad") });
  const headers = { expect: "100-continue", "content-length": 3 };
  const request = http.request("http://web/", { agent, method: "POST", headers });
  const [response] = await once(request.on("continue", () => request.end("tea")), "response");
  assert.equal(response.socket.remotePort, good.port);
  assert.ok((await text(response)).includes(digest("tea")));
  const hanging = once(http.get("http://web/hang", { agent }), "response");
  await eventually("it has arrived", () => good.requests === 2);
  base.destroy();
  await assert.rejects(hanging, { code: "ECONNRESET" });
});
