// Members and programs for the tests. All are on loopback, in a cluster of their own.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { Member } from "tidings";

const cluster = `node-${process.pid}`;

export async function member(t, name, seed) {
  const started = await Member.start({ cluster, name, bind: "127.0.0.1:0", join: seed?.address });
  t.after(() => started.leave());
  return started;
}

/** Starts Node.js, whose member joins `seed`. The process has a promise `ended` with its code and its output. */
export function program(t, seed, ...words) {
  const env = { ...process.env, TIDINGS_CLUSTER: cluster, TIDINGS_JOIN: seed.address };
  const child = spawn(process.execPath, words, { env, cwd: new URL("..", import.meta.url) });
  t.after(() => child.kill("SIGKILL"));
  const parts = Promise.all([once(child, "exit"), text(child.stdout), text(child.stderr)]);
  return Object.assign(child, { ended: parts.then(([[code], output, errors]) => ({ code, output, errors })) });
}

export function script(t, seed, code) {
  return program(t, seed, "--input-type=module", "-e", `import { Member } from "tidings"; ${code}`);
}

export async function eventually(what, isSo) {
  for (const end = Date.now() + 30_000; !(await isSo()); await sleep(10)) {
    assert.ok(Date.now() < end, `waited in vain until ${what}`);
  }
}

export function healthy(observer, service) {
  try {
    return observer.service(service).lookup();
  } catch (error) {
    assert.equal(error.code, "no_instance");
    return [];
  }
}

/** A key that this instance of `web` owns. */
export function keyOf(observer, id) {
  return Array.from({ length: 999 }, (_, n) => `${n}`).find((key) => observer.service("web").owner(key).id === id);
}
