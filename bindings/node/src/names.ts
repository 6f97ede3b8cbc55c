// The rules of calls by name. With these and `Service.call`, a program can adapt a further HTTP client.

import type { Member } from "./member.js";
import { call, root } from "./native.js";
import type { Service } from "./service.js";

export interface NameOptions {
  /** Services with options, and those whose name has a dot or a capital letter. */
  services?: readonly Service[];
  /** Hosts without a dot that are no services, such as the name of a container. */
  passThrough?: readonly string[];
}

/** Gives the service of a host without a port, or nothing if its requests pass through. */
export type ServiceNames = (host: string) => Service | undefined;

/** After this time without a connection, another instance should get the call. */
export const CONNECT_TIMEOUT: number = call(root, "connect_timeout");

/** Callers choose the hosts, so the services that are kept for them have a limit. */
const KEPT_SERVICES_MAX = 256;

/** Says which hosts are services: those without a dot, except `localhost`. With `TIDINGS_PASS_THROUGH`, none is. */
export function serviceNames(member: Member, { services = [], passThrough = [] }: NameOptions = {}): ServiceNames {
  if (typeof member?.service !== "function") throw new TypeError('pass the result of "await Member.start()" first');
  if (!Array.isArray(services) || services.some((one) => !one?.name)) {
    throw new TypeError('services must be a list such as [member.service("payments")]');
  }
  const named = new Map<string, Service | undefined>(services.map((one) => [one.name.toLowerCase(), one]));
  passThrough.forEach((host) => named.set(host.toLowerCase(), undefined));
  const kept = new Map<string, Service>();
  return (host) => {
    const known = named.get(host) ?? kept.get(host);
    const isService = known ?? (!named.has(host) && call<boolean>(root, "is_service_name", host));
    if (!isService || isPassingThrough()) return undefined;
    if (known) return known;
    if (kept.size >= KEPT_SERVICES_MAX) kept.clear();
    kept.set(host, member.service(host));
    return kept.get(host);
  };
}

/** Whether a request may be sent again after an instance has received it. A streamed body has no size. */
export function isRepeatable(method: string, bodyBytes: number | null, idempotent?: boolean): boolean {
  // The usual request needs no call of the native module.
  if (method === "GET" && bodyBytes === 0 && idempotent === undefined) return true;
  return call(root, "is_repeatable", method, bodyBytes, idempotent);
}

/** It is read at each call, because a test may set it after the application has made its clients. */
function isPassingThrough(): boolean {
  const text = process.env.TIDINGS_PASS_THROUGH;
  return text ? call(root, "is_passing_through", text) : false;
}
