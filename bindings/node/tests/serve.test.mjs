// How a server ends.
import assert from "node:assert/strict";
import { once } from "node:events";
import http from "node:http";
import http2 from "node:http2";
import net from "node:net";
import { buffer, text } from "node:stream/consumers";
import { test } from "node:test";
import { serve } from "tidings";

import { eventually, healthy, member } from "./support.mjs";

const GET = "GET / HTTP/1.1\r\nhost: web\r\n\r\n";

/** `end` resolves when the server has stopped accepting. */
async function serving(a, server, options = {}) {
  const ending = new AbortController();
  let ended;
  await new Promise((onRegistered) => {
    ended = serve(a, "web", server.listen(0, "127.0.0.1"), { signal: ending.signal, onRegistered, ...options });
  });
  const { port } = server.address();
  const end = () => {
    ending.abort();
    return eventually("it stops accepting", () => !server.listening);
  };
  return { port, ended, end, connect: () => net.connect(port, "127.0.0.1") };
}

test("the member leaves after the last request of the last server, whose response announces the end", async (t) => {
  const a = await member(t, "a");
  const server = http.createServer();
  const busy = await serving(a, server);
  const idle = await serving(a, http.createServer());
  const socket = busy.connect();
  socket.write(GET);
  const [, response] = await once(server, "request");
  await Promise.all([idle.end(), busy.end()]);
  await a.setValue("is", "running");
  response.end();
  assert.match(await text(socket), /200 OK.*Connection: close/s);
  await Promise.all([idle.ended, busy.ended]);
  assert.equal(a.isRunning, false);
});

test("a large response that has been ended is still sent whole", async (t) => {
  const body = Buffer.alloc(50e6);
  const web = await serving(await member(t, "a"), http.createServer((_, response) => response.end(body)));
  const [response] = await once(http.get(`http://127.0.0.1:${web.port}`), "response");
  await web.end();
  assert.equal((await buffer(response)).length, body.length);
  await web.ended;
});

test("at a shared address, an idle connection is told before it is closed", async (t) => {
  const a = await member(t, "a");
  const web = await serving(a, http.createServer((_, response) => response.end()));
  await (await member(t, "b", a)).register("web", web.port);
  await eventually("both are listed", () => healthy(a, "web").length === 2);
  const socket = web.connect();
  socket.write(GET);
  await once(socket, "data");
  await web.end();
  socket.write(GET);
  assert.match(await text(socket), /200 OK.*Connection: close/s);
  await web.ended;
});

test("the hook can say goodbye, and what it leaves open is closed after the timeout", async (t) => {
  const server = net.createServer();
  const web = await serving(await member(t, "a"), server, { timeout: 300, onDraining: () => accepted.write("bye") });
  const socket = web.connect();
  const [accepted] = await once(server, "connection");
  await web.end();
  assert.equal(await text(socket), "bye");
  await web.ended;
});

test("a session of HTTP/2 gets GOAWAY, and finishes its stream", async (t) => {
  const server = http2.createServer();
  const web = await serving(await member(t, "a"), server);
  const session = http2.connect(`http://127.0.0.1:${web.port}`);
  const request = session.request();
  const [stream] = await once(server, "stream");
  await Promise.all([once(session, "goaway"), web.end()]);
  stream.end("done");
  assert.equal(await text(request), "done");
  await web.ended;
});

test("a server that the program closes is withdrawn, although a connection is open", async (t) => {
  const a = await member(t, "a");
  const server = net.createServer();
  const web = await serving(a, server);
  const socket = web.connect();
  await once(server, "connection");
  server.close();
  await eventually("it is withdrawn", () => healthy(a, "web").length === 0);
  socket.end();
  await web.ended;
  assert.equal(a.isRunning, true);
});

test("after the program has closed its server, a signal still begins the timeout and the leave", async (t) => {
  const a = await member(t, "a");
  const server = net.createServer();
  const web = await serving(a, server, { timeout: 0 });
  web.connect().resume();
  const [accepted] = await once(server, "connection");
  server.close();
  await eventually("it is withdrawn", () => healthy(a, "web").length === 0);
  await a.setValue("is", "running");
  assert.equal(accepted.destroyed, false);
  process.emit("SIGTERM");
  await web.ended;
  assert.deepEqual([accepted.destroyed, a.isRunning], [true, false]);
});

test("a wrong argument says what to pass", async (t) => {
  const a = await member(t, "a");
  await assert.rejects(serve(a, "web", { listen() {} }), { name: "TypeError", message: /result of app.listen/ });
  await assert.rejects(serve(a, "web", { listen() {}, server: {} }), /pass app.server/);
  await assert.rejects(serve(a, "web"), /needs a server of node:http/);
  await assert.rejects(serve(Promise.resolve(a), "web", net.createServer()), /await Member.start/);
  await assert.rejects(serve(a, "web", net.createServer(), { timeout: "5s" }), /milliseconds/);
  await assert.rejects(serve(a, "web", net.createServer(), { onDrain() {} }), /no option "onDrain".*onDraining/);
});

test("a server takes the check of register, and gets no call before it has passed", async (t) => {
  const a = await member(t, "a");
  let isReady = false;
  const { end, ended } = await serving(a, http.createServer(), { check: () => isReady, checkEvery: 20 });
  assert.deepEqual(healthy(a, "web"), []);
  isReady = true;
  await eventually("it gets calls", () => healthy(a, "web").length === 1);
  await Promise.all([end(), ended]);
});

test("a wrong argument is an error that names it", async (t) => {
  const a = await member(t, "a");
  await assert.rejects(a.service("web").discover(500), /the options of discover/);
  await assert.rejects(a.drain(500), /the options of drain/);
  await assert.rejects(a.register("web", 80, { check: "/health" }), /check must be a function/);
  await assert.rejects(a.register("web", 80, { checkEvery: 500 }), /need a check/);
  await assert.rejects(serve(a, "web", http.createServer(), { check: "/health" }), /check must be a function/);
  await a.register("web", 80, { check: undefined, checkEvery: 5000 });
});
