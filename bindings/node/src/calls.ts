// The retry loop. The native module decides on each attempt, and a function of the user makes it.

import { call, type NativeObject } from "./native.js";
import type { Abortable, Data, Outcome } from "./types.js";
import { run } from "./waiting.js";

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

/** @internal */
export async function callWithRetries<Result>(
  service: NativeObject,
  attempt: Attempt<Result>,
  { idempotent = false, key, signal, outcome = () => "succeeded", errorOutcome = outcomeOfError }: RetryOptions<Result>,
): Promise<Result> {
  const make = async ([address, report]: [string, NativeObject], abandoned: AbortSignal): Promise<Result> => {
    try {
      const result = await (async () => attempt(address, abandoned))().catch((error: unknown) => {
        call(report, "finish", errorOutcome(error));
        throw error;
      });
      call(report, "finish", outcome(result));
      return result;
    } finally {
      // Only the first report counts. This one ends the call if judging has thrown.
      call(report, "finish", "succeeded");
    }
  };
  const exchange = call<NativeObject>(service, "exchange", idempotent, key);
  const next = (): Promise<[string, NativeObject] | null> => run(exchange, "next", [], { signal });
  let abandon: AbortController | undefined;
  let last: Promise<Result> | undefined;
  try {
    for (let begun = await next(); begun; begun = await next()) {
      abandon?.abort();
      abandon = new AbortController();
      last = make(begun, abandon.signal);
      // The caller gets only the error of the last attempt.
      last.catch(() => {});
    }
    return await (last as Promise<Result>);
  } catch (error) {
    abandon?.abort();
    throw error;
  } finally {
    call(exchange, "close");
  }
}
