// The globals of the main context. Jest runs modules in another context, where a test may replace the timers.

import { runInThisContext } from "node:vm";

export const mainGlobal: typeof globalThis = runInThisContext("globalThis");

export const { setTimeout, clearTimeout, setInterval, clearInterval, setImmediate, clearImmediate } = mainGlobal;
export const { nextTick } = mainGlobal.process;
