// What a caller chooses, the retry loop for any protocol, and the private cluster.
import assert from "node:assert/strict";
import { afterEach, beforeEach, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { Member, privateCluster } from "tidings";

const cluster = privateCluster(beforeEach, afterEach);

test("calls have only the chosen instances", async () => {
  await cluster.member.register("web", 1);
  await cluster.member.register("web", 2, { version: "2.1", tags: ["blue"], meta: { disk: "ssd" }, zone: "east" });
  const member = await Member.start({ cluster: "shop", keyFile: "missing", zone: "east" });
  await member.service("web", { version: "2" }).discover();
  for (const options of [{ version: "2" }, { tags: ["blue"] }, { meta: { disk: "ssd" } }, { preferOwnZone: true }]) {
    const service = member.service("web", { slowStart: 1000, ...options });
    for (let number = 0; number < 20; number++) assert.equal(await service.call(async (at) => at), "127.0.0.1:2");
  }
  assert.throws(() => member.service("web", { retries: 8 }), { code: "invalid", message: /0 to 7/ });
});

test("a call has its retries and its deadline", async () => {
  assert.equal(cluster.member.members().length, 1);
  for (let port = 1; port < 7; port++) await cluster.member.register("web", port);
  const signals = [];
  const failing = { idempotent: true, outcome: () => 500 };
  await cluster.member.service("web", { retries: 3 }).call(async (_, signal) => signals.push(signal), failing);
  assert.deepEqual(signals.map((signal) => signal.aborted), [true, true, true, false]);
  const late = cluster.member.service("web", { deadline: 50 }).call((_, signal) => sleep(20_000, 0, { signal }));
  await assert.rejects(late, { name: "TimeoutError" });
});
