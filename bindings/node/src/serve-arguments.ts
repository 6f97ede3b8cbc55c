// Checks the arguments of `serve`, and says what to pass in place of a wrong one.

import cluster from "node:cluster";
import { Server } from "node:net";

import { TidingsError } from "./errors.js";
import type { Member } from "./member.js";
import { checkedOptions } from "./native.js";
import { requireFunction } from "./registration.js";
import type { ServeOptions } from "./serve.js";

/** The longest time that a timer of Node.js can wait. */
const TIMEOUT_MAX = 2 ** 31 - 1;

/** The compiler requires each option here, also those of `register`. */
const OPTIONS = Object.keys({
  port: true,
  timeout: true,
  endsAt: true,
  signal: true,
  onRegistered: true,
  onDraining: true,
  id: true,
  host: true,
  status: true,
  weight: true,
  version: true,
  tags: true,
  meta: true,
  ports: true,
  namespace: true,
  group: true,
  zone: true,
  protocol: true,
  check: true,
  checkEvery: true,
  checkTimeout: true,
} satisfies Record<keyof ServeOptions, true>);

export function checkArguments(member: Member, server: unknown, options: ServeOptions): void {
  if (!member?.native) throw new TypeError('serve needs a member first: pass the result of "await Member.start()"');
  if (!(server instanceof Server) && !(isCluster(server) && cluster.isPrimary)) {
    throw new TypeError(`serve needs a server of node:http, node:https, node:http2 or node:net; ${adviceFor(server)}`);
  }
  checkOptions(options);
}

function checkOptions(options: ServeOptions): void {
  const given = Object.entries(checkedOptions("serve", options));
  const [unknown] = given.find(([name, value]) => value !== undefined && !OPTIONS.includes(name)) ?? [];
  if (unknown) throw new TypeError(`serve has no option ${JSON.stringify(unknown)}; it has ${OPTIONS.join(", ")}`);
  if (options.check) requireFunction(options.check);
  const { timeout = 0, endsAt = [] } = options;
  if (typeof timeout !== "number") throw new TypeError("timeout must be a number of milliseconds, such as 20000");
  if (!(timeout >= 0 && timeout <= TIMEOUT_MAX)) {
    throw new TidingsError("invalid", `timeout must be from 0 to ${TIMEOUT_MAX} ms, not ${timeout}`);
  }
  if (!Array.isArray(endsAt)) throw new TypeError('endsAt must be a list of signals, such as ["SIGTERM"]');
  for (const hook of ["onRegistered", "onDraining"] as const) {
    if (options[hook] && typeof options[hook] !== "function") throw new TypeError(`${hook} must be a function`);
  }
}

function isCluster(server: unknown): boolean {
  return "isPrimary" in Object(server) && "on" in Object(server);
}

function adviceFor(wrong: unknown): string {
  const has = (name: string): boolean => name in Object(wrong);
  if (isCluster(wrong)) return "in a worker, pass the worker's own server";
  if (has("getHttpServer")) return 'for NestJS, pass the result of "await app.listen(port)"';
  if (has("handleUpgrade")) return "for WebSockets, pass the HTTP server that they are attached to";
  if (has("server")) return "for Fastify, pass app.server";
  if (has("listen")) return "for Express or Koa, pass the result of app.listen(port)";
  if (has("then")) return "await this promise, and pass its server";
  return "for Fastify that is app.server, and any other kind of server needs member.register() and member.drain()";
}
