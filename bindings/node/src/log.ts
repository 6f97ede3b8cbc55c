// Gives the log of the members to a callback.

import { call, root } from "./native.js";
import { Stream } from "./stream.js";

export type LogLevel = "error" | "warn" | "info" | "debug";
export type Logger = (level: LogLevel, text: string) => void;

let logger: Logger = (level, text) => {
  if (level === "error" || level === "warn") console.error(`tidings: ${level}: ${text}`);
};
let wantsDebug = false;
let isReading = false;

/** Gives the log of all members to this function. Without one, warnings and errors go to standard error. */
export function setLogger(next: Logger, { debug = false }: { debug?: boolean } = {}): void {
  logger = next;
  wantsDebug = debug;
  // Asking for a stream turns the lines for debugging on.
  if (debug) call(call(root, "log", true), "close");
}

/** @internal */
export function log(level: LogLevel, text: string): void {
  if (level === "debug" && !wantsDebug) return;
  try {
    logger(level, text);
  } catch (error) {
    process.emitWarning(`the logger of tidings has failed: ${error}`);
  }
}

/** @internal */
export async function readLog(): Promise<void> {
  if (isReading) return;
  isReading = true;
  for await (const [level, text] of new Stream<[LogLevel, string]>(call(root, "log", false), { isBackground: true })) {
    log(level, text);
  }
}

/** @internal A warning and no error, because a program may pass an object that has further properties. */
export function warnOfUnknown(what: string, options: object | undefined, known: readonly string[]): void {
  const unknown = Object.keys(options ?? {}).find((option) => !known.includes(option));
  if (unknown) log("warn", `${what} has no option ${JSON.stringify(unknown)}; it has ${known.join(", ")}`);
}
