// Sends one request to a service. The native module decides on each try, and undici makes it.

import type { Readable } from "node:stream";

import type { Agent, Dispatcher } from "undici";

import { TidingsError } from "./errors.js";
import { call, type NativeObject } from "./native.js";
import { bodyOf, headersOf } from "./request.js";
import type { Service } from "./service.js";
import type { Data, Outcome } from "./types.js";
import { run } from "./waiting.js";

export interface CallOptions {
  /** Whether the request is safe to send twice. Without it, its method and its body decide. */
  idempotent?: boolean;
  /** The request goes to the owner of this key. */
  key?: Data;
}

interface NamedRequest {
  service: Service;
  origin: URL;
  request: Dispatcher.DispatchOptions;
  marks: CallOptions;
  agent: Agent;
}

interface OpenTry {
  response: Promise<Dispatcher.ResponseData>;
  abandon(): void;
}

/** The errors of undici for a request that is wrong, and would be so at every instance. */
const WRONG_REQUEST = new Set(["UND_ERR_INVALID_ARG", "UND_ERR_REQ_CONTENT_LENGTH_MISMATCH", "UND_ERR_CLOSED"]);

/** How the caller pauses or ends its request. */
class Controller implements Dispatcher.DispatchController {
  readonly ending = new AbortController();
  body: Readable | undefined;
  paused = false;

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
  const values = [request.method, body.bytes, idempotent, marks.key];
  const [exchange] = call<[NativeObject]>(service.native, "exchange", ...values);
  const nextTry = (): Promise<[string, NativeObject] | null> => run(exchange, "next", [], { signal });
  let last: OpenTry | undefined;
  try {
    for (let next = await nextTry(); next; next = await nextTry()) {
      const [address, report] = next;
      last?.abandon();
      const ending = new AbortController();
      const at = { origin: `${origin.protocol}//${address}`, signal: ending.signal, responseHeaders: null };
      const response = agent.request({ ...request, ...at, headers: headers.flat(), body: body.forTry() });
      response.then(
        (answer) => call(report, "answered", answer.statusCode),
        (error) => call(report, "unanswered", body.isBroken() ? "succeeded" : outcomeOf(error, body.isTaken())),
      );
      last = { response, abandon: () => ending.abort() };
    }
  } catch (error) {
    last?.abandon();
    throw error;
  } finally {
    call(exchange, "close");
  }
  return (last as OpenTry).response;
}

function outcomeOf(error: NodeJS.ErrnoException, isBodyTaken: boolean): Outcome {
  if (WRONG_REQUEST.has(error.code ?? "")) return "succeeded";
  return !isBodyTaken && hasNotConnected(error) ? "refused" : "failed";
}

function hasNotConnected(error: NodeJS.ErrnoException): boolean {
  // A host with several addresses has an error for each.
  if (error instanceof AggregateError) return error.errors.every(hasNotConnected);
  const isOfHandshake = /CERT|UNABLE_TO_VERIFY/.test(error.code ?? "");
  const isOfConnect = error.code === "UND_ERR_CONNECT_TIMEOUT" || /^(connect|getaddrinfo)$/.test(error.syscall ?? "");
  return isOfHandshake || isOfConnect;
}
