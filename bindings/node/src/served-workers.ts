// The workers of a primary process, as one server.

import type { Address, Cluster, Worker } from "node:cluster";
import { on } from "node:events";

import { log } from "./log.js";
import { setTimeout } from "./main-context.js";
import type { Served } from "./serve.js";
import { endsWithin } from "./waiting.js";

/** @internal */
export class ServedWorkers implements Served {
  /** The primary may fork again after its last worker has ended. */
  readonly closedByProgram = new AbortController().signal;
  readonly closed = this.closedByProgram;
  readonly #cluster: Cluster;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** The workers may listen on several ports, and then `port` says which is meant. */
  async listening(port?: number, signal?: AbortSignal): Promise<Address | null> {
    for await (const [, address] of on(this.#cluster, "listening", { signal })) {
      if (port === undefined || address.port === port) return address;
    }
    return null;
  }

  hasWorker(): boolean {
    return this.#workers().some((worker) => worker.isConnected());
  }

  announceEnd(): void {
    // The primary cannot reach the responses of its workers.
  }

  close(timeout: number): Promise<boolean> {
    const workers = this.#workers();
    const disconnected = endsWithin(new Promise<void>((resolve) => this.#cluster.disconnect(resolve)), timeout);
    // A worker that runs on would keep the primary running too.
    setTimeout(() => workers.forEach(kill), timeout).unref();
    return disconnected;
  }

  #workers(): Worker[] {
    return Object.values(this.#cluster.workers ?? {}).filter((worker) => worker !== undefined);
  }
}

function kill(worker: Worker): void {
  if (worker.process.kill("SIGKILL")) log("warn", `the worker ${worker.id} is killed: it has outlasted the timeout`);
}
