// Changes an instance of this member.

import { call, seconds, type NativeObject } from "./native.js";
import { Stream } from "./stream.js";
import type { Abortable, InstanceFields } from "./types.js";
import { run } from "./waiting.js";

type Check = (signal: AbortSignal) => unknown;

/** The health check with which an instance is registered. See {@link Registration.setCheck}. */
export interface CheckOptions {
  check?: Check;
  checkEvery?: number;
  checkTimeout?: number;
}

/** @internal */
export const DRAIN_TIMEOUT = 20_000;

/** An instance of this member. It stays until it is withdrawn, or the member leaves. */
export class Registration {
  readonly id: string;
  readonly #native: NativeObject;

  /** @internal */
  constructor(native: NativeObject) {
    this.#native = native;
    this.id = call(native, "id");
  }

  /** Replaces these fields of the instance. */
  async update(fields: InstanceFields & { port?: number }): Promise<void> {
    await run(this.#native, "update", [fields]);
  }

  /**
   * Runs a health check in place of any earlier one: every second, with a timeout of two.
   *
   * The instance is critical while the check throws, returns `false` or takes too long. The check's signal ends a run
   * that is no longer waited for.
   */
  setCheck(check: Check, { every, timeout }: { every?: number; timeout?: number } = {}): void {
    const runs = call<NativeObject>(this.#native, "set_check", seconds(every), seconds(timeout));
    void runChecks(new Stream(runs, { isBackground: true }), check);
  }

  /** Takes this instance out of service, and resolves when callers send it no more calls. */
  async drain({ timeout = DRAIN_TIMEOUT, signal }: { timeout?: number } & Abortable = {}): Promise<void> {
    await run(this.#native, "drain", [seconds(timeout)], { signal });
  }

  async withdraw(): Promise<void> {
    await run(this.#native, "withdraw");
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.withdraw();
  }
}

async function runChecks(runs: Stream<NativeObject>, check: Check): Promise<void> {
  let running = new AbortController();
  for await (const one of runs) {
    running.abort();
    running = new AbortController();
    void failureOf(check, running.signal).then((failure) => call(one, "finish", failure));
  }
  running.abort();
}

async function failureOf(check: Check, signal: AbortSignal): Promise<string | null> {
  try {
    return (await check(signal)) === false ? "it has returned false" : null;
  } catch (error) {
    return String(error);
  }
}
