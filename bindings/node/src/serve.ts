// Registers a server when it listens, and drains it before it stops accepting.

import type { Cluster } from "node:cluster";
import { on, once } from "node:events";
import type { Server as HttpServer } from "node:http";
import { Server } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";

import { TidingsError } from "./errors.js";
import { log } from "./log.js";
import type { Member } from "./member.js";
import { DRAIN_TIMEOUT, type Registration } from "./registration.js";
import type { Abortable, InstanceFields } from "./types.js";

/** How often a server that closes ends the connections that have become idle. */
const IDLE_CONNECTIONS_EVERY = 50;

interface Address {
  host?: string;
  port: number;
}

export interface ServeOptions extends InstanceFields, Abortable {
  /** The port to register; by default the first on which the server or a worker listens. */
  port?: number;
  /** The limit for the drain, and again for the open requests; 20 s by default. */
  timeout?: number;
  /** The signals of the process that end the server; SIGTERM and SIGINT by default. `signal` ends it too. */
  endsAt?: readonly NodeJS.Signals[];
  /** Gets the instance once it is registered, for example to give it a health check. */
  onRegistered?: (registration: Registration) => void;
}

/**
 * Offers a server as an instance of a service until a signal comes, or an operator drains the member. Then the server
 * goes on until no caller sends it calls, and closes. This resolves when the member has left.
 *
 * With the `cluster` of a primary process, call it right after forking. It registers the port that the workers share,
 * is critical while there is no worker, and disconnects them at the end.
 *
 * If the member stops by itself, the server closes too, and this fails with `stopped`.
 */
export async function serve(
  member: Member,
  service: string,
  server: Server | Cluster,
  options: ServeOptions = {},
): Promise<void> {
  const { timeout = DRAIN_TIMEOUT, endsAt = ["SIGTERM", "SIGINT"], signal, onRegistered, port, ...fields } = options;
  const address = await listening(server, port, signal);
  const ending = new AbortController();
  const end = (): void => ending.abort();
  const ends = AbortSignal.any(signal ? [ending.signal, signal] : [ending.signal]);
  endsAt.forEach((name) => process.on(name, end));
  try {
    const registration = await member.register(service, port ?? address.port, { host: address.host, ...fields });
    if (!(server instanceof Server)) registration.setCheck(() => ends.aborted || hasWorker(server));
    onRegistered?.(registration);
    await member.waitUntilDrained({ signal: ends }).catch((error: unknown) => {
      if (!ends.aborted) throw error;
    });
    if (member.isRunning) await member.drain({ timeout });
  } finally {
    end();
    // From here on, a further signal ends the process at once.
    endsAt.forEach((name) => process.off(name, end));
    await close(server, timeout);
  }
  await member.leave();
}

/** The workers of a cluster may listen on several ports, and then `port` says which is meant. */
async function listening(server: Server | Cluster, port?: number, signal?: AbortSignal): Promise<Address> {
  signal?.throwIfAborted();
  if (server instanceof Server) {
    if (!server.listening) await once(server, "listening", { signal });
    return tcpAddress(server.address());
  }
  for await (const [, address] of on(server, "listening", { signal })) {
    if (port === undefined || address.port === port) return tcpAddress(address);
  }
  return tcpAddress(null);
}

function tcpAddress(address: { address?: string | null; port?: number } | string | null): Address {
  if (typeof address === "string" || !address?.port || address.port < 0) {
    throw new TidingsError("invalid", "the server listens on no TCP port; give it one, so that members can call it");
  }
  return { host: address.address ?? undefined, port: address.port };
}

function hasWorker(cluster: Cluster): boolean {
  return Object.values(cluster.workers ?? {}).some((worker) => worker?.isConnected());
}

async function close(server: Server | Cluster, timeout: number): Promise<void> {
  const http = server as Partial<Pick<HttpServer, "closeIdleConnections" | "closeAllConnections">>;
  const closed = new Promise((resolve) => {
    if (server instanceof Server) server.close(() => resolve(true));
    else server.disconnect(() => resolve(true));
  });
  const closingIdle = setInterval(() => http.closeIdleConnections?.(), IDLE_CONNECTIONS_EVERY);
  const isClosed = await Promise.race([closed, sleep(timeout, false, { ref: false })]);
  clearInterval(closingIdle);
  if (!isClosed) {
    log("warn", `some connections were still open ${timeout} ms after the drain`);
    http.closeAllConnections?.();
  }
}
