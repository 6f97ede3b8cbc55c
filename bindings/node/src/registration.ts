// Changes an instance of this member.

import { call, checkedOptions, seconds, type NativeObject } from "./native.js";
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

/** All that `register` and `serve` take for an instance. */
export interface RegisterOptions extends InstanceFields, CheckOptions {}

/** @internal */
export const DRAIN_TIMEOUT = 20_000;

/** @internal `listensOn` is the address of a server's listener. A host in the options replaces it. */
export async function register(
  member: NativeObject,
  service: string,
  port: number,
  options: RegisterOptions,
  listensOn?: string | null,
): Promise<Registration> {
  const { check, checkEvery, checkTimeout, ...fields } = checkedOptions("register", options, '{ tags: ["primary"] }');
  const hasCheck = check !== undefined && check !== null;
  if (hasCheck) requireFunction(check);
  else if ((checkEvery ?? checkTimeout) !== undefined && !("check" in options)) {
    throw new TypeError("checkEvery and checkTimeout need a check");
  }
  if (hasCheck && ["passing", "warning"].includes(fields.status ?? "passing")) fields.status = "starting";
  const values = [service, port, fields, fields.host ? null : listensOn];
  const instance = new Registration(await run(member, "register", values));
  try {
    if (hasCheck) instance.setCheck(check, { every: checkEvery, timeout: checkTimeout });
  } catch (error) {
    await instance.withdraw();
    throw error;
  }
  return instance;
}

/** @internal */
export function requireFunction(check: unknown): void {
  if (typeof check !== "function") {
    throw new TypeError(`check must be a function, such as () => database.ping(), not a ${typeof check}`);
  }
}

/** An instance of this member. It stays until it is withdrawn, or the member leaves. */
export class Registration {
  readonly id: string;
  readonly #native: NativeObject;

  /** @internal */
  constructor(native: NativeObject) {
    this.#native = native;
    this.id = call(native, "id");
  }

  /** @internal */
  get native(): NativeObject {
    return this.#native;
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
  setCheck(check: Check, options: { every?: number; timeout?: number } = {}): void {
    requireFunction(check);
    const { every, timeout } = checkedOptions("setCheck", options, "{ every: 5000 }");
    const runs = call<NativeObject>(this.#native, "set_check", seconds(every), seconds(timeout));
    void runChecks(new Stream(runs, { isBackground: true }), check);
  }

  /** Takes this instance out of service, and resolves when callers send it no more calls. */
  async drain(options: { timeout?: number } & Abortable = {}): Promise<void> {
    const { timeout = DRAIN_TIMEOUT, signal } = checkedOptions("drain", options);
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
