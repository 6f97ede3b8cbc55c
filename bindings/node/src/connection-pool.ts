// The connections of an agent to instances.

import type { RequestOptions } from "node:https";
import net from "node:net";
import tls from "node:tls";

import { clearImmediate, clearTimeout, setImmediate, setTimeout } from "./main-context.js";
import { CONNECT_TIMEOUT } from "./names.js";

/** As with undici. Servers mostly wait 5 s or longer, so the caller closes first. */
const IDLE_TIME = 4000;

/** @internal It gets the events of a connection until it releases or destroys it. */
export interface ConnectionUser {
  onConnect(socket: net.Socket): void;
  /** `false` pauses the socket. */
  onData(chunk: Buffer): boolean;
  onTimeout(): void;
  onEnd(error?: Error): void;
}

/** @internal */
export class ConnectionPool {
  /** By the instance and the settings for TLS. */
  readonly #idle = new Map<string, Connection[]>();
  /** The open requests, which end with the pool. */
  readonly users = new Set<{ destroy(): unknown }>();

  constructor(
    readonly hasTls: boolean,
    private readonly idleMax = 256,
  ) {}

  /** An idle connection, or else a new one. */
  take(address: string, name: string, request: RequestOptions, user: ConnectionUser): Connection {
    const key = `${address} ${name}`;
    const idle = this.#idle.get(key)?.pop();
    return idle?.reuse(user) ?? new Connection(this, key, this.#connect(address, request), user);
  }

  /** Returns whether there was room. */
  keep(connection: Connection): boolean {
    const idle = this.#idle.get(connection.key) ?? [];
    this.#idle.set(connection.key, idle);
    if (idle.length >= this.idleMax) return false;
    idle.push(connection);
    return true;
  }

  forget(connection: Connection): void {
    const idle = this.#idle.get(connection.key)?.filter((one) => one !== connection) ?? [];
    if (idle.length > 0) this.#idle.set(connection.key, idle);
    else this.#idle.delete(connection.key);
  }

  close(): void {
    this.users.forEach((user) => user.destroy());
    [...this.#idle.values()].flat().forEach((connection) => connection.destroy());
  }

  #connect(address: string, request: RequestOptions): net.Socket {
    const [, host, port] = /^\[?(.*?)\]?:(\d+)$/.exec(address) ?? [];
    const options = { ...(request as object), host, port: Number(port), timeout: undefined, signal: undefined };
    const socket = this.hasTls ? tls.connect(options) : net.connect(options);
    const giveUp = (): unknown =>
      socket.destroy(Object.assign(new Error(`connect ETIMEDOUT ${address}`), { code: "ETIMEDOUT" }));
    // After a stall of the loop, the connection may be there but not yet reported.
    let givingUp: NodeJS.Immediate | undefined;
    const timer = setTimeout(() => (givingUp = setImmediate(giveUp)), CONNECT_TIMEOUT);
    const stop = (): void => {
      clearTimeout(timer);
      clearImmediate(givingUp);
    };
    return socket.setNoDelay().once(connectEvent(this), stop).once("close", stop);
  }
}

/** @internal It keeps its listeners from one request to the next. While it is idle, any event ends it. */
export class Connection {
  #user: ConnectionUser | undefined;

  constructor(
    private readonly pool: ConnectionPool,
    readonly key: string,
    readonly socket: net.Socket,
    user: ConnectionUser,
  ) {
    this.#user = user;
    socket.once(connectEvent(pool), () => this.#user?.onConnect(socket));
    socket.on("data", (chunk: Buffer) => this.#onData(chunk));
    socket.on("timeout", () => (this.#user ? this.#user.onTimeout() : this.destroy()));
    socket.on("error", (error) => this.#onEnd(error));
    socket.on("end", () => this.#onEnd());
    socket.on("close", () => this.#onEnd());
  }

  reuse(user: ConnectionUser): this {
    this.#user = user;
    user.onConnect(this.socket.ref());
    return this;
  }

  /** `head` is the beginning of the last response, in which the server may say how long it waits. */
  release(head: string): void {
    const serverSeconds = Number(/^keep-alive: *timeout=(\d+)/im.exec(head)?.[1] ?? Infinity);
    const time = Math.min(IDLE_TIME, 1000 * (serverSeconds - 1));
    this.#user = undefined;
    const isUsable = time > 0 && this.socket.writable && this.socket.readable;
    if (isUsable && this.pool.keep(this)) this.socket.setTimeout(time).unref().resume();
    else this.destroy();
  }

  destroy(): void {
    this.#user = undefined;
    this.pool.forget(this);
    this.socket.destroy();
  }

  #onData(chunk: Buffer): void {
    const user = this.#user;
    if (!user) this.destroy();
    // The chunk may have ended the request.
    else if (!user.onData(chunk) && this.#user === user) this.socket.pause();
  }

  #onEnd(error?: Error): void {
    const user = this.#user;
    this.#user = undefined;
    this.pool.forget(this);
    user?.onEnd(error);
  }
}

function connectEvent(pool: ConnectionPool): string {
  return pool.hasTls ? "secureConnect" : "connect";
}
