// The settings of a member.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Member, generateKey } from "tidings";

test("a new key and a time in milliseconds are settings", { timeout: 60_000 }, async () => {
  const member = await Member.start({ key: generateKey(), bind: "127.0.0.1:0", drainDelay: 300 });
  const began = performance.now();
  await member.drain();
  assert.ok(performance.now() - began >= 299);
});
