// undici's connections to instances. Its requests keep the name of their service, which traces then show.

import type { Agent, buildConnector, Client, Dispatcher, Pool } from "undici";

import { CONNECT_TIMEOUT } from "./names.js";
import { undici } from "./undici.js";

/** An agent for the origins of `originAt`. */
export function instanceAgent({ factory = newPool, ...options }: Agent.Options = {}): Agent {
  const poolFor = (origin: string | URL, settings: object): Dispatcher => {
    const instance = new URL(origin);
    const ofPool: Pool.Options = { ...settings, factory: (_, ofClient) => newClient(instance, ofClient) };
    return factory(instance.origin, ofPool);
  };
  return new undici.Agent({ connectTimeout: CONNECT_TIMEOUT, ...options, factory: poolFor });
}

/** Such as `http://payments@10.0.0.1:3000`. */
export function originAt(service: URL, address: string): string {
  return `${service.protocol}//${service.host}@${address}`;
}

function newPool(origin: string | URL, options: object): Dispatcher {
  return new undici.Pool(origin, options);
}

function newClient({ protocol, username, host, hostname, port }: URL, options: Client.Options): Client {
  const address = { host, hostname: hostname.replace(/^\[|\]$/g, ""), port };
  const connect = options.connect as buildConnector.connector;
  return new undici.Client(`${protocol}//${username}`, {
    ...options,
    connect: (wanted, done) => connect({ ...wanted, ...address }, done),
  });
}
