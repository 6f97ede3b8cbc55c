// Registers a server when it listens, and drains it before it stops accepting.

import cluster, { type Cluster } from "node:cluster";
import { Server } from "node:net";

import { TidingsError } from "./errors.js";
import { log } from "./log.js";
import { clearTimeout, setTimeout } from "./main-context.js";
import type { Member } from "./member.js";
import { call, type NativeObject } from "./native.js";
import { DRAIN_TIMEOUT, register, type RegisterOptions, type Registration } from "./registration.js";
import { checkArguments } from "./serve-arguments.js";
import { ServedServer } from "./served-server.js";
import { ServedWorkers } from "./served-workers.js";
import type { Abortable } from "./types.js";
import { endsWithin, run } from "./waiting.js";

/** A server that does not listen by then gets a warning. */
const LISTENS_WITHIN = 10_000;

export interface ServeOptions extends RegisterOptions, Abortable {
  /** The port to register; by default the first on which the server or a worker listens. */
  port?: number;
  /** The limit for the drain, and again for the open requests; 20 s by default. */
  timeout?: number;
  /** The signals of the process that end the server; SIGTERM and SIGINT by default. `signal` ends it too. */
  endsAt?: readonly NodeJS.Signals[];
  /** Gets the instance once it is registered, for example to change it later. */
  onRegistered?: (registration: Registration) => void;
  /** Runs when the server stops accepting. End WebSockets and other long connections here. It may be async. */
  onDraining?: () => unknown;
}

/** @internal What `serve` needs of a server, or of the workers of a primary process. */
export interface Served {
  /** Aborts when the program has closed the server itself. */
  readonly closedByProgram: AbortSignal;
  /** Aborts when the server and all its connections have closed. */
  readonly closed: AbortSignal;
  listening(port?: number, signal?: AbortSignal): Promise<{ address?: string | null; port?: number } | string | null>;
  /** From now on, each response says that its connection ends. */
  announceEnd(): void;
  /** Stops accepting, and closes what is still open after the timeout. Resolves to whether all had ended before. */
  close(timeout: number, isAddressShared: boolean): Promise<boolean>;
}

/**
 * Offers a server as an instance of a service until a signal comes, or the member is drained. Then the server goes on
 * until no request is on its way, finishes the open ones, and closes. This resolves when the member has left, which it
 * does after its last server.
 *
 * If the program closes the server itself, the instance is withdrawn, and the member stays.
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
  checkArguments(member, server, options);
  const { timeout = DRAIN_TIMEOUT, endsAt = ["SIGTERM", "SIGINT"], signal, port, ...rest } = options;
  const { onRegistered, onDraining, ...fields } = rest;
  signal?.throwIfAborted();
  const served: Served = server instanceof Server ? new ServedServer(server) : new ServedWorkers(server);
  const notListening = `the server of ${JSON.stringify(service)} does not listen yet, so it is not registered`;
  const warning = setTimeout(log, LISTENS_WITHIN, "warn", notListening).unref();
  const bound = await served.listening(port, signal).finally(() => clearTimeout(warning));
  const open = call<NativeObject>(member.native, "server");
  const ending = new AbortController();
  const end = (): void => ending.abort();
  const ends = AbortSignal.any(signal ? [ending.signal, signal] : [ending.signal]);
  let isAddressShared = false;
  let hook: Promise<void> | undefined;
  try {
    if (typeof bound === "string" || !bound?.port || bound.port < 0) {
      throw new TidingsError("invalid", "the server listens on no TCP port; give it one, so that members can call it");
    }
    endsAt.forEach((name) => process.on(name, end));
    const { check } = fields;
    const hasWorker = (): boolean => ends.aborted || !(served instanceof ServedWorkers) || served.hasWorker();
    if (check) fields.check = (signal) => hasWorker() && check(signal);
    const registration = await register(member.native, service, port ?? bound.port, fields, bound.address);
    if (!check && served instanceof ServedWorkers) registration.setCheck(hasWorker);
    onRegistered?.(registration);
    let isEnding = await endsBefore(served.closedByProgram, member, ends);
    served.announceEnd();
    if (!isEnding) {
      // The process goes on, so the open requests have no time limit until a signal comes.
      await registration.withdraw();
      hook = runHook(onDraining);
      isEnding = await endsBefore(served.closed, member, ends);
    }
    if (isEnding && member.isRunning) await member.drain({ timeout });
    isAddressShared = call(registration.native, "is_address_shared");
  } finally {
    end();
    // From here on, a further signal ends the process at once.
    endsAt.forEach((name) => process.off(name, end));
    await finishOpenWork(served.close(timeout, isAddressShared), hook ?? runHook(onDraining), timeout);
    await run(open, "closed");
  }
  if (member.isRunning) return;
  await member.leave();
  // The channel to the primary process would keep a worker running.
  if (cluster.isWorker) process.channel?.unref();
}

/** Whether `ends` aborts or the member is drained before the other signal aborts. */
async function endsBefore(other: AbortSignal, member: Member, ends: AbortSignal): Promise<boolean> {
  const signal = AbortSignal.any([ends, other]);
  try {
    await member.waitUntilDrained({ signal });
    return true;
  } catch (error) {
    if (!signal.aborted) throw error;
    return ends.aborted;
  }
}

async function runHook(onDraining: ServeOptions["onDraining"]): Promise<void> {
  try {
    await onDraining?.();
  } catch (error) {
    log("error", `onDraining has failed: ${error}`);
  }
}

async function finishOpenWork(closing: Promise<boolean>, hook: Promise<void>, timeout: number): Promise<void> {
  const [hasClosed, hasHookEnded] = await Promise.all([closing, endsWithin(hook, timeout)]);
  const late = `${timeout} ms after the drain`;
  if (!hasHookEnded) log("warn", `onDraining had not ended ${late}`);
  if (!hasClosed) log("warn", `some connections were still open ${late}; end them in onDraining, or raise timeout`);
}
