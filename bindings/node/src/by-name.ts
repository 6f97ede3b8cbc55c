// Lets `fetch` and undici call services by name.

import { Agent, Dispatcher, getGlobalDispatcher } from "undici";

import { send, type CallOptions } from "./exchange.js";
import { withNewMethods } from "./handler.js";
import type { Member } from "./member.js";
import { call, root } from "./native.js";
import type { Service } from "./service.js";

export type { CallOptions };

export interface ByNameOptions {
  /** Services in a namespace or a group, and those whose name has a dot or a capital letter. */
  services?: readonly Service[];
  /** Hosts without a dot that are no services, such as the name of a container. */
  passThrough?: readonly string[];
  /** The settings for the connections to instances, such as `connect: { ca }` or `headersTimeout`. */
  agent?: Agent.Options;
  /** It gets all other requests; by default the dispatcher that is global now. */
  others?: Dispatcher;
}

interface Routes {
  serviceOf(origin: URL): Service | undefined;
  agent: Agent;
  others: Dispatcher;
}

/** The types of Node.js describe the `dispatcher` of `fetch` with a copy of undici's types, so this is both. */
export type ByNameDispatcher = Dispatcher &
  (RequestInit extends { dispatcher?: infer OfFetch } ? NonNullable<OfFetch> : unknown) & {
    /** A dispatcher for calls with these options. It shares the connections of this one. */
    with(options: CallOptions): ByNameDispatcher;
  };

/**
 * A dispatcher for `fetch("http://payments/orders", { dispatcher })`, with balancing, ejection and retries.
 *
 * A host without a dot and without a port is a service, except `localhost`. All other requests pass through.
 *
 * A request is sent again if it has reached no instance. A request that is safe to repeat is also sent again after an
 * error or a status of 500 or more, and when its instance's member is lost. Those are GET, HEAD, OPTIONS, PUT and
 * DELETE without a body, and requests of up to 64 KiB through `dispatcher.with({ idempotent: true })`.
 */
export function byName(member: Member, options: ByNameOptions = {}): ByNameDispatcher {
  const { services = [], passThrough = [], others = getGlobalDispatcher() } = options;
  const agent = new Agent({ connectTimeout: call(root, "connect_timeout"), ...options.agent });
  const named = new Map<string, Service | undefined>(services.map((one) => [one.name.toLowerCase(), one]));
  passThrough.forEach((host) => named.set(host.toLowerCase(), undefined));

  const serviceOf = ({ hostname, port }: URL): Service | undefined => {
    if (port !== "") return undefined;
    if (named.has(hostname)) return named.get(hostname);
    return call<boolean>(root, "is_service_name", hostname) ? member.service(hostname) : undefined;
  };

  return new ByName({ serviceOf, agent, others }, {}) as unknown as ByNameDispatcher;
}

class ByName extends Dispatcher {
  readonly #routes: Routes;
  readonly #marks: CallOptions;

  constructor(routes: Routes, marks: CallOptions) {
    super();
    this.#routes = routes;
    this.#marks = marks;
  }

  with(more: CallOptions): ByName {
    return new ByName(this.#routes, { ...this.#marks, ...more });
  }

  override dispatch(request: Dispatcher.DispatchOptions, handler: Dispatcher.DispatchHandler): boolean {
    const { serviceOf, agent, others } = this.#routes;
    const origin = new URL(request.origin ?? "");
    const service = serviceOf(origin);
    if (!service) return others.dispatch(request, handler);
    void send({ service, origin, request, marks: this.#marks, agent }, withNewMethods(handler));
    return true;
  }

  override close(): Promise<void> {
    return this.#routes.agent.close();
  }

  override destroy(): Promise<void> {
    return this.#routes.agent.destroy();
  }
}
