// The parts of undici that the dispatcher needs.
//
// undici's entry point is never loaded, because it installs its own agent as the global dispatcher of the process.

import type * as undici from "undici";

type Handler = undici.Dispatcher.DispatchHandler;

export const Agent: typeof undici.Agent = require("undici/lib/dispatcher/agent.js");
export const Client: typeof undici.Client = require("undici/lib/dispatcher/client.js");
export const Dispatcher: typeof undici.Dispatcher = require("undici/lib/dispatcher/dispatcher.js");
export const Pool: typeof undici.Pool = require("undici/lib/dispatcher/pool.js");

/** Programs with an undici before 8 pass receivers of another interface. This gives any receiver the current one. */
export const withNewMethods: (handler: Handler) => Handler =
  require("undici/lib/dispatcher/dispatcher1-wrapper.js").wrapHandler;

// The entry point does this too: it adds `request`, `stream` and the like.
Object.assign(Dispatcher.prototype, require("undici/lib/api/index.js"));
