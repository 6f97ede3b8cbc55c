// Watches, subscriptions and answers.

import { call, type NativeObject } from "./native.js";
import { run, type WaitOptions } from "./waiting.js";

/**
 * Items that come one after the other. Read them with `for await`, which keeps the process running.
 *
 * It ends when it is closed, when its loop is left, or when the member stops. Its signal ends it with that reason.
 */
export class Stream<Item> implements AsyncIterableIterator<Item> {
  readonly #native: NativeObject;
  readonly #options: WaitOptions;

  /** @internal */
  constructor(native: NativeObject, options: WaitOptions) {
    this.#native = native;
    this.#options = options;
  }

  async next(): Promise<IteratorResult<Item, undefined>> {
    try {
      const value = await run<Item | null>(this.#native, "next", [], this.#options);
      return value === null ? { done: true, value: undefined } : { done: false, value };
    } catch (error) {
      this.close();
      throw error;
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
