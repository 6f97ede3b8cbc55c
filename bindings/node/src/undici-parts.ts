// The parts of undici that the dispatcher needs.
//
// undici's entry point is never loaded, because it installs its own agent as the global dispatcher of the process.

import type * as undici from "undici";

type Handler = undici.Dispatcher.DispatchHandler;

export const Agent: typeof undici.Agent = require("undici/lib/dispatcher/agent.js");
export const Client: typeof undici.Client = require("undici/lib/dispatcher/client.js");
export const Dispatcher: typeof undici.Dispatcher = require("undici/lib/dispatcher/dispatcher.js");
export const Pool: typeof undici.Pool = require("undici/lib/dispatcher/pool.js");

/** undici has two interfaces for the receiver of a response. This gives any receiver the older one. */
export const withOldMethods: (handler: Handler) => Handler = require("undici/lib/handler/unwrap-handler.js").unwrap;

// The entry point does this too: it adds `request`, `stream` and the like.
Object.assign(Dispatcher.prototype, require("undici/lib/api/index.js"));
