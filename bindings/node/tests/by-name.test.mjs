// Calls by name.
import assert from "node:assert/strict";
import { once } from "node:events";
import http from "node:http";
import { buffer } from "node:stream/consumers";
import { test } from "node:test";
import { byName, setLogger } from "tidings";
import { request } from "undici";

import { eventually, healthy, keyOf, member, script } from "./support.mjs";

setLogger(() => {});

/** Starts a server that notes its requests, and returns its port. */
async function server(t, requests, answer) {
  const started = http.createServer(async (incoming, response) => {
    requests.push([incoming.method, incoming.url, incoming.headers.host, `${await buffer(incoming)}`]);
    answer(response);
  });
  await once(started.listen(0, "127.0.0.1"), "listening");
  t.after(() => started.close().closeAllConnections());
  return started.address().port;
}

const echo = (response) => response.setHeader("set-cookie", ["a=1", "b=2"]).end("x".repeat(1 << 20));

test("a name is a service, and other hosts pass through", async (t) => {
  const [a, requests] = [await member(t, "a"), []];
  const [port, dispatcher] = [await server(t, requests, echo), byName(a)];
  await a.register("web", port);
  const response = await fetch("http://web/a%20b?c=d", { method: "POST", body: "tea", dispatcher });
  assert.deepEqual([response.headers.getSetCookie(), (await response.text()).length], [["a=1", "b=2"], 1 << 20]);
  await (await request("http://web/", { dispatcher })).body.dump({ limit: 1 << 21 });
  await (await fetch(`http://127.0.0.1:${port}/`, { dispatcher })).text();
  assert.deepEqual(requests, [
    ["POST", "/a%20b?c=d", "web", "tea"],
    ["GET", "/", "web", ""],
    ["GET", "/", `127.0.0.1:${port}`, ""],
  ]);
  await assert.rejects(fetch("http://other/", { dispatcher }), ({ cause }) => cause.code === "no_instance");
});

test("only a request that is safe to repeat is sent twice", async (t) => {
  for (const status of [500, 503, undefined]) {
    for (const [method, body, idempotent, tries] of [
      ["GET", undefined, undefined, 2],
      ["GET", undefined, false, 1],
      ["PUT", undefined, undefined, 2],
      ["POST", undefined, undefined, 1],
      ["PUT", "x", undefined, 1],
      ["POST", "x", true, 2],
      ["POST", "x".repeat(65537), true, 1],
    ]) {
      const [a, requests] = [await member(t, "a"), []];
      const answer = (response) => (status ? response.writeHead(status).end("why") : response.destroy());
      for (let n = 0; n < 2; n++) await a.register("web", await server(t, requests, answer));
      const sent = fetch("http://web/", { method, body, dispatcher: byName(a).with({ idempotent }) });
      const result = await sent.then(async (response) => [response.status, await response.text()], () => []);
      assert.deepEqual([result, requests.length], [status ? [status, "why"] : [], tries], `${status} ${method}`);
      assert.ok(requests.every((one) => one[3] === (body ?? "")));
      await a.leave();
    }
  }
});

test("connections are used again after the server has closed one", async (t) => {
  const [a, ports] = [await member(t, "a"), []];
  const closeFirst = (response) => {
    response.shouldKeepAlive = ports.push(response.socket.remotePort) > 1;
    response.end();
  };
  await a.register("web", await server(t, [], closeFirst));
  const dispatcher = byName(a);
  for (let n = 0; n < 20; n++) await (await fetch("http://web/", { dispatcher })).text();
  assert.ok(new Set(ports).size < 10);
});

test("any request goes on after a refused connection", async (t) => {
  const [a, requests] = [await member(t, "a"), []];
  const port = await server(t, requests, echo);
  await a.register("web", port);
  await a.register("web", port, { id: "closed", host: "::1" });
  const dispatcher = byName(a).with({ key: keyOf(a, "closed") });
  await (await fetch("http://web/", { method: "POST", body: "tea", dispatcher })).text();
  assert.deepEqual(requests, [["POST", "/", "web", "tea"]]);
});

test("an open request moves when its member is lost, and a signal ends one", async (t) => {
  const [a, unanswered] = [await member(t, "a"), []];
  await a.register("web", await server(t, [], echo));
  const silent = await server(t, unanswered, () => {});
  const other = script(t, a, `(await Member.start()).register("web", ${silent}, { id: "s" }); process.stdin.resume();`);
  await eventually("both serve", () => healthy(a, "web").length === 2);
  const dispatcher = byName(a).with({ key: keyOf(a, "s") });
  const ending = new AbortController();
  const [aborted, moved] = [{ signal: ending.signal }, {}].map((more) => fetch("http://web/", { dispatcher, ...more }));
  await eventually("both wait", () => unanswered.length === 2);
  ending.abort();
  await assert.rejects(aborted, { name: "AbortError" });
  other.kill("SIGKILL");
  assert.equal((await (await moved).text()).length, 1 << 20);
});
