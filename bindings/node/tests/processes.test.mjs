// Signals, workers, and the end of the process.
import assert from "node:assert/strict";
import { test } from "node:test";
import { byName } from "tidings";

import { eventually, healthy, member, program, script } from "./support.mjs";

const CLEAN = { code: 0, output: "", errors: "" };
const others = (a) => a.members().filter((one) => one.name !== a.name);

/** Calls until the server has drained. Nothing could repeat a call, because there is one instance. */
async function assertLosesNoCall(a, server) {
  const dispatcher = byName(a);
  setTimeout(() => server.kill("SIGTERM"), 500);
  const calling = async () => {
    for (let n = 0; n < 100_000; n++) await (await fetch("http://payments/", { dispatcher })).text();
  };
  await assert.rejects(calling, ({ cause }) => cause.code === "no_instance" && /draining/.test(cause.message));
  assert.deepEqual(await server.ended, CLEAN);
  await eventually("all have left", () => others(a).length === 0);
}

test("the examples call each other, and the server drains", async (t) => {
  const a = await member(t, "a");
  const server = program(t, a, "examples/payments.mjs");
  const [{ member: name }] = await a.service("payments").discover({ timeout: 30_000 });
  const output = `{ 'answered by': '${name}' }\n`;
  assert.deepEqual(await program(t, a, "examples/shop.mjs").ended, { ...CLEAN, output });
  await assertLosesNoCall(a, server);
});

test("the workers of the example drain and end", async (t) => {
  const a = await member(t, "a");
  const server = program(t, a, "examples/workers.mjs");
  await eventually("all run", () => others(a).length === 3 && healthy(a, "payments").length === 2);
  await assertLosesNoCall(a, server);
});

test("a primary is listed once, and its workers end although they read a stream", async (t) => {
  const a = await member(t, "a");
  const server = program(t, a, "tests/primary.mjs");
  await eventually("all run", () => others(a).length === 3 && healthy(a, "payments").length === 1);
  await assertLosesNoCall(a, server);
});

test("a member leaves at process.exit, and at the end of a worker thread", async (t) => {
  const a = await member(t, "a");
  const events = a.events();
  const code = `import { Worker } from "node:worker_threads";
    (await Member.start()).subscribe("t").next();
    new Worker('import("tidings").then(({ Member }) => Member.start())', { eval: true }).on("exit", process.exit);`;
  assert.deepEqual(await script(t, a, code).ended, CLEAN);
  for (let left = 0; left < 2; ) left += (await events.next()).value.kind === "left";
});

test("a loop that stands still is critical, and no member suspects it", async (t) => {
  const a = await member(t, "a");
  await a.register("web", 80);
  const events = a.events();
  const code = `await (await Member.start()).register("web", 81);
    for (const end = Date.now() + 10_000; Date.now() < end; );
    process.stdin.resume();`;
  const busy = script(t, a, code);
  for (const count of [2, 1, 2]) await eventually(`${count} serve`, () => healthy(a, "web").length === count);
  busy.stdin.end();
  for await (const event of events) {
    if (event.kind === "left") break;
    assert.equal(event.member.state, "reachable");
  }
});

// They take 40 s of CPU time, and a busy machine gives this test only a small share.
const SLOW_ON_LINUX = { skip: process.platform !== "linux", timeout: 480_000 };

test("a thousand starts leak no thread and no descriptor", SLOW_ON_LINUX, async (t) => {
  const code = `import { readdirSync } from "node:fs";
    import { setTimeout as sleep } from "node:timers/promises";
    const counts = () => sleep(500).then(() => ["fd", "task"].map((one) => readdirSync("/proc/self/" + one).length));
    const once = async () => {
      const member = await Member.start({ join: "", bind: "127.0.0.1:0" });
      (await member.register("web", 80)).setCheck(() => true);
      member.answer("t", () => "");
      await member.leave();
    };
    await once();
    const before = await counts();
    for (let n = 0; n < 20; n++) await Promise.all(Array.from({ length: 50 }, once));
    const hasLeak = (after) => after.some((count, kind) => count > before[kind]);
    let after = await counts();
    // On a busy machine, threads end late.
    for (let n = 0; n < 40 && hasLeak(after); n++) after = await counts();
    if (hasLeak(after)) console.error(before, after);`;
  assert.deepEqual(await script(t, await member(t, "a"), code).ended, CLEAN);
});
