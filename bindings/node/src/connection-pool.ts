// The connections of an agent to instances.

import { once } from "node:events";
import type { RequestOptions } from "node:https";
import net from "node:net";
import tls from "node:tls";

import { CONNECT_TIMEOUT } from "./names.js";

/** As with undici. Servers mostly wait 5 s or longer, so the caller closes first. */
const IDLE_TIME = 4000;
const IDLE_ENDS = ["data", "end", "close", "timeout"];

/** @internal */
export class ConnectionPool {
  /** By the instance and the settings for TLS. Each function takes its connection out of the pool. */
  readonly #idle = new Map<string, (() => net.Socket)[]>();
  /** The open requests, which end with the pool. */
  readonly users = new Set<{ destroy(): unknown }>();

  constructor(
    readonly hasTls: boolean,
    private readonly idleMax = 256,
  ) {}

  take(key: string): net.Socket | undefined {
    return this.#idle.get(key)?.at(-1)?.();
  }

  async connect(address: string, request: RequestOptions, signal: AbortSignal): Promise<net.Socket> {
    const [, host, port] = /^\[?(.*?)\]?:(\d+)$/.exec(address) ?? [];
    const options = { ...(request as object), host, port: Number(port), timeout: undefined, signal: undefined };
    const socket = this.hasTls ? tls.connect(options) : net.connect(options);
    // Its users see an error in the socket's state.
    socket.setNoDelay().on("error", () => {});
    const giveUp = (): unknown =>
      socket.destroy(Object.assign(new Error(`connect ETIMEDOUT ${address}`), { code: "ETIMEDOUT" }));
    // After a stall of the loop, the connection may be there but not yet reported.
    let givingUp: NodeJS.Immediate | undefined;
    const timer = setTimeout(() => (givingUp = setImmediate(giveUp)), CONNECT_TIMEOUT);
    try {
      await once(socket, this.hasTls ? "secureConnect" : "connect", { signal });
      return socket;
    } catch (error) {
      socket.destroy();
      throw error;
    } finally {
      clearTimeout(timer);
      clearImmediate(givingUp);
    }
  }

  /** `head` is the beginning of the last response, in which the server may say how long it waits. */
  keep(key: string, socket: net.Socket, head: string): void {
    const serverSeconds = Number(/^keep-alive: *timeout=(\d+)/im.exec(head)?.[1] ?? Infinity);
    const time = Math.min(IDLE_TIME, 1000 * (serverSeconds - 1));
    const idle = this.#idle.get(key) ?? [];
    if (time <= 0 || !socket.writable || !socket.readable || idle.length >= this.idleMax) return void socket.destroy();
    const drop = (): unknown => take().destroy();
    const take = (): net.Socket => {
      idle.splice(idle.lastIndexOf(take), 1);
      if (idle.length === 0) this.#idle.delete(key);
      IDLE_ENDS.forEach((event) => socket.off(event, drop));
      return socket.pause().setTimeout(0).ref();
    };
    idle.push(take);
    this.#idle.set(key, idle);
    IDLE_ENDS.forEach((event) => socket.on(event, drop));
    socket.setTimeout(time).unref().resume();
  }

  close(): void {
    this.users.forEach((user) => user.destroy());
    [...this.#idle.values()].flat().forEach((take) => take().destroy());
  }
}
