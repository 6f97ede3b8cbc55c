// Finds the dispatcher that a request would get without this package.

import type { Dispatcher } from "undici";

import { mainGlobal } from "./main-context.js";
import { undici } from "./undici.js";

/** Each dispatcher by name has this property. A request that one has passed on keeps its receiver there. */
export const BY_NAME = Symbol.for("tidings.byName");

/** Every copy of undici keeps the global dispatcher under these keys. */
const FOR_OLD_HANDLERS = Symbol.for("undici.globalDispatcher.1");
const FOR_NEW_HANDLERS = Symbol.for("undici.globalDispatcher.2");

/** There is none until the process has used `fetch` or loaded undici. */
interface Globals {
  forOld?: Dispatcher;
  forNew?: Dispatcher;
}

/** Dispatchers from which a request has come back, such as a `RetryAgent` around a dispatcher by name. */
const wrappers = new WeakSet<Dispatcher>();

/** Passes requests on to the global dispatcher. If that one is by name itself, the earlier one gets them. */
export class GlobalDispatcher {
  readonly #earlier = globals();
  #own: Dispatcher | undefined;
  /** The request that a dispatcher is taking now. A wrapper may pass it back without our mark. */
  #passing: { next: Dispatcher; handler: Dispatcher.DispatchHandler } | undefined;

  dispatch(request: Dispatcher.DispatchOptions, handler: Dispatcher.DispatchHandler): boolean {
    const cameBackFrom: Dispatcher | undefined = Reflect.get(request, BY_NAME);
    if (this.#passing?.handler === handler) wrappers.add(this.#passing.next);
    if (cameBackFrom) wrappers.add(cameBackFrom);
    const { forOld, forNew } = this.#usable(globals(handler));
    const global = handler.onRequestStart ? forNew : forOld;
    const next = global ?? (this.#own ??= new undici.Agent());
    // undici 7 passes the option `dispatcher` on, and undici 8 refuses it.
    const marked = { ...request, dispatcher: undefined, [BY_NAME]: next };
    this.#passing = { next, handler: global ? handler : undici.withNewMethods(handler) };
    try {
      return next.dispatch(marked, this.#passing.handler);
    } finally {
      this.#passing = undefined;
    }
  }

  /** A property that clients read from their dispatcher. */
  property(name: string): unknown {
    const { forOld, forNew } = this.#usable(globals());
    return Object(forNew)[name] ?? Object(forOld)[name];
  }

  #usable(now: Globals): Globals {
    return isByName(now.forOld) || isByName(now.forNew) ? this.#earlier : now;
  }
}

function isByName(dispatcher: Dispatcher | undefined): boolean {
  return dispatcher !== undefined && (BY_NAME in dispatcher || wrappers.has(dispatcher));
}

/** Under Jest, Node's own `fetch` and its dispatcher are in the main context. A mock of the test still comes first. */
function globals(handler: object = {}): Globals {
  const here = globalsOf(globalThis);
  const isMock = "disableNetConnect" in Object(here.forNew ?? here.forOld);
  return here.forOld && (isMock || handler instanceof Object) ? here : globalsOf(mainGlobal);
}

function globalsOf(context: object): Globals {
  return { forOld: Reflect.get(context, FOR_OLD_HANDLERS), forNew: Reflect.get(context, FOR_NEW_HANDLERS) };
}
