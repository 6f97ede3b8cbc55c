// Lets `fetch` and undici call services by name.

import type { Agent, Dispatcher } from "undici";

import type { CallOptions } from "./calls.js";
import { Exchange } from "./exchange.js";
import { BY_NAME, GlobalDispatcher } from "./global-dispatcher.js";
import { instanceAgent } from "./instance-agent.js";
import { warnOfUnknown } from "./log.js";
import type { Member } from "./member.js";
import { serviceNames, type NameOptions, type ServiceNames } from "./names.js";
import { undici } from "./undici.js";

export interface ByNameOptions extends NameOptions {
  /** The settings for the connections to instances, such as `connect: { ca }` or `headersTimeout`. */
  agent?: Agent.Options;
  /** It gets all other requests; by default the dispatcher that is global at the time of the request. */
  others?: Dispatcher;
}

interface Routes {
  serviceOf: ServiceNames;
  agent: Agent;
  others: Dispatcher | GlobalDispatcher;
}

/** Clients read these from their dispatcher. With the first, `fetch` shows a `MockAgent` the body. */
const OF_OTHERS = ["isMockActive", "webSocketOptions", "eventSourceOptions"];

/** The types of Node.js describe the `dispatcher` of `fetch` with a copy of undici's types, so this is both. */
export type ByNameDispatcher = Dispatcher &
  (RequestInit extends { dispatcher?: infer OfFetch } ? NonNullable<OfFetch> : unknown) & {
    /** A dispatcher for calls with these options. It shares the connections of this one. */
    with(options: CallOptions): ByNameDispatcher;
  };

/**
 * A dispatcher for `fetch("http://payments/orders", { dispatcher })`, with balancing, ejection and retries.
 *
 * A host without a dot and without a port is a service, except `localhost`. All other requests pass through,
 * and so do those by name while `TIDINGS_PASS_THROUGH` is on.
 *
 * A request is sent again if it has reached no instance. A request that is safe to repeat is also sent again after an
 * error or a status of 500 or more, and when its instance's member is lost. Those are GET, HEAD, OPTIONS, PUT and
 * DELETE without a body, and requests of up to 64 KiB through `dispatcher.with({ idempotent: true })`.
 */
export function byName(member: Member, options: ByNameOptions = {}): ByNameDispatcher {
  warnOfUnknown("byName", options, ["services", "passThrough", "agent", "others"]);
  const { others = new GlobalDispatcher() } = options;
  const serviceOf = serviceNames(member, options);
  const agent = instanceAgent(options.agent);
  return new ByName({ serviceOf, agent, others }, {}) as unknown as ByNameDispatcher;
}

// `compose` returns a proxy, through which private fields cannot be read.
class ByName extends undici.Dispatcher {
  readonly [BY_NAME] = true;

  constructor(
    private readonly routes: Routes,
    private readonly marks: CallOptions,
  ) {
    super();
  }

  with(more: CallOptions): ByName {
    warnOfUnknown("with", more, ["idempotent", "key"]);
    return new ByName(this.routes, { ...this.marks, ...more });
  }

  override dispatch(request: Dispatcher.DispatchOptions, handler: Dispatcher.DispatchHandler): boolean {
    const { serviceOf, agent, others } = this.routes;
    const origin = new URL(request.origin ?? "");
    const service = origin.port === "" && serviceOf(origin.hostname);
    if (!service) return others.dispatch(request, handler);
    void new Exchange(undici.withNewMethods(handler)).send({ service, origin, request, marks: this.marks, agent });
    return true;
  }

  // Both also take a callback.
  override close(...values: unknown[]): Promise<void> {
    return Reflect.apply(this.routes.agent.close, this.routes.agent, values);
  }

  override destroy(...values: unknown[]): Promise<void> {
    return Reflect.apply(this.routes.agent.destroy, this.routes.agent, values);
  }

  static {
    for (const name of OF_OTHERS) {
      Object.defineProperty(this.prototype, name, {
        get(this: ByName) {
          const { others } = this.routes;
          return others instanceof GlobalDispatcher ? others.property(name) : Object(others)[name];
        },
      });
    }
  }
}
