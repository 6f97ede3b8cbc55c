// Starts a member, and has its methods.

import { log, readLog } from "./log.js";
import { clearTimeout, setTimeout } from "./main-context.js";
import { call, checkedOptions, root, seconds, type NativeObject, type Task } from "./native.js";
import { DRAIN_TIMEOUT, register, type RegisterOptions, type Registration } from "./registration.js";
import { Service, type ServiceOptions } from "./service.js";
import { effective, variables, type Settings } from "./settings.js";
import { Stream } from "./stream.js";
import type * as types from "./types.js";
import { run } from "./waiting.js";

/** A query goes to the members that meet all of these. */
export interface QueryOptions extends types.Abortable {
  service?: string;
  tags?: Record<string, string>;
  members?: readonly string[];
  /** 5 s by default. */
  timeout?: number;
}

/** Keeps a handler answering, and the process running, until it is closed or the member stops. */
export interface Answering extends Disposable {
  close(): void;
}

type Queries = Stream<[query: types.Query, reply: NativeObject]>;
type Handler = (query: types.Query) => types.Data | void | Promise<types.Data | void>;

/** A leave waits up to 3 s for the member's messages to spread. */
const LEAVE_SECONDS_MAX = 10;

/** @internal They stay here until they leave, so that the garbage collector ends no member. */
export const running = new Set<NativeObject>();

function leaveAtExit(): void {
  for (const member of running) {
    try {
      call<Task<null>>(member, "leave").wait(LEAVE_SECONDS_MAX);
    } catch {
      // It has stopped by itself, and the log has said why.
    }
  }
}

/**
 * A member of the cluster. It runs on a thread of its own, does not keep the process running, and leaves at its exit.
 *
 * Its watchdog watches the event loop: if that stands still for seconds, the instances are critical.
 */
export class Member {
  readonly name: string;
  readonly #native: NativeObject;

  private constructor(native: NativeObject) {
    this.#native = native;
    this.name = call(native, "name");
    running.add(native);
    if (process.listenerCount("exit", leaveAtExit) === 0) process.on("exit", leaveAtExit);
    void run(native, "watch_loop", [], { isBackground: true });
  }

  /** Starts a member with the `TIDINGS_` variables, and resolves when it has joined. */
  static async start(settings: Settings = {}, { signal }: types.Abortable = {}): Promise<Member> {
    void readLog();
    return new Member(await run(root, "start", [effective(settings), "ms", variables(), true], { signal }));
  }

  /** @internal */
  get native(): NativeObject {
    return this.#native;
  }

