// Follows the connections of a server, so that it can close without cutting a request off.

import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { once } from "node:events";
import type { Server as HttpServer, ServerResponse } from "node:http";
import type { Http2Session } from "node:http2";
import { Server, type AddressInfo, type Socket } from "node:net";

import { clearInterval, mainGlobal, setImmediate, setInterval } from "./main-context.js";
import type { Served } from "./serve.js";
import { endsWithin } from "./waiting.js";

/** It has each request of HTTP/1, whichever event the server emits for it. */
const REQUESTS = "http.server.request.start";

/** How often a server that closes ends the connections that have become idle. */
const IDLE_CONNECTIONS_EVERY = 50;

/** No event says that `close` was called: the event of that name waits for the last connection. */
const LISTENING_CHECK_EVERY = 250;

/**
 * At a shared address, callers may use an idle connection at any moment. It stays open until a response has announced
 * its end, or for this time, which is longer than undici and httpx keep an idle connection by default.
 */
const SHARED_IDLE_TIME = 6000;

/** @internal */
export class ServedServer implements Served {
  readonly #server: Server & Partial<Pick<HttpServer, "closeIdleConnections" | "closeAllConnections">>;
  readonly #sockets = new Set<Socket>();
  readonly #sessions = new Set<Http2Session>();
  readonly #responses = new Map<Socket, ServerResponse>();
  readonly #closedByProgram = new AbortController();
  readonly closedByProgram = this.#closedByProgram.signal;
  readonly #closed = new AbortController();
  readonly closed = this.#closed.signal;
  #isEnding = false;

  constructor(server: Server) {
    this.#server = server;
  }

  async listening(_?: number, signal?: AbortSignal): Promise<AddressInfo | string | null> {
    if (!this.#server.listening) await once(this.#server, "listening", { signal });
    void this.#follow();
    return this.#server.address();
  }

  announceEnd(): void {
    this.#isEnding = true;
    this.#responses.forEach(endConnectionAfter);
  }

  async close(timeout: number, isAddressShared: boolean): Promise<boolean> {
    // The program may have made it listen again.
    if (this.closed.aborted) return true;
    // The `close` of an HTTP server would also cut its idle connections.
    if (this.#server.listening) Server.prototype.close.call(this.#server);
    const { performance } = mainGlobal;
    const idleUntil = performance.now() + (isAddressShared ? Math.min(SHARED_IDLE_TIME, timeout / 2) : 0);
    const closeUnused = (): void => {
      // This sends GOAWAY, and lets the open streams finish.
      this.#sessions.forEach((session) => session.close());
      if (performance.now() >= idleUntil) this.#closeIdleConnections();
    };
    closeUnused();
    // Timers run before the loop reads, so a connection with a new request would still seem idle.
    const closing = setInterval(() => setImmediate(closeUnused), IDLE_CONNECTIONS_EVERY);
    const hasClosed = await endsWithin(once(this.closed, "abort"), timeout);
    clearInterval(closing);
    this.#server.closeAllConnections?.();
    this.#sockets.forEach((socket) => socket.destroy());
    return hasClosed;
  }

  async #follow(): Promise<void> {
    const onSocket = (socket: Socket): void => keepWhileOpen(this.#sockets, socket);
    const onSession = (session: Http2Session): void => keepWhileOpen(this.#sessions, session);
    const onRequest = (message: unknown): void => {
      const { server, socket, response } = message as { server: Server; socket: Socket; response: ServerResponse };
      if (server === this.#server) this.#noteResponse(socket, response);
    };
    this.#server.on("connection", onSocket).on("session", onSession);
    subscribe(REQUESTS, onRequest);
    const checking = setInterval(() => this.#server.listening || this.#closedByProgram.abort(), LISTENING_CHECK_EVERY);
    checking.unref();
    await new Promise((resolve) => this.#server.once("close", resolve));
    clearInterval(checking);
    unsubscribe(REQUESTS, onRequest);
    this.#server.off("connection", onSocket).off("session", onSession);
    this.#closedByProgram.abort();
    this.#closed.abort();
  }

  /** Only the latest response of a connection may end it, because requests can be pipelined. */
  #noteResponse(socket: Socket, response: ServerResponse): void {
    if (!this.#responses.has(socket)) socket.once("close", () => this.#responses.delete(socket));
    this.#responses.set(socket, response);
    if (this.#isEnding) endConnectionAfter(response);
  }

  #closeIdleConnections(): void {
    // Node.js takes a connection for idle as soon as `end` is called, although a large response is still being sent.
    const isBeingSent = ([socket, response]: [Socket, ServerResponse]): boolean =>
      response.writableEnded && socket.writableLength > 0;
    if (![...this.#responses].some(isBeingSent)) this.#server.closeIdleConnections?.();
  }
}

function keepWhileOpen<Open extends Socket | Http2Session>(all: Set<Open>, one: Open): void {
  all.add(one);
  one.once("close", () => all.delete(one));
}

function endConnectionAfter(response: ServerResponse): void {
  if (!response.headersSent) response.shouldKeepAlive = false;
}
