// The calls of a member.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Member, TidingsError, setLogger } from "tidings";

import { eventually, healthy, member } from "./support.mjs";

const lines = [];
setLogger((level, text) => lines.push(`${level} ${text}`));
const next = async (stream) => (await stream.next()).value;

test("an instance is registered, changed, drained and withdrawn", async (t) => {
  const a = await member(t, "a");
  const [b, web] = [await member(t, "b", a), a.service("web")];
  const changes = web.watch();
  assert.deepEqual(await next(changes), []);
  const meta = JSON.parse('{"__proto__": "ü"}');
  const instance = await b.register("web", 80, { tags: ["x"], meta, version: undefined });
  const [found] = await next(changes);
  assert.deepEqual([found.id, found.address, found.tags, found.meta], [instance.id, "127.0.0.1:80", ["x"], meta]);
  assert.equal(web.lookup()[0], web.lookup()[0]);
  assert.deepEqual(web.owner("key"), web.pick("key").instance);
  assert.deepEqual(web.replicas("key"), { holders: [web.owner("key")], receivers: [], away: 0 });
  await instance.update({ weight: 7 });
  assert.equal((await next(changes))[0].weight, 7);
  await instance.drain();
  assert.throws(() => web.pick(), { code: "no_instance", message: /draining/ });
  await instance.withdraw();
  await assert.rejects(instance.update({ weight: 1 }), { code: "refused" });
});

test("a refused connection ejects its instance", async (t) => {
  const a = await member(t, "a");
  await Promise.all([80, 81].map((port) => a.register("web", port)));
  const refusing = a.service("web").pick();
  refusing.finish("refused");
  for (let n = 0; n < 20; n++) assert.notEqual(a.service("web").pick().address, refusing.address);
});

test("a check makes its instance critical, and the log says why", async (t) => {
  const a = await member(t, "a");
  let check = () => true;
  (await a.register("web", 80, { status: "starting" })).setCheck(() => check(), { every: 20 });
  await a.service("web").discover();
  check = () => Promise.reject(new Error("no database"));
  await eventually("it is critical", () => !healthy(a, "web").length && /warn .*no database/.test(lines.join("\n")));
});

test("values, messages, queries and events", async (t) => {
  const a = await member(t, "a");
  const [events, messages] = [a.events(), a.subscribe("t")];
  const b = await member(t, "b", a);
  assert.equal((await next(events)).member.name, "b");
  await b.setValue("load", "0.7");
  await b.publish("t", new Uint8Array([1, 255, 0]).subarray(1));
  assert.deepEqual((await next(messages)).data, Buffer.from([255, 0]));
  await eventually("the value has come", () => `${a.values("load")[0]?.data}` === "0.7");
  b.answer("t", async ({ data }) => String(JSON.parse(data) + 1));
  const ask = async (data) => (await (await a.query("t", data, { members: ["b"] })).toArray())[0];
  assert.equal(`${(await ask("1")).data}`, "2");
  assert.match((await ask("?")).error, /SyntaxError/);
  assert.match(await a.metrics(), /tidings_members/);
});

test("a signal ends a wait with its reason, and a leave ends every stream", async (t) => {
  const a = await member(t, "a");
  await assert.rejects(a.service("web").discover({ signal: AbortSignal.timeout(10) }), { name: "TimeoutError" });
  await assert.rejects(a.subscribe("t", { signal: AbortSignal.abort() }).next(), { name: "AbortError" });
  const rest = a.subscribe("t").toArray();
  assert.equal(a.mayMissMessages("t"), false);
  await a.leave();
  assert.deepEqual(await rest, []);
  assert.equal(a.mayMissMessages("t"), true);
  await assert.rejects(a.publish("t", ""), { code: "stopped" });
});

test("bad input is named", async (t) => {
  const a = await member(t, "a");
  const endless = {};
  endless.self = endless;
  for (const [type, message, mistake] of [
    [TidingsError, /65535, not 70000/, () => a.register("web", 70000)],
    [TypeError, /port must be a number, not text/, () => a.register("web", "80")],
    [TypeError, /no field "tag"/, () => a.register("web", 80, { tag: "x" })],
    [TypeError, /instance of a class/, () => a.register("web", 80, { meta: new Map() })],
    [TidingsError, /list of members is empty/, () => a.query("t", "", { members: [] })],
    [TypeError, /nested too deeply/, () => a.publish("t", endless)],
    [TypeError, /bytes or text/, () => a.publish("t", { some: "object" })],
    [TidingsError, /did you mean TIDINGS_DATA_DIR/, () => Member.start({ dataDi: "x" })],
    [TidingsError, new RegExp(a.address), () => Member.start({ bind: a.address })],
  ]) {
    await assert.rejects(mistake, (error) => error instanceof type && message.test(error.message), String(message));
  }
});
