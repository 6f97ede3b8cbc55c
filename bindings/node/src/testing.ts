// A private cluster for tests.

import { randomUUID } from "node:crypto";

import { TidingsError } from "./errors.js";
import { Member, running } from "./member.js";
import { testing, variables } from "./settings.js";
import { run } from "./waiting.js";

type Hook = (work: () => Promise<void>) => unknown;

export interface PrivateCluster {
  /** Its first member, for example to register a stand-in for another service. */
  readonly member: Member;
}

/**
 * For `const cluster = privateCluster(beforeEach, afterEach)`, with the hooks of `node:test`, Jest, Vitest or Mocha.
 *
 * Between the hooks the `TIDINGS_` variables are replaced, so that each member of this process and its children joins a
 * new cluster on loopback. In this process, settings in the code that name a cluster or its keys are left out too. At
 * the end, the members that this process has started meanwhile leave.
 */
export function privateCluster(before: Hook, after: Hook): PrivateCluster {
  if (typeof before !== "function" || typeof after !== "function") {
    throw new TypeError("pass the hooks of your test runner, as in privateCluster(beforeEach, afterEach)");
  }
  let first: Member | undefined;
  let saved = variables();
  let earlier = new Set(running);
  before(async () => {
    if (testing.hasPrivateCluster) {
      const advice = "for concurrent or nested tests, pass the hooks that run once, such as beforeAll and afterAll";
      throw new TidingsError("refused", `a private cluster is running already; ${advice}`);
    }
    testing.hasPrivateCluster = true;
    saved = variables();
    earlier = new Set(running);
    // An empty variable also hides that of the process, if `process.env` is a copy.
    for (const name of Object.keys(saved)) process.env[name] = "";
    Object.assign(process.env, { TIDINGS_CLUSTER: `test-${randomUUID()}`, TIDINGS_BIND: "127.0.0.1:0" });
    first = await Member.start();
    process.env.TIDINGS_JOIN = first.address;
  });
  after(async () => {
    first = undefined;
    testing.hasPrivateCluster = false;
    for (const name of Object.keys(variables())) delete process.env[name];
    Object.assign(process.env, saved);
    const started = [...running].filter((member) => !earlier.has(member));
    // The log says why a member has stopped by itself.
    await Promise.allSettled(started.map((member) => run(member, "leave")));
    started.forEach((member) => running.delete(member));
  });
  return {
    get member() {
      if (!first) throw new TidingsError("stopped", "the private cluster is not running; use it inside a test");
      return first;
    },
  };
}
