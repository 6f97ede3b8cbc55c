// Loads the native module, and calls it.

import { existsSync } from "node:fs";
import { join } from "node:path";

import { fromNative } from "./errors.js";

export interface NativeObject {
  call(method: string, values: unknown[]): unknown;
}

export interface Wakeups {
  readonly descriptor: number;
  take(): number[];
}

/** Both ways to run a task return an array with its result, which is empty while there is none. */
export interface Task<Result> {
  poll(wakeups: Wakeups, number: number): [Result] | [];
  wait(seconds: number): [Result] | [];
  cancel(): void;
}

const platform = `${process.platform}-${process.arch}`;
// A bundle that is an ES module has no `__dirname`.
const folder = typeof __dirname === "string" ? __dirname : "";
const file = join(folder, `tidings.${platform}.node`);
if (!existsSync(file)) {
  if (!existsSync(join(folder, "native.js"))) {
    throw new Error('tidings has a native module, and cannot be bundled; leave it out, as with "--external:tidings"');
  }
  throw new Error(`this package of tidings was not built for ${platform}; run "npm pack" for it on such a machine`);
}

export const native: { root(): NativeObject; Wakeups: new () => Wakeups } =
  // Tools that trace the files of a program, as Next.js does, can follow only a path that is written out here.
  require(`${__dirname}/tidings.${process.platform}-${process.arch}.node`);
export const root = native.root();

export function call<Result>(object: NativeObject, method: string, ...values: unknown[]): Result {
  try {
    return object.call(method, values) as Result;
  } catch (error) {
    throw fromNative(error);
  }
}

/** The native module takes seconds, and names a value that is no number. */
export function seconds(milliseconds: number | undefined): unknown {
  return typeof milliseconds === "number" ? milliseconds / 1000 : milliseconds;
}

/** @internal Destructuring would take a number for an object without options. */
export function checkedOptions<Options>(method: string, options: Options, example = "{ timeout: 5000 }"): Options {
  if (typeof options === "object" && options !== null) return options;
  throw new TypeError(`the options of ${method} are an object, such as ${example}, not ${String(options)}`);
}