  /** Whether the member has neither left nor stopped by itself. */
  get isRunning(): boolean {
    return call(this.#native, "is_running");
  }

  /** The address through which other members can join this one. */
  get address(): string {
    return call(this.#native, "address");
  }

  /** Offers an instance of a service to all members. With a `check`, it gets no call until that has passed. */
  register(service: string, port: number, options: RegisterOptions = {}): Promise<Registration> {
    return register(this.#native, service, port, options ?? {});
  }

  /** A service to look up, watch and call. It need not be known yet. */
  service(name: string, options: ServiceOptions = {}): Service {
    return new Service(this.#native, name, options);
  }

  /** Every known member, this one too, sorted by name. */
  members(): types.MemberInfo[] {
    return call(this.#native, "members");
  }

  /** The changes of members from now on. */
  events({ signal }: types.Abortable = {}): Stream<types.MemberEvent> {
    return new Stream(call(this.#native, "events"), { signal });
  }

  /** Sets a value of this member, which every member can read. */
  async setValue(key: string, data: types.Data): Promise<void> {
    await run(this.#native, "set_value", [key, data]);
  }

  async removeValue(key: string): Promise<void> {
    await run(this.#native, "remove_value", [key]);
  }

  /** The values of all members under this key. */
  values(key: string): types.MemberValue[] {
    return call(this.#native, "values", key);
  }

  /** The values of all members whose keys begin with this. */
  valuesWithPrefix(prefix: string): types.MemberValue[] {
    return call(this.#native, "values_with_prefix", prefix);
  }

  /** The values whose keys begin with this: at once, and then after each change. */
  watchValues(prefix: string, { signal }: types.Abortable = {}): Stream<types.MemberValue[]> {
    return new Stream(call(this.#native, "watch_values", prefix), { signal });
  }

  /** Sends a message to all subscribers of a topic. */
  async publish(topic: string, data: types.Data): Promise<void> {
    await run(this.#native, "publish", [topic, data]);
  }

  /** The messages of a topic from now on: each sender's once and in order, or a notice that some are missing. */
  subscribe(topic: string, { signal }: types.Abortable = {}): Stream<types.Message | types.Missed> {
    return new Stream(call(this.#native, "subscribe", topic), { signal });
  }

  /** Whether this member is isolated or has stopped, or a publisher is out of reach. Bypass a cache meanwhile. */
  mayMissMessages(topic: string): boolean {
    return call(this.#native, "may_miss_messages", topic);
  }

  /** Asks all members, or some of them. Gives one result for each. */
  async query(topic: string, data: types.Data = "", options: QueryOptions = {}): Promise<Stream<types.Answer>> {
    const { service, tags, members, timeout, signal } = options;
    const values = [topic, data, service, tags, members, seconds(timeout)];
    return new Stream(await run(this.#native, "query", values, { signal }), { signal, isFinite: true });
  }

  /** Answers the queries of a topic, up to 64 at a time. The asker gets the text of an error. */
  answer(topic: string, handler: Handler): Answering {
    const queries: Queries = new Stream(call(this.#native, "handle_queries", topic), {});
    void answerAll(queries, handler, call(this.#native, "handlers_at_once"));
    return { close: () => queries.close(), [Symbol.dispose]: () => queries.close() };
  }

  /** The metrics of this member, in the text format of Prometheus. */
  metrics(): Promise<string> {
    return run(this.#native, "metrics");
  }

  /** The variables for a child process whose member joins this one, and shares no name, port or file with it. */
  workerEnvironment(): Record<string, string> {
    return call(this.#native, "worker_variables");
  }

  /**
   * Takes all instances out of service, and resolves when callers send no more calls.
   *
   * The server must accept calls until then. Afterwards close it, wait for its open requests, and leave.
   */
  async drain(options: { timeout?: number } & types.Abortable = {}): Promise<void> {
    const { timeout = DRAIN_TIMEOUT, signal } = checkedOptions("drain", options);
    await run(this.#native, "drain", [seconds(timeout)], { signal });
  }

  /** Resolves when the member should get no more calls: it was drained, also by an operator, or has stopped. */
  async waitUntilDrained({ signal }: types.Abortable = {}): Promise<void> {
    await run(this.#native, "drained", [], { signal });
  }

  /** Tells all members that this one leaves, and stops it. */
  async leave(): Promise<void> {
    try {
      await run(this.#native, "leave");
    } finally {
      running.delete(this.#native);
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.leave();
  }
}

async function answerAll(queries: Queries, handler: Handler, atOnce: number): Promise<void> {
  const open = new Set<Promise<unknown>>();
  for await (const [query, reply] of queries) {
    // A handler that never ends gives up its place at the deadline of its query.
    let deadline: NodeJS.Timeout | undefined;
    const expired = new Promise((resolve) => (deadline = setTimeout(resolve, query.timeout).unref()));
    const place: Promise<unknown> = Promise.race([answerOne(query, reply, handler), expired]).then(() => {
      clearTimeout(deadline);
      open.delete(place);
    });
    open.add(place);
    if (open.size >= atOnce) await Promise.race(open);
  }
}

async function answerOne(query: types.Query, reply: NativeObject, handler: Handler): Promise<void> {
  try {
    call(reply, "answer", await handler(query));
  } catch (error) {
    log("warn", `the handler of ${JSON.stringify(query.topic)} has failed: ${error}`);
    call(reply, "fail", String(error));
  }
}
