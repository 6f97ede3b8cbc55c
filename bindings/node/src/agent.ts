// Lets `http.request`, axios and other clients with an agent call services by name.

import http from "node:http";
import https from "node:https";
import type { Duplex } from "node:stream";

import type { CallOptions } from "./calls.js";
import { ConnectionPool } from "./connection-pool.js";
import { warnOfUnknown } from "./log.js";
import type { Member } from "./member.js";
import { serviceNames, type NameOptions } from "./names.js";
import { SERVICE_OPTIONS } from "./service.js";
import { ServiceSocket } from "./service-socket.js";

export type ByNameAgent<Agent> = Agent & {
  /** An agent for calls with these options. It shares this one's connections, but counts `maxSockets` apart. */
  with(options: CallOptions): ByNameAgent<Agent>;
};

/** The hooks of an agent, which the types of Node.js 20 lack. */
interface AgentHooks {
  createConnection(options: https.RequestOptions, callback: unknown): Duplex;
  keepSocketAlive(socket: Duplex): boolean;
  getName(options: https.RequestOptions): string;
  destroy(): void;
}

/** An agent for `http.get("http://payments/orders", { agent })`, with the rules of `byName`. */
export function httpAgent(member: Member, options: NameOptions & http.AgentOptions = {}): ByNameAgent<http.Agent> {
  return agentByName(member, options, false);
}

/** The same for HTTPS. The certificate of an instance must have the name of its service. */
export function httpsAgent(member: Member, options: NameOptions & https.AgentOptions = {}): ByNameAgent<https.Agent> {
  return agentByName(member, options, true);
}

function agentByName<Agent>(member: Member, options: NameOptions & https.AgentOptions, hasTls: boolean): Agent {
  const { services, passThrough, ...ofAgent } = options;
  // An agent passes any option on to its sockets, so only the likely mistakes can be told.
  const misplaced = [...SERVICE_OPTIONS, "service", "passthrough"].find((name) => name in ofAgent);
  if (misplaced) {
    const known = "{ services: [member.service(name, options)], passThrough: [host] }";
    throw new TypeError(`an agent has no option "${misplaced}"; it has those of http.Agent, and ${known}`);
  }
  const serviceOf = serviceNames(member, { services, passThrough });
  const pool = new ConnectionPool(hasTls, ofAgent.maxFreeSockets);
  const Base = (hasTls ? https.Agent : http.Agent) as unknown as new (options: https.AgentOptions) => AgentHooks;

  class ByName extends Base {
    constructor(private readonly marks: CallOptions) {
      super({ keepAlive: true, ...ofAgent });
    }

    with(more: CallOptions): ByName {
      warnOfUnknown("with", more, ["idempotent", "key"]);
      return new ByName({ ...this.marks, ...more });
    }

    override createConnection(request: https.RequestOptions, callback: unknown): Duplex {
      const hasDefaultPort = Number(request.port) === (hasTls ? 443 : 80) && !request.socketPath;
      const service = hasDefaultPort && serviceOf(String(request.host).toLowerCase());
      if (!service) return super.createConnection(request, callback);
      return new ServiceSocket({ service, marks: this.marks, pool, request, name: this.getName(request) });
    }

    override keepSocketAlive(socket: Duplex): boolean {
      return !(socket instanceof ServiceSocket) && super.keepSocketAlive(socket);
    }

    override destroy(): void {
      pool.close();
      super.destroy();
    }
  }
  return new ByName({}) as Agent;
}
