// Sends one request of undici to a service.

import type { Agent, Dispatcher } from "undici";

import { outcomeOfError, RetriedCall, type CallOptions, type Report } from "./calls.js";
import { TidingsError } from "./errors.js";
import { originAt } from "./instance-agent.js";
import { isRepeatable } from "./names.js";
import { bodyOf, headersOf, type RequestBody } from "./request.js";
import type { Service } from "./service.js";

type Handler = Dispatcher.DispatchHandler;
type Controller = Dispatcher.DispatchController;
type Headers = Parameters<NonNullable<Handler["onResponseEnd"]>>[1];

interface NamedRequest {
  service: Service;
  origin: URL;
  request: Dispatcher.DispatchOptions;
  marks: CallOptions;
  agent: Agent;
}

/** The errors of undici for a request that is wrong, and would be so at every instance. */
const WRONG_REQUEST = new Set(["UND_ERR_INVALID_ARG", "UND_ERR_REQ_CONTENT_LENGTH_MISMATCH", "UND_ERR_CLOSED"]);

/** The connection of a response that is held back pauses after this. */
const HELD_BYTES_MAX = 64 * 1024;

/** @internal A request with all its attempts. To its handler, it is the controller of one request. */
export class Exchange implements Controller {
  aborted = false;
  paused = false;
  reason: Error | null = null;
  rawHeaders: Controller["rawHeaders"];
  rawTrailers: Controller["rawTrailers"];
  #call: RetriedCall<DispatchedAttempt> | undefined;
  #last: DispatchedAttempt | undefined;
  #hasEnded = false;

  constructor(readonly handler: Handler) {}

  async send({ service, origin, request, marks, agent }: NamedRequest): Promise<void> {
    try {
      this.handler.onRequestStart?.(this, undefined);
      if (request.upgrade) {
        const advice = "connect to a pick's address";
        throw new TidingsError("invalid", `an upgrade cannot go to ${origin.host} by name; ${advice}`);
      }
      const headers = headersOf(request, origin.host);
      const marked = marks.idempotent ?? request.idempotent;
      const body = await bodyOf(request, headers, marked === true);
      if (this.#hasEnded) return;
      const idempotent = isRepeatable(request.method, body.bytes, marked);
      this.#call = new RetriedCall(service.native, idempotent, marks.key, (address, report) => {
        const attempt = new DispatchedAttempt(this, body, report);
        agent.dispatch({ ...request, origin: originAt(origin, address), headers, body: body.forTry() }, attempt);
        return attempt;
      });
      this.#last = await this.#call.last;
      this.#last.passOn();
    } catch (error) {
      this.fail(error);
    }
  }

  abort(reason?: Error): void {
    this.aborted = true;
    this.reason ??= reason ?? new DOMException("aborted", "AbortError");
    this.fail(this.reason);
  }

  pause(): void {
    this.paused = true;
  }

  resume(): void {
    this.paused = false;
    this.#last?.resume();
  }

  start({ rawHeaders }: Controller, status: number, headers: Headers, statusText?: string): void {
    this.rawHeaders = rawHeaders;
    this.handler.onResponseStart?.(this, status, headers, statusText);
  }

  complete({ rawTrailers }: Controller, trailers: Headers): void {
    this.rawTrailers = rawTrailers;
    this.handler.onResponseEnd?.(this, trailers);
    this.#hasEnded = true;
  }

  fail(error: unknown): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#call?.abort(error);
    this.handler.onResponseError?.(this, errorFor(this.handler, error));
  }
}

/** It holds its response back until no further attempt follows. */
class DispatchedAttempt implements Handler {
  /** The calls of the exchange's handler; nothing once they are passed on. */
  #held: (() => void)[] | undefined = [];
  #heldBytes = 0;
  #controller: Controller | undefined;
  #abandoned: { reason: unknown } | undefined;

  constructor(
    private readonly exchange: Exchange,
    private readonly body: RequestBody,
    private readonly report: Report,
  ) {}

  passOn(): void {
    for (const step of this.#held ?? []) {
      if (!this.#abandoned) step();
    }
    this.#held = undefined;
    this.resume();
  }

  resume(): void {
    if (!this.#held && !this.exchange.paused) this.#controller?.resume();
  }

  abandon(reason?: unknown): void {
    this.#abandoned = { reason };
    this.#controller?.abort(reason as Error);
  }

  onRequestStart(controller: Controller): void {
    this.#controller = controller;
    if (this.#abandoned) controller.abort(this.#abandoned.reason as Error);
  }

  onResponseStart(controller: Controller, status: number, headers: Headers, statusText?: string): void {
    const step = (): void => this.exchange.start(controller, status, headers, statusText);
    if (status < 200) return step();
    this.report(status);
    this.#add(step);
  }

  onResponseData(controller: Controller, chunk: Buffer): void {
    this.#heldBytes += chunk.length;
    this.#add(() => this.exchange.handler.onResponseData?.(this.exchange, chunk));
    if (this.#held ? this.#heldBytes > HELD_BYTES_MAX : this.exchange.paused) controller.pause();
  }

  onResponseEnd(controller: Controller, trailers: Headers): void {
    this.#add(() => this.exchange.complete(controller, trailers));
  }

  onResponseError(_: Controller, error: Error): void {
    if (this.#abandoned) return;
    if (this.body.isBroken() || WRONG_REQUEST.has(Object(error).code)) this.report("succeeded");
    else this.report(this.body.isTaken() ? "failed" : outcomeOfError(error));
    this.#add(() => this.exchange.fail(error));
  }

  #add(step: () => void): void {
    if (this.#held) this.#held.push(step);
    else step();
  }
}

/** Under Jest, the two can be from different contexts. `fetch` then keeps only a plain `Error` as its `cause`. */
function errorFor(handler: Handler, error: unknown): Error {
  const { name, message, code } = Object(error);
  if (typeof code !== "string" || handler instanceof Object === error instanceof Object) return error as Error;
  return Object.assign(new Error(message, { cause: error }), error, { name });
}
