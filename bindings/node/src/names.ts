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

/** Says which hosts are services: those without a dot, except `localhost`. */
export function serviceNames(member: Member, { services = [], passThrough = [] }: NameOptions = {}): ServiceNames {
  if (typeof member?.service !== "function") throw new TypeError('pass the result of "await Member.start()" first');
  if (!Array.isArray(services) || services.some((one) => !one?.name)) {
    throw new TypeError('services must be a list such as [member.service("payments")]');
  }
  const named = new Map<string, Service | undefined>(services.map((one) => [one.name.toLowerCase(), one]));
  passThrough.forEach((host) => named.set(host.toLowerCase(), undefined));
  return (host) => {
    if (named.has(host)) return named.get(host);
    return call<boolean>(root, "is_service_name", host) ? member.service(host) : undefined;
  };
}

/** Whether a request may be sent again after an instance has received it. A streamed body has no size. */
export function isRepeatable(method: string, bodyBytes: number | null, idempotent?: boolean): boolean {
  return call(root, "is_repeatable", method, bodyBytes, idempotent);
}
