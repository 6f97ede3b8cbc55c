// Prepares the headers and the body of a request for several tries.

import { buffer } from "node:stream/consumers";
import { isUint8Array } from "node:util/types";

import type { Dispatcher } from "undici";

import { call, root } from "./native.js";

type Request = Dispatcher.DispatchOptions;
type Body = Request["body"];

export interface RequestBody {
  /** `null` for a stream. */
  bytes: number | null;
  forTry(): Body;
  /** Whether a try has read from a stream, so that no other can send it. */
  isTaken(): boolean;
  /** Whether the stream itself has failed. */
  isBroken(): boolean;
}

/** Names and values in turn. The `Host` header, and so the name in a certificate, is that of the service. */
export function headersOf({ headers }: Request, service: string): string[] {
  const all: string[] = [];
  for (const [name, values] of entriesOf(headers ?? {})) {
    for (const value of Array.isArray(values) ? values : [values]) {
      if (value !== undefined && value !== null) all.push(name, String(value));
    }
  }
  if (valueOf(all, "host") === undefined) all.push("host", service);
  return all;
}

/** `fetch` passes every body as a stream. A short one is read now, if the request may be repeated. */
export async function bodyOf(request: Request, headers: string[], isKept: boolean): Promise<RequestBody> {
  const body: unknown = encoded(request.body ?? null, headers);
  if (body === null || typeof body === "string" || isUint8Array(body)) {
    return whole(body, Buffer.byteLength(body ?? ""));
  }
  // A form or a blob can be sent to another instance if the first has refused the connection.
  if (!isAsyncIterable(body)) return whole(request.body, null);
  const length = Number(valueOf(headers, "content-length"));
  if (length === 0 || (isKept && length <= call<number>(root, "repeated_body_max"))) {
    const data = await buffer(body);
    return whole(data, data.length);
  }
  return streamed(body);
}

/** While a `MockAgent` is global, `fetch` passes a form itself, with the type of an encoding that it has dropped. */
function encoded(body: unknown, headers: string[]): unknown {
  if (Object(body)[Symbol.toStringTag] !== "FormData") return body;
  const type = valueOf(headers, "content-type");
  if (!type?.includes("boundary=")) return body;
  const response = new Response(body as FormData);
  headers[headers.indexOf(type)] = String(response.headers.get("content-type"));
  return response.body;
}

function whole(body: Body, bytes: number | null): RequestBody {
  return { bytes, forTry: () => body, isTaken: () => false, isBroken: () => false };
}

function streamed(source: AsyncIterable<unknown>): RequestBody {
  let [isTaken, isBroken] = [false, false];
  // undici destroys a stream after any error. A generator that has not begun leaves its source alone.
  async function* chunks(): AsyncGenerator {
    isTaken = true;
    try {
      yield* source;
    } catch (error) {
      isBroken = true;
      throw error;
    }
  }
  return { bytes: null, forTry: () => chunks() as unknown as Body, isTaken: () => isTaken, isBroken: () => isBroken };
}

/** undici takes an object, pairs, or a flat array of names and values. */
function entriesOf(headers: object): [string, unknown][] {
  if (Array.isArray(headers) && !Array.isArray(headers[0])) {
    return headers.flatMap((name, at): [string, unknown][] => (at % 2 === 0 ? [[name, headers[at + 1]]] : []));
  }
  return Symbol.iterator in headers ? [...(headers as Iterable<[string, unknown]>)] : Object.entries(headers);
}

function valueOf(headers: string[], name: string): string | undefined {
  return headers.find((_, at) => at % 2 === 1 && headers[at - 1].toLowerCase() === name);
}

function isAsyncIterable(body: unknown): body is AsyncIterable<unknown> {
  return typeof body === "object" && body !== null && Symbol.asyncIterator in body;
}
