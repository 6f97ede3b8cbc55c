// The errors of the package.

const CODES = ["invalid", "start", "no_instance", "refused", "stopped", "internal"] as const;

/**
 * - `invalid`: an argument, a setting or a variable breaks a rule
 * - `start`: the member could not start or join
 * - `no_instance`: there is no instance to call, or no member to ask
 * - `refused`: a limit, the policy or the present state forbids this
 * - `stopped`: the member has left, or has stopped by itself
 * - `internal`: a bug in tidings, or the system has no thread or descriptor left
 */
export type ErrorCode = (typeof CODES)[number];

/** An error of tidings. An argument of the wrong type throws a `TypeError` instead. */
export class TidingsError extends Error {
  override readonly name = "TidingsError";

  constructor(
    readonly code: ErrorCode,
    message: string,
  ) {
    super(message);
  }
}

/** @internal The native module writes the kind of an error before its message. */
export function fromNative(error: unknown): unknown {
  // Under Jest, the error is from another context, and no instance of this `Error`.
  const [, kind, message] = /^(\w+): (.*)$/s.exec(Object(error).message ?? "") ?? [];
  const code = CODES.find((known) => known === kind);
  if (code) return new TidingsError(code, message);
  if (kind === "timeout") return Object.assign(new Error(message), { name: "TimeoutError", code: "ETIMEDOUT" });
  return kind === "type" ? new TypeError(message) : error;
}
