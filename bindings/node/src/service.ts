// Finds the instances of a service, and picks among them.

import { call, seconds, type NativeObject } from "./native.js";
import { Stream } from "./stream.js";
import type { Abortable, Data, Instance, Outcome } from "./types.js";
import { run } from "./waiting.js";

const DISCOVER_TIMEOUT = 10_000;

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

/** A service, as one member sees it. Only `discover` waits: all else reads the member's memory. */
export class Service {
  readonly name: string;
  /** @internal */
  readonly native: NativeObject;
  #lookedUp: [number | null, readonly Instance[]] = [null, []];

  /** @internal */
  constructor(name: string, native: NativeObject) {
    this.name = name;
    this.native = native;
  }

  /** The healthy instances. Throws `no_instance`, with the reason, if there is none. */
  lookup(): readonly Instance[] {
    this.#lookedUp = call<[number, Instance[]] | null>(this.native, "lookup", this.#lookedUp[0]) ?? this.#lookedUp;
    return [...this.#lookedUp[1]];
  }

  /** Waits until there are healthy instances. Fails with `no_instance` after the timeout, 10 s by default. */
  discover({ timeout = DISCOVER_TIMEOUT, signal }: { timeout?: number } & Abortable = {}): Promise<Instance[]> {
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

  /** The healthy instance that owns a key. All members with the same view agree on it. */
  owner(key: Data): Instance {
    return call(this.native, "owner", key);
  }
}
