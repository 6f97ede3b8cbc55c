// Sends one request of undici to a service.

import type { Agent, Dispatcher } from "undici";

import { outcomeOfError, RetriedCall, type CallOptions, type Report } from "./calls.js";
import { TidingsError } from "./errors.js";
import { originAt } from "./instance-agent.js";
import { isRepeatable } from "./names.js";
import { bodyOf, headersOf, type RequestBody } from "./request.js";
import type { Service } from "./service.js";

type Handler = Dispatcher.DispatchHandler;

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

/** @internal A request with all its attempts. Its handler has undici's older methods. */
export class Exchange {
  #call: RetriedCall<DispatchedAttempt> | undefined;
  #hasEnded = false;

  constructor(readonly handler: Handler) {}

  async send({ service, origin, request, marks, agent }: NamedRequest): Promise<void> {
    try {
      this.handler.onConnect?.((reason) => this.fail(reason ?? new DOMException("aborted", "AbortError")));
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
      (await this.#call.last).passOn();
    } catch (error) {
      this.fail(error);
    }
  }

  complete(trailers: string[] | null): void {
    this.handler.onComplete?.(trailers);
    this.#hasEnded = true;
  }

  fail(error: unknown): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#call?.abort(error);
    this.handler.onError?.(errorFor(this.handler, error));
  }
}

/** It holds its response back until no further attempt follows. */
class DispatchedAttempt implements Handler {
  /** The calls of the exchange's handler; nothing once they are passed on. `false` from one pauses the response. */
  #held: (() => unknown)[] | undefined = [];
  #heldBytes = 0;
  #resume: (() => void) | undefined;
  #abort: ((reason: Error) => void) | undefined;
  #abandoned: { reason: unknown } | undefined;

  constructor(
    private readonly exchange: Exchange,
    private readonly body: RequestBody,
    private readonly report: Report,
  ) {}

  passOn(): void {
    let isPaused = false;
    for (const step of this.#held ?? []) isPaused = this.#abandoned !== undefined || step() === false;
    this.#held = undefined;
    if (!isPaused && this.#heldBytes > HELD_BYTES_MAX) this.#resume?.();
  }

  abandon(reason?: unknown): void {
    this.#abandoned = { reason };
    this.#abort?.(reason as Error);
  }

  onConnect(abort: (reason?: Error) => void): void {
    this.#abort = abort;
    if (this.#abandoned) abort(this.#abandoned.reason as Error);
  }

  onHeaders(status: number, headers: Buffer[], resume: () => void, statusText: string): boolean {
    const step = (): unknown => this.exchange.handler.onHeaders?.(status, headers, resume, statusText);
    if (status < 200) return step() !== false;
    this.#resume = resume;
    this.report(status);
    return this.#add(step);
  }

  onData(chunk: Buffer): boolean {
    this.#heldBytes += chunk.length;
    return this.#add(() => this.exchange.handler.onData?.(chunk));
  }

  onComplete(trailers: string[] | null): void {
    this.#add(() => this.exchange.complete(trailers));
  }

  onError(error: Error): void {
    if (this.#abandoned) return;
    if (this.body.isBroken() || WRONG_REQUEST.has(Object(error).code)) this.report("succeeded");
    else this.report(this.body.isTaken() ? "failed" : outcomeOfError(error));
    this.#add(() => this.exchange.fail(error));
  }

  /** Returns whether the connection may go on. */
  #add(step: () => unknown): boolean {
    if (!this.#held) return step() !== false;
    this.#held.push(step);
    return this.#heldBytes <= HELD_BYTES_MAX;
  }
}

/** Under Jest, the two can be from different contexts. `fetch` then keeps only a plain `Error` as its `cause`. */
function errorFor(handler: Handler, error: unknown): Error {
  const { name, message, code } = Object(error);
  if (typeof code !== "string" || handler instanceof Object === error instanceof Object) return error as Error;
  return Object.assign(new Error(message, { cause: error }), error, { name });
}
