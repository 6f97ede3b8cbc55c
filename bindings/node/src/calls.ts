// The retry loop. The native module decides on each attempt, and a function of the user makes it.

import { call, type NativeObject, type Task } from "./native.js";
import type { Abortable, Data, Outcome } from "./types.js";
import { PendingTask } from "./waiting.js";

export type Attempt<Result> = (address: string, signal: AbortSignal) => Promise<Result>;

export interface CallOptions {
  /** Whether the call is safe to make twice. For a request by name, its method and its body decide by default. */
  idempotent?: boolean;
  /** The call goes to the owner of this key. */
  key?: Data;
}

export interface RetryOptions<Result> extends CallOptions, Abortable {
  /** Judges a result, for example by its HTTP status. By default each has succeeded. */
  outcome?: (result: Result) => Outcome;
  /** Judges an error; by default `outcomeOfError` does. An error of the caller's own counts as `succeeded`. */
  errorOutcome?: (error: unknown) => Outcome;
}

/** `refused` if the error or its cause says that no connection was made, and otherwise `failed`. */
export function outcomeOfError(error: unknown): Outcome {
  return hasNotConnected(error) || hasNotConnected(Object(error).cause) ? "refused" : "failed";
}

function hasNotConnected(error: unknown): boolean {
  const { errors, code = "", syscall = "" } = Object(error);
  // A host with several addresses has an error for each.
  if (Array.isArray(errors) && errors.length > 0) return errors.every(hasNotConnected);
  const isOfHandshake = /CERT|UNABLE_TO_VERIFY/.test(code);
  return isOfHandshake || code === "UND_ERR_CONNECT_TIMEOUT" || /^(connect|getaddrinfo)$/.test(syscall);
}

/** @internal Says how an attempt has ended. Only the first report counts. */
export type Report = (outcome: Outcome) => void;

/** A further attempt, or `null` if the result of the last one stands. */
type Begun = [address: string, number: number] | null;

interface Abandonable {
  /** The caller will not get the result of this attempt. */
  abandon(reason?: unknown): void;
}

/** @internal The attempts of one call. It uses no `AbortSignal`, which would cost more than all the rest. */
export class RetriedCall<Made extends Abandonable> {
  /** The attempt whose result stands. */
  readonly last: Promise<Made>;
  #made: Made | undefined;
  #next: PendingTask<Begun> | undefined;
  #aborted: { reason: unknown } | undefined;

  constructor(
    service: NativeObject,
    idempotent: boolean,
    key: Data | undefined,
    begin: (address: string, report: Report) => Made,
  ) {
    this.last = this.#run(call(service, "exchange", idempotent, key), begin);
  }

  abort(reason: unknown): void {
    this.#aborted = { reason };
    this.#next?.reject(reason);
    this.#abandon(reason);
  }

  async #run(exchange: NativeObject, begin: (address: string, report: Report) => Made): Promise<Made> {
    const start = (): Task<Begun> => call(exchange, "next");
    try {
      const first = call<string | null>(exchange, "first");
      if (first === null) {
        this.#next = new PendingTask(start);
        this.#next.poll();
      }
      for (;;) {
        const begun: Begun = await (this.#next?.result ?? ([first, 1] as Begun));
        if (this.#aborted) throw this.#aborted.reason;
        if (!begun) return this.#made as Made;
        const [address, number] = begun;
        const next = new PendingTask(start);
        this.#next = next;
        // Watching for a timeout or a lost member is costly, and most calls end before it matters.
        if (number === 1) next.pollSoon();
        else next.poll();
        this.#abandon();
        this.#made = begin(address, (outcome) => {
          if (call(exchange, "finish", number, outcome)) next.resolve(null);
          else next.poll();
        });
      }
    } catch (error) {
      call(exchange, "close");
      this.#abandon();
      throw error;
    }
  }

  #abandon(reason?: unknown): void {
    const made = this.#made;
    this.#made = undefined;
    made?.abandon(reason);
  }
}

/** @internal */
export async function callWithRetries<Result>(
  service: NativeObject,
  attempt: Attempt<Result>,
  { idempotent = false, key, signal, outcome = () => "succeeded", errorOutcome = outcomeOfError }: RetryOptions<Result>,
): Promise<Result> {
  const make = async (address: string, report: Report, abandoned: AbortSignal): Promise<Result> => {
    try {
      const result = await (async () => attempt(address, abandoned))().catch((error: unknown) => {
        report(errorOutcome(error));
        throw error;
      });
      report(outcome(result));
      return result;
    } finally {
      // This ends the call if judging has thrown.
      report("succeeded");
    }
  };
  signal?.throwIfAborted();
  const retried = new RetriedCall(service, idempotent, key, (address, report) => {
    const abandoning = new AbortController();
    const result = make(address, report, abandoning.signal);
    // The caller gets only the error of the last attempt.
    result.catch(() => {});
    return { result, abandon: () => abandoning.abort() };
  });
  const abort = (): void => retried.abort(signal?.reason);
  signal?.addEventListener("abort", abort);
  try {
    const { result } = await retried.last;
    return await result;
  } catch (error) {
    retried.abort(error);
    throw error;
  } finally {
    signal?.removeEventListener("abort", abort);
  }
}
