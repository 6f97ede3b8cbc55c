// Lets the event loop work on the tasks of the native module.

import { Socket } from "node:net";

import { fromNative } from "./errors.js";
import { clearTimeout, setTimeout } from "./main-context.js";
import { call, native, type NativeObject, type Task, type Wakeups } from "./native.js";

export interface WaitOptions {
  signal?: AbortSignal | undefined;
  /** Such a task does not keep the process running. */
  isBackground?: boolean;
}

/** The longest delay of `pollSoon`. */
const SOON = 10;

interface Polled {
  poll(): void;
}

class LoopTasks {
  readonly wakeups: Wakeups = new native.Wakeups();
  readonly polls = new Map<number, Polled>();
  readonly dueSoon = new Set<Polled>();
  readonly #socket = new Socket({ fd: this.wakeups.descriptor, readable: true, writable: false }).unref();
  #inForeground = 0;
  #lastNumber = 0;
  #timer: NodeJS.Timeout | undefined;

  constructor() {
    this.#socket.on("data", () => this.wakeups.take().forEach((number) => this.polls.get(number)?.poll()));
  }

  nextNumber(): number {
    do this.#lastNumber = (this.#lastNumber + 1) >>> 0;
    while (this.polls.has(this.#lastNumber));
    return this.#lastNumber;
  }

  pollSoon(task: Polled): void {
    this.dueSoon.add(task);
    if (this.#timer) return;
    this.#timer = setTimeout(() => {
      this.#timer = undefined;
      this.dueSoon.forEach((one) => one.poll());
    }, SOON);
  }

  countInForeground(change: number): void {
    this.#inForeground += change;
    if (this.#inForeground > 0) this.#socket.ref();
    else this.#socket.unref();
  }
}

let loopTasks: LoopTasks | undefined;

/** @internal A task that the event loop works on, from its first poll. Settling it from outside cancels the work. */
export class PendingTask<Result> {
  readonly result: Promise<Result>;
  readonly #tasks = (loopTasks ??= new LoopTasks());
  readonly #number = this.#tasks.nextNumber();
  #task: Task<Result> | undefined;
  #hasEnded = false;
  #resolve!: (result: Result) => void;
  #reject!: (error: unknown) => void;

  constructor(
    private readonly start: () => Task<Result>,
    private readonly isBackground = false,
  ) {
    this.result = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
  }

  poll(): void {
    if (this.#hasEnded) return;
    try {
      this.#task ??= this.start();
      const result = this.#task.poll(this.#tasks.wakeups, this.#number);
      if (result.length === 0) return this.#wait();
      this.#task = undefined;
      this.resolve(result[0]);
    } catch (error) {
      this.reject(fromNative(error));
    }
  }

  /** For a task that is mostly settled from outside before. It then costs no call of the native module. */
  pollSoon(): void {
    this.#tasks.pollSoon(this);
  }

  resolve(result: Result): void {
    this.#end();
    this.#resolve(result);
  }

  reject(error: unknown): void {
    this.#end();
    this.#reject(error);
  }

  #wait(): void {
    this.#tasks.dueSoon.delete(this);
    if (this.#tasks.polls.has(this.#number)) return;
    this.#tasks.polls.set(this.#number, this);
    if (!this.isBackground) this.#tasks.countInForeground(1);
  }

  #end(): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#task?.cancel();
    this.#tasks.dueSoon.delete(this);
    if (this.#tasks.polls.delete(this.#number) && !this.isBackground) this.#tasks.countInForeground(-1);
  }
}

/** Calls a method that returns a task, and waits for its result. */
export async function run<Result>(
  object: NativeObject,
  method: string,
  values: unknown[] = [],
  { signal, isBackground }: WaitOptions = {},
): Promise<Result> {
  signal?.throwIfAborted();
  const task = call<Task<Result>>(object, method, ...values);
  const pending = new PendingTask(() => task, isBackground);
  pending.poll();
  const abort = (): void => pending.reject(signal?.reason);
  signal?.addEventListener("abort", abort);
  try {
    return await pending.result;
  } finally {
    signal?.removeEventListener("abort", abort);
  }
}

/** Waits for the work, but no longer than the timeout. Resolves to whether the work has ended. */
export function endsWithin(work: Promise<unknown>, timeout: number): Promise<boolean> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<boolean>((resolve) => (timer = setTimeout(resolve, timeout, false)));
  return Promise.race([work.then(() => true), late]).finally(() => clearTimeout(timer));
}
