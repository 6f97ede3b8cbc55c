// Watches, subscriptions and answers.

import cluster from "node:cluster";

import { call, type NativeObject } from "./native.js";
import { run, type WaitOptions } from "./waiting.js";

interface StreamOptions extends WaitOptions {
  /** Such a stream ends by itself. */
  isFinite?: boolean;
}

/** The streams that keep the process running just now. A worker is disconnected so that it ends, and they end then. */
const endless = new Set<Stream<unknown>>();
const closeEndless = (): void => endless.forEach((stream) => stream.close());

/**
 * Items that come one after the other. Read them with `for await`, which keeps the process running.
 *
 * It ends when it is closed, when its loop is left, when the member stops, or when this worker of `cluster` is
 * disconnected. Its signal ends it with that reason.
 */
export class Stream<Item> implements AsyncIterableIterator<Item> {
  readonly #native: NativeObject;
  readonly #options: StreamOptions;

  /** @internal */
  constructor(native: NativeObject, options: StreamOptions) {
    this.#native = native;
    this.#options = options;
  }

  async next(): Promise<IteratorResult<Item, undefined>> {
    if (!this.#options.isFinite && !this.#options.isBackground) {
      endless.add(this);
      const { worker } = cluster;
      if (worker?.listenerCount("disconnect", closeEndless) === 0) worker.on("disconnect", closeEndless);
      if (worker?.isConnected() === false) this.close();
    }
    try {
      const value = await run<Item | null>(this.#native, "next", [], this.#options);
      return value === null ? { done: true, value: undefined } : { done: false, value };
    } catch (error) {
      this.close();
      throw error;
    } finally {
      endless.delete(this);
    }
  }

  async return(): Promise<IteratorResult<Item, undefined>> {
    this.close();
    return { done: true, value: undefined };
  }

  /** Waits for the end, and returns all items. This is for the answers of a query. */
  async toArray(): Promise<Item[]> {
    const items = [];
    for await (const item of this) items.push(item);
    return items;
  }

  close(): void {
    call(this.#native, "close");
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  [Symbol.dispose](): void {
    this.close();
  }
}
