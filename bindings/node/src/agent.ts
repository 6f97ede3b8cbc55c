// Lets `http.request`, axios and other clients with an agent call services by name.

import http from "node:http";
import https from "node:https";
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";

import type { CallOptions } from "./calls.js";
import { ConnectionPool } from "./connection-pool.js";
import { warnOfUnknown } from "./log.js";
import type { Member } from "./member.js";
import { serviceNames, type NameOptions } from "./names.js";
import { SERVICE_OPTIONS, type Service } from "./service.js";
import { ServiceSocket } from "./service-socket.js";

export type ByNameAgent<Agent> = Agent & {
  /** An agent for calls with these options. It shares this one's connections, but counts `maxSockets` apart. */
  with(options: CallOptions): ByNameAgent<Agent>;
};

/** The hooks of an agent, as Node.js calls them. */
interface AgentHooks {
  createConnection(options: https.RequestOptions, callback: unknown): Duplex;
  keepSocketAlive(socket: Duplex): boolean;
  reuseSocket(socket: Socket, request: http.ClientRequest): void;
  getName(options: https.RequestOptions): string;
  destroy(): void;
}

/** The agent's copy of a request's options keeps its service, because `TIDINGS_PASS_THROUGH` can change meanwhile. */
const SERVICE = Symbol("service");
type Request = https.RequestOptions & { [SERVICE]?: Service | null };

/** That of Node's global agents. Without a timeout, an agent ignores how long a server keeps a connection. */
const IDLE_TIMEOUT = 5000;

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
  // Only idle connections get that timeout. As an option of the agent, it would also apply to slow responses.
  const forIdle = new Base({ timeout: IDLE_TIMEOUT, ...ofAgent });
  const serviceFor = (request: Request): Service | null => {
    if (request[SERVICE] !== undefined) return request[SERVICE];
    const hasDefaultPort = Number(request.port) === (hasTls ? 443 : 80) && !request.socketPath;
    request[SERVICE] = (hasDefaultPort && serviceOf(String(request.host).toLowerCase())) || null;
    return request[SERVICE];
  };

  class ByName extends Base {
    constructor(private readonly marks: CallOptions) {
      super({ keepAlive: true, ...ofAgent });
    }

    with(more: CallOptions): ByName {
      warnOfUnknown("with", more, ["idempotent", "key"]);
      return new ByName({ ...this.marks, ...more });
    }

    override createConnection(request: https.RequestOptions, callback: unknown): Duplex {
      const service = serviceFor(request);
      if (!service) return super.createConnection(request, callback);
      return new ServiceSocket({ service, marks: this.marks, pool, request, name: this.getName(request) });
    }

    /** An idle `ServiceSocket` never expires, so it must not count towards a limit that other hosts share. */
    override keepSocketAlive(socket: Duplex): boolean {
      if (!(socket instanceof ServiceSocket)) return forIdle.keepSocketAlive(socket);
      return (ofAgent.maxTotalSockets ?? Infinity) === Infinity && super.keepSocketAlive(socket);
    }

    /** Programs send a request again if a reused socket is reset. The connection behind ours may be a new one. */
    override reuseSocket(socket: Socket, request: http.ClientRequest): void {
      super.reuseSocket(socket, request);
      if (socket instanceof ServiceSocket) request.reusedSocket = false;
      else socket.setTimeout(ofAgent.timeout ?? 0);
    }

    override getName(request: https.RequestOptions = {}): string {
      return serviceFor(request) ? `${super.getName(request)} by name` : super.getName(request);
    }

    override destroy(): void {
      pool.close();
      super.destroy();
    }
  }
  return new ByName({}) as Agent;
}
