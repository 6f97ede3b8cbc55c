// One attempt of a request through an agent. It reads the response of HTTP/1 up to its status, and holds it back.
// Node.js parses all of it afterwards, and reports what is wrong.

import type { RequestOptions } from "node:https";
import type { Socket } from "node:net";
import type { Readable } from "node:stream";

import type { Report } from "./calls.js";
import type { Connection, ConnectionPool, ConnectionUser } from "./connection-pool.js";

const HEAD_BYTES_MAX = 16 * 1024;
const STATUS_END = "HTTP/1.1 200".length;
const HEAD_END = "\r\n\r\n";
const NO_BYTES: Buffer = Buffer.alloc(0);

/** What the request hears of each of its attempts. */
interface AttemptEvents {
  onConnect(socket: Socket): void;
  onInterim(head: Buffer, status: number): void;
  onTimeout(): void;
}

/** @internal */
export class SocketAttempt implements ConnectionUser {
  #connection: Connection | undefined;
  #isConnected = false;
  /** The beginning of the final response. */
  #held = NO_BYTES;
  #hasStatus = false;
  #end: { error?: Error } | undefined;
  #receiver: Readable | undefined;

  constructor(
    private readonly report: Report,
    private readonly events: AttemptEvents,
  ) {}

  /** Whether its connection has ended. */
  get hasEnded(): boolean {
    return this.#end !== undefined;
  }

  begin(pool: ConnectionPool, address: string, name: string, request: RequestOptions): void {
    try {
      this.#connection = pool.take(address, name, request, this);
    } catch (error) {
      this.onEnd(error as Error);
    }
  }

  passOn(receiver: Readable): void {
    this.#receiver = receiver;
    if (this.#hasStatus) receiver.push(this.#held);
    if (this.#end) this.#passOnEnd(this.#end.error);
    else this.#connection?.socket.resume();
  }

  release(): void {
    const end = this.#held.indexOf(HEAD_END);
    this.#connection?.release(this.#held.toString("latin1", 0, end < 0 ? HEAD_BYTES_MAX : end));
  }

  abandon(): void {
    this.#connection?.destroy();
  }

  onConnect(socket: Socket): void {
    this.#isConnected = true;
    this.events.onConnect(socket);
  }

  onTimeout(): void {
    this.events.onTimeout();
  }

  onData(chunk: Buffer): boolean {
    if (this.#receiver) return this.#receiver.push(chunk);
    this.#held = this.#held.length === 0 ? chunk : Buffer.concat([this.#held, chunk]);
    if (this.#hasStatus) return false;
    let status = statusOf(this.#held);
    while (isInterim(status) && this.#held.includes(HEAD_END)) {
      const head = this.#held.subarray(0, this.#held.indexOf(HEAD_END) + HEAD_END.length);
      this.#held = this.#held.subarray(head.length);
      this.events.onInterim(head, status);
      status = statusOf(this.#held);
    }
    this.#hasStatus = this.#held.length >= (isInterim(status) ? HEAD_BYTES_MAX : STATUS_END);
    if (this.#hasStatus) this.report(status || "failed");
    return true;
  }

  onEnd(error?: Error): void {
    if (!this.#hasStatus) {
      error ??= Object.assign(new Error("socket hang up"), { code: "ECONNRESET" });
      this.report(this.#isConnected ? "failed" : "refused");
    }
    this.#end = { error };
    this.#passOnEnd(error);
  }

  #passOnEnd(error?: Error): void {
    if (error) this.#receiver?.destroy(error);
    else this.#receiver?.push(null);
  }
}

/** `NaN` if these bytes begin no response. */
function statusOf(bytes: Buffer): number {
  return Number(/^HTTP\S+ (\d{3})/.exec(bytes.toString("latin1", 0, STATUS_END))?.[1]);
}

function isInterim(status: number): boolean {
  return status < 200 && status !== 101;
}
