// What `http.request` gets as its connection to a service.
//
// An agent only supplies sockets, and cannot send a request again. So this socket does: it passes the bytes of each
// request to an instance, and holds the response back until its status shows that no further attempt follows.

import type { RequestOptions } from "node:https";
import type { Socket } from "node:net";
import { Duplex, finished } from "node:stream";
import type { TLSSocket } from "node:tls";

import type { CallOptions } from "./calls.js";
import type { ConnectionPool } from "./connection-pool.js";
import { isRepeatable } from "./names.js";
import { HEAD_BYTES_MAX, readStatus, statusOf } from "./response-status.js";
import type { Service } from "./service.js";

const ADDRESSES = ["remoteAddress", "remotePort", "remoteFamily", "localAddress", "localPort"];
const OF_CONNECTION = [...ADDRESSES, "bytesRead", "bytesWritten", "authorized"];

interface Route {
  service: Service;
  marks: CallOptions;
  pool: ConnectionPool;
  request: RequestOptions;
  /** Connections are shared only under one name, which has the service and the settings for TLS. */
  name: string;
}

interface Answer {
  key: string;
  socket: Socket;
  first: Buffer;
}

/** @internal */
export class ServiceSocket extends Duplex {
  readonly connecting = false;
  timeout = 0;
  readonly #route: Route;
  readonly #ending = new AbortController();
  /** What the next attempt has to send; nothing between two requests. */
  #kept: Buffer[] | undefined;
  #isRepeatable = false;
  #connection: Socket | undefined;
  #resumeWriting: (() => void) | undefined;
  #hasContinued = false;
  /** The timeout while there is no connection. */
  #connectTimer: NodeJS.Timeout | undefined;
  readonly #onTimeout = (): unknown => this.emit("timeout");

  constructor(route: Route) {
    super({ allowHalfOpen: false });
    this.#route = route;
    route.pool.users.add(this);
    this.setTimeout(route.request.timeout ?? 0);
  }

  override _write(chunk: Buffer, _: unknown, done: () => void): void {
    if (!this.#kept) {
      this.#hasContinued = false;
      this.#connectTimer?.refresh();
      this.#kept = [];
      this.#call(chunk).catch((error) => this.destroy(error));
    }
    if (this.#isRepeatable || !this.#connection) this.#kept.push(chunk);
    if (this.#connection) this.#connection.write(chunk, () => done());
    else this.#resumeWriting = done;
  }

  override _writev(parts: { chunk: Buffer }[], done: () => void): void {
    this._write(Buffer.concat(parts.map(({ chunk }) => chunk)), null, done);
  }

  override _read(): void {
    if (this.#connection?.listenerCount("data")) this.#connection.resume();
  }

  override _final(done: () => void): void {
    this.#connection?.end();
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    clearTimeout(this.#connectTimer);
    this.#route.pool.users.delete(this);
    if (this.#kept) this.#ending.abort();
    this.#connection?.destroy();
    done(error);
  }

  /** Node.js writes the whole head of a request at once. */
  async #call(beginning: Buffer): Promise<void> {
    const { service, marks } = this.#route;
    const head = beginning.toString("latin1", 0, beginning.indexOf("\r\n\r\n"));
    const statedBytes = Number(/^content-length: *(\d+)/im.exec(head)?.[1] ?? 0);
    const bodyBytes = /^transfer-encoding:/im.test(head) ? null : statedBytes;
    this.#isRepeatable = isRepeatable(head.split(" ", 1)[0], bodyBytes, marks.idempotent);
    const answer = await service.call((address, signal) => this.#attempt(address, signal), {
      idempotent: this.#isRepeatable,
      key: marks.key,
      signal: this.#ending.signal,
      outcome: ({ first }) => statusOf(first) || "failed",
      errorOutcome: () => (this.#connection ? "failed" : "refused"),
    });
    this.#isRepeatable = false;
    // Inside this promise, an exception of the program's listeners would become an error of the socket.
    process.nextTick(() => this.#passOn(answer));
  }

  async #attempt(address: string, signal: AbortSignal): Promise<Answer> {
    const { pool, request, name } = this.#route;
    const key = `${address} ${name}`;
    this.#connection = undefined;
    const socket = pool.take(key) ?? (await pool.connect(address, request, signal));
    if (signal.aborted) socket.destroy();
    signal.throwIfAborted();
    signal.addEventListener("abort", () => socket.destroy());
    this.#connection = socket.setTimeout(this.timeout).on("timeout", this.#onTimeout);
    const resumeWriting = this.#resumeWriting;
    this.#resumeWriting = undefined;
    socket.write(Buffer.concat(this.#kept ?? []), () => resumeWriting?.());
    return { key, socket, first: await readStatus(socket, (head) => this.#passOnInterim(head)) };
  }

  /** A program sends its body at each "100 Continue", so it gets only the first. */
  #passOnInterim(head: Buffer): void {
    const isContinue = statusOf(head) === 100;
    if (!(isContinue && this.#hasContinued)) this.push(head);
    this.#hasContinued ||= isContinue;
  }

  #passOn({ key, socket, first }: Answer): void {
    const onData = (chunk: Buffer): void => {
      if (!this.push(chunk) && this.#connection === socket) socket.pause();
    };
    const stopWatching = finished(socket, { writable: false }, (error) => {
      if (error) this.destroy(error);
      else this.push(null);
    });
    // The request is over, and its connection can be used again. The agent may give this socket to a further request.
    this.prependOnceListener("free", () => {
      stopWatching();
      this.#kept = this.#connection = undefined;
      socket.off("data", onData).off("timeout", this.#onTimeout);
      this.#route.pool.keep(key, socket, first.toString("latin1", 0, HEAD_BYTES_MAX));
    });
    socket.on("data", onData).resume();
    onData(first);
  }

  // The rest is what clients use of a `net.Socket`.

  setTimeout(timeout: number, onTimeout?: () => void): this {
    clearTimeout(this.#connectTimer);
    this.timeout = timeout;
    this.#connection?.setTimeout(timeout);
    const unlessConnected = (): unknown => this.#connection ?? this.#onTimeout();
    this.#connectTimer = timeout > 0 ? setTimeout(unlessConnected, timeout).unref() : undefined;
    return onTimeout ? this[timeout > 0 ? "once" : "off"]("timeout", onTimeout) : this;
  }

  setKeepAlive(isOn?: boolean, delay?: number): this {
    this.#connection?.setKeepAlive(isOn, delay);
    return this;
  }

  setNoDelay(isOn?: boolean): this {
    this.#connection?.setNoDelay(isOn);
    return this;
  }

  ref(): this {
    this.#connection?.ref();
    return this;
  }

  unref(): this {
    this.#connection?.unref();
    return this;
  }

  destroySoon(): void {
    this.end(() => this.destroy());
  }

  getPeerCertificate(isDetailed?: boolean): unknown {
    return (this.#connection as Partial<TLSSocket> | undefined)?.getPeerCertificate?.(isDetailed);
  }

  address(): object {
    return this.#connection?.address() ?? {};
  }

  get encrypted(): boolean {
    return this.#route.pool.hasTls;
  }

  static {
    for (const name of OF_CONNECTION) {
      Object.defineProperty(this.prototype, name, {
        get(this: ServiceSocket) {
          return Object(this.#connection)[name];
        },
      });
    }
  }
}
