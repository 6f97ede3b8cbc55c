// Sends one request of undici to a service.

import type { Readable } from "node:stream";

import type { Agent, Dispatcher } from "undici";

import { outcomeOfError, type CallOptions } from "./calls.js";
import { TidingsError } from "./errors.js";
import { rawHeaders } from "./handler.js";
import { isRepeatable } from "./names.js";
import { bodyOf, headersOf } from "./request.js";
import type { Service } from "./service.js";

interface NamedRequest {
  service: Service;
  origin: URL;
  request: Dispatcher.DispatchOptions;
  marks: CallOptions;
  agent: Agent;
}

/** The errors of undici for a request that is wrong, and would be so at every instance. */
const WRONG_REQUEST = new Set(["UND_ERR_INVALID_ARG", "UND_ERR_REQ_CONTENT_LENGTH_MISMATCH", "UND_ERR_CLOSED"]);

/** How the caller pauses or ends its request. */
class Controller implements Dispatcher.DispatchController {
  readonly ending = new AbortController();
  body: Readable | undefined;
  paused = false;
  /** The `fetch` of Node.js 26 reads the headers here. */
  rawHeaders: Buffer[] | null = null;

  get aborted(): boolean {
    return this.ending.signal.aborted;
  }

  get reason(): Error | null {
    return this.ending.signal.reason ?? null;
  }

  abort(reason: Error): void {
    this.ending.abort(reason);
    this.body?.destroy(this.ending.signal.reason);
  }

  pause(): void {
    this.paused = true;
    this.body?.pause();
  }

  resume(): void {
    this.paused = false;
    this.body?.resume();
  }
}

/** @internal */
export async function send(named: NamedRequest, handler: Dispatcher.DispatchHandler): Promise<void> {
  const controller = new Controller();
  const fail = (error: unknown): void => handler.onResponseError?.(controller, error as Error);
  // An error of the handler must not escape from an event of the stream.
  const guarded = (work: () => void): void => {
    try {
      if (!controller.aborted) work();
    } catch (error) {
      controller.abort(error as Error);
    }
  };
  try {
    handler.onRequestStart?.(controller, {});
    const { statusCode, statusText, headers, body, trailers } = await lastResponse(named, controller.ending.signal);
    // A response can break while the call waits for a further try that does not come.
    if (body.errored) throw body.errored;
    controller.rawHeaders = rawHeaders(headers);
    controller.body = body.on("error", fail);
    if (controller.aborted) body.destroy(controller.reason ?? undefined);
    guarded(() => handler.onResponseStart?.(controller, statusCode, headers, statusText));
    body.on("data", (chunk: Buffer) => guarded(() => handler.onResponseData?.(controller, chunk)));
    body.on("end", () => guarded(() => handler.onResponseEnd?.(controller, trailers)));
  } catch (error) {
    fail(error);
  }
}

async function lastResponse(named: NamedRequest, signal: AbortSignal): Promise<Dispatcher.ResponseData> {
  const { service, origin, request, marks, agent } = named;
  if (request.upgrade) {
    throw new TidingsError("invalid", `an upgrade cannot go to ${origin.host} by name; connect to a pick's address`);
  }
  const headers = headersOf(request, origin.host);
  const idempotent = marks.idempotent ?? request.idempotent;
  const body = await bodyOf(request, headers, idempotent === true);
  const attempt = (address: string, abandoned: AbortSignal): Promise<Dispatcher.ResponseData> => {
    const at = { origin: `${origin.protocol}//${address}`, signal: abandoned, responseHeaders: null };
    return agent.request({ ...request, ...at, headers: headers.flat(), body: body.forTry() });
  };
  return service.call(attempt, {
    idempotent: isRepeatable(request.method, body.bytes, idempotent),
    key: marks.key,
    signal,
    outcome: (response) => response.statusCode,
    errorOutcome(error) {
      if (body.isBroken() || WRONG_REQUEST.has(Object(error).code)) return "succeeded";
      return body.isTaken() ? "failed" : outcomeOfError(error);
    },
  });
}
