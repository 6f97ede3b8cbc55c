// What `http.request` gets as its connection to a service.
//
// An agent only supplies sockets, and cannot send a request again. So this socket does: it passes the bytes of each
// request to an instance, and holds the response back until its status shows that no further attempt follows.

import type { RequestOptions } from "node:https";
import type { Socket } from "node:net";
import { Duplex } from "node:stream";
import type { TLSSocket } from "node:tls";

import { RetriedCall, type CallOptions, type Report } from "./calls.js";
import type { ConnectionPool } from "./connection-pool.js";
import { clearTimeout, nextTick, setTimeout } from "./main-context.js";
import { isRepeatable } from "./names.js";
import type { Service } from "./service.js";
import { SocketAttempt } from "./socket-attempt.js";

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

/** @internal */
export class ServiceSocket extends Duplex {
  readonly connecting = false;
  timeout = 0;
  readonly #route: Route;
  #call: RetriedCall<SocketAttempt> | undefined;
  /** What the next attempt has to send; nothing between two requests. */
  #kept: Buffer[] | undefined;
  #isRepeatable = false;
  #connection: Socket | undefined;
  #resumeWriting: (() => void) | undefined;
  #hasContinued = false;
  /** The timeout while there is no connection. */
  #connectTimer: NodeJS.Timeout | undefined;

  constructor(route: Route) {
    super({ allowHalfOpen: false });
    this.#route = route;
    this.timeout = route.request.timeout ?? 0;
    route.pool.users.add(this);
  }

  override _write(chunk: Buffer, _: unknown, done: () => void): void {
    if (!this.#kept) {
      this.#hasContinued = false;
      this.#kept = [];
      this.#send(chunk).catch((error) => this.destroy(error));
    }
    if (this.#isRepeatable || !this.#connection) this.#kept.push(chunk);
    if (this.#connection) this.#connection.write(chunk, () => done());
    else this.#resumeWriting = done;
  }

  override _writev(parts: { chunk: Buffer }[], done: () => void): void {
    this._write(Buffer.concat(parts.map(({ chunk }) => chunk)), null, done);
  }

  override _read(): void {
    this.#connection?.resume();
  }

  override _final(done: () => void): void {
    this.#connection?.end();
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    clearTimeout(this.#connectTimer);
    this.#route.pool.users.delete(this);
    this.#call?.abort(error);
    done(error);
  }

  /** Node.js writes the whole head of a request at once. */
  async #send(beginning: Buffer): Promise<void> {
    const { service, marks, pool } = this.#route;
    pool.users.add(this);
    const head = beginning.toString("latin1", 0, beginning.indexOf("\r\n\r\n"));
    const statedBytes = Number(/^content-length: *(\d+)/im.exec(head)?.[1] ?? 0);
    const bodyBytes = /^transfer-encoding:/im.test(head) ? null : statedBytes;
    this.#isRepeatable = isRepeatable(head.split(" ", 1)[0], bodyBytes, marks.idempotent);
    const begin = (address: string, report: Report): SocketAttempt => this.#attempt(address, report);
    const call = new RetriedCall(service.native, this.#isRepeatable, marks.key, begin);
    this.#call = call;
    // After this, a call mostly has a connection, and needs no timer of its own.
    await Promise.resolve();
    this.#timeConnecting();
    const attempt = await call.last;
    this.#isRepeatable = false;
    // The request is over, and its connection can be used again. The agent may give this socket to a further request.
    this.prependOnceListener("free", () => {
      this.#call = this.#kept = this.#connection = undefined;
      pool.users.delete(this);
      if (attempt.hasEnded) this.destroy();
      attempt.release();
    });
    // Inside this promise, an exception of the program's listeners would become an error of the socket.
    nextTick(() => attempt.passOn(this));
  }

  #attempt(address: string, report: Report): SocketAttempt {
    const { pool, request, name } = this.#route;
    this.#connection = undefined;
    const attempt = new SocketAttempt(report, {
      onConnect: (socket) => this.#writeKept(socket),
      onInterim: (head, status) => this.#passOnInterim(head, status),
      onTimeout: () => this.emit("timeout"),
    });
    attempt.begin(pool, address, name, request);
    this.#timeConnecting();
    return attempt;
  }

  #writeKept(socket: Socket): void {
    this.#connection = socket;
    this.setTimeout(this.timeout);
    const resumeWriting = this.#resumeWriting;
    this.#resumeWriting = undefined;
    socket.write(Buffer.concat(this.#kept ?? []), () => resumeWriting?.());
  }

  /** A program sends its body at each "100 Continue", so it gets only the first. */
  #passOnInterim(head: Buffer, status: number): void {
    if (!(status === 100 && this.#hasContinued)) this.push(head);
    this.#hasContinued ||= status === 100;
  }

  #timeConnecting(): void {
    if (this.#connection || !this.#call || this.timeout <= 0) return;
    this.#connectTimer ??= setTimeout(() => this.emit("timeout"), this.timeout).unref();
  }

  // The rest is what clients use of a `net.Socket`.

  setTimeout(timeout: number, onTimeout?: () => void): this {
    clearTimeout(this.#connectTimer);
    this.#connectTimer = undefined;
    this.timeout = timeout;
    if (this.#connection?.timeout !== timeout) this.#connection?.setTimeout(timeout);
    this.#timeConnecting();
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
