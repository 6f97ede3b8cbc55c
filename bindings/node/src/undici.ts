// Loads undici in the main context, like that of Node's own `fetch`. Under Jest's fake timers it would hang.

import { mainGlobal } from "./main-context.js";

function loadInMainContext(file: string): unknown {
  return mainGlobal.process.getBuiltinModule("node:module").createRequire(__filename)(file);
}

export const undici: typeof import("./undici-parts.js") =
  mainGlobal === globalThis ? require("./undici-parts.js") : loadInMainContext("./undici-parts.js");
