// Lets the event loop work on the tasks of the native module.

import { Socket } from "node:net";

import { fromNative } from "./errors.js";
import { call, native, type NativeObject, type Task, type Wakeups } from "./native.js";

export interface WaitOptions {
  signal?: AbortSignal | undefined;
  /** Such a task does not keep the process running. */
  isBackground?: boolean;
}

class LoopTasks {
  readonly wakeups: Wakeups = new native.Wakeups();
  readonly polls = new Map<number, () => void>();
  readonly #socket = new Socket({ fd: this.wakeups.descriptor, readable: true, writable: false }).unref();
  #inForeground = 0;
  #lastNumber = 0;

  constructor() {
    this.#socket.on("data", () => this.wakeups.take().forEach((number) => this.polls.get(number)?.()));
  }

  nextNumber(): number {
    do this.#lastNumber = (this.#lastNumber + 1) >>> 0;
    while (this.polls.has(this.#lastNumber));
    return this.#lastNumber;
  }

  countInForeground(change: number): void {
    this.#inForeground += change;
    if (this.#inForeground > 0) this.#socket.ref();
    else this.#socket.unref();
  }
}

let loopTasks: LoopTasks | undefined;

/** Calls a method that returns a task, and waits for its result. */
export async function run<Result>(
  object: NativeObject,
  method: string,
  values: unknown[] = [],
  { signal, isBackground = false }: WaitOptions = {},
): Promise<Result> {
  signal?.throwIfAborted();
  const tasks = (loopTasks ??= new LoopTasks());
  const task = call<Task<Result>>(object, method, ...values);
  const number = tasks.nextNumber();
  return new Promise((resolve, reject) => {
    const end = (): void => {
      task.cancel();
      tasks.polls.delete(number);
      tasks.countInForeground(isBackground ? 0 : -1);
      signal?.removeEventListener("abort", abort);
    };
    const fail = (error: unknown): void => {
      end();
      reject(error);
    };
    const abort = (): void => fail(signal?.reason);
    const poll = (): void => {
      try {
        const result = task.poll(tasks.wakeups, number);
        if (result.length === 1) {
          end();
          resolve(result[0]);
        }
      } catch (error) {
        fail(fromNative(error));
      }
    };
    tasks.polls.set(number, poll);
    tasks.countInForeground(isBackground ? 0 : 1);
    signal?.addEventListener("abort", abort);
    poll();
  });
}

/** Waits for the work, but no longer than the timeout. Resolves to whether the work has ended. */
export function endsWithin(work: Promise<unknown>, timeout: number): Promise<boolean> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<boolean>((resolve) => (timer = setTimeout(resolve, timeout, false)));
  return Promise.race([work.then(() => true), late]).finally(() => clearTimeout(timer));
}
