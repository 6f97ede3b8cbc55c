// Finds the instances of a service, and picks among them.

import { callWithRetries, type Attempt, type RetryOptions } from "./calls.js";
import { warnOfUnknown } from "./log.js";
import { call, checkedOptions, seconds, type NativeObject } from "./native.js";
import { Stream } from "./stream.js";
import type { Abortable, Data, Instance, Outcome, Replicas } from "./types.js";
import { run } from "./waiting.js";

const DISCOVER_TIMEOUT = 10_000;

export type Balancer =
  | "ewma"
  | "round_robin"
  | "smooth_weighted"
  | "random"
  | "weighted_random"
  | "least_pending"
  | "rendezvous"
  | "maglev";

/** What a caller can choose. */
export interface ServiceOptions {
  namespace?: string;
  group?: string;
  /** A requirement such as `"2"`, `"=2.1.0"` or `">=1.4, <3"`. */
  version?: string;
  /** An instance needs all of them. */
  tags?: readonly string[];
  meta?: Record<string, string>;
  /** Other zones get only the calls that the member's own cannot take. */
  preferOwnZone?: boolean;
  balancer?: Balancer;
  /** The time in which a new instance reaches its full share of the calls. */
  slowStart?: number;
  /** The limit for a call with all its attempts. Until then, it also waits for an instance. */
  deadline?: number;
  /** An attempt that takes longer has failed. */
  attemptTimeout?: number;
  /** How many further instances a call may try: 0 to 7, and 2 by default. */
  retries?: number;
  /** A call with a key goes to the worker that owns the key, or fails. */
  onlyOwner?: boolean;
}

/** In the order in which the native module reads them. */
const CHOICES = ["namespace", "group", "version", "tags", "meta", "preferOwnZone", "balancer"] as const;
const TIMES = ["slowStart", "deadline", "attemptTimeout"] as const;
/** @internal */
export const SERVICE_OPTIONS: readonly string[] = [...CHOICES, ...TIMES, "retries", "onlyOwner"];

/** An instance that was picked for one call. Report how the call ended, so that failing instances are ejected. */
export class Pick {
  /** `host:port`, as a URL needs it. */
  readonly address: string;
  readonly #native: NativeObject;

  /** @internal */
  constructor(address: string, native: NativeObject) {
    this.address = address;
    this.#native = native;
  }

  /** All that is known of the instance. */
  get instance(): Instance {
    return call(this.#native, "instance");
  }

  /** Reports how the call ended. Only the first report counts. */
  finish(outcome: Outcome): void {
    call(this.#native, "finish", outcome);
  }

  /** Reports that the caller has given up. */
  cancel(): void {
    call(this.#native, "cancel");
  }

  [Symbol.dispose](): void {
    this.cancel();
  }
}

/** A service, as one member sees it. Only `discover` and `call` wait: all else reads the member's memory. */
export class Service {
  readonly name: string;
  /** @internal */
  readonly native: NativeObject;
  #lookedUp: [number | null, readonly Instance[]] = [null, []];

  /** @internal */
  constructor(member: NativeObject, name: string, options: ServiceOptions) {
    warnOfUnknown("a service", options, SERVICE_OPTIONS);
    const values = [...CHOICES.map((one) => options[one]), ...TIMES.map((one) => seconds(options[one]))];
    this.name = name;
    this.native = call(member, "service", name, ...values, options.retries, options.onlyOwner);
  }

  /** The healthy instances. Throws `no_instance`, with the reason, if there is none. */
  lookup(): readonly Instance[] {
    this.#lookedUp = call<[number, Instance[]] | null>(this.native, "lookup", this.#lookedUp[0]) ?? this.#lookedUp;
    return [...this.#lookedUp[1]];
  }

  /** Waits until there are healthy instances. Fails with `no_instance` after the timeout, 10 s by default. */
  async discover(options: { timeout?: number } & Abortable = {}): Promise<Instance[]> {
    const { timeout = DISCOVER_TIMEOUT, signal } = checkedOptions("discover", options);
    return run(this.native, "discover", [seconds(timeout)], { signal });
  }

  /** The healthy instances: at once, and then after each change. The array can be empty. */
  watch({ signal }: Abortable = {}): Stream<Instance[]> {
    return new Stream(call(this.native, "watch"), { signal });
  }

  /** Picks an instance for one call. With a key it is that key's owner, unless the owner is ejected. */
  pick(key?: Data): Pick {
    return new Pick(...call<[string, NativeObject]>(this.native, "pick", key));
  }

  /**
   * Calls `attempt` with the address of an instance, and after a failure with another. Gives its last result.
   *
   * The signal of an attempt aborts if the caller will not get its result. Fails with a `TimeoutError` when the
   * service's deadline is over.
   */
  call<Result>(attempt: Attempt<Result>, options: RetryOptions<Result> = {}): Promise<Result> {
    return callWithRetries(this.native, attempt, options);
  }

  /** The healthy instance that owns a key, whatever was chosen. All members with the same view agree on it. */
  owner(key: Data): Instance {
    return call(this.native, "owner", key);
  }

  /** The workers that keep a key, by the options that they publish. The first holder is its `owner`. */
  replicas(key: Data): Replicas {
    return call(this.native, "replicas", key);
  }
}
