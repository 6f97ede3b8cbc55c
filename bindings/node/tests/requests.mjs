// Many kinds of request, and each client as a function that makes one. This file loads neither tidings nor undici.
import { once } from "node:events";
import http from "node:http";
import https from "node:https";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import axios from "axios";

import { digest } from "./web-server.mjs";

export const CHUNKS = Array.from({ length: 20 }, (_, number) => Buffer.alloc(1e5, number));
export const REQUESTS = [
  ["GET", "/a%20b?c=d%26e", { headers: { "x-own": "1", cookie: "a=1" } }],
  ["HEAD", "/gzip"],
  ...["/gzip", "/large", "/cookies", "/error", "/until-close"].map((path) => ["GET", path]),
  ["POST", "/moved", { body: "tea", headers: { authorization: "secret" } }],
  ["POST", "/", { body: CHUNKS }],
  ["POST", "/", { body: "tea", headers: { "Content-Length": "3" } }],
  ["POST", "/error", { body: "tea" }],
  ["GET", "/broken"],
  ["POST", "/hang-up"],
  ["GET", "/hang", { timeout: 300 }],
  ["GET", "/half", { timeout: 1000 }],
];

const streamed = (body) => (body === CHUNKS ? Readable.from(body) : body);
const short = (bytes) => (bytes.length > 1000 ? digest(bytes) : bytes.toString("latin1"));
export const resultOf = (call) => call.catch((error) => `${error.name} ${error.code} ${error.cause?.code}`);

export function withFetch(dispatcher) {
  return async (method, url, { body, timeout, signal = timeout && AbortSignal.timeout(timeout), headers } = {}) => {
    const response = await fetch(url, { method, body: streamed(body), duplex: "half", signal, headers, dispatcher });
    const bytes = Buffer.from(await response.arrayBuffer());
    return [response.status, response.statusText, [...response.headers], response.redirected, short(bytes)];
  };
}

export function withAxios(agents) {
  const client = axios.create({ ...agents, proxy: false, validateStatus: null, responseType: "arraybuffer" });
  return async (method, url, { body, ...options } = {}) => {
    const response = await client({ method, url, data: streamed(body), ...options });
    return [response.status, response.statusText, { ...response.headers }, short(response.data)];
  };
}

export function withHttp({ httpAgent, httpsAgent }) {
  return async (method, url, { body, ...options } = {}) => {
    const [module, agent] = url.startsWith("https") ? [https, httpsAgent] : [http, httpAgent];
    const request = module.request(url, { method, agent, ...options });
    request.on("timeout", () => request.destroy(new RangeError())).on("error", () => {});
    if (body === CHUNKS) streamed(body).pipe(request);
    else request.end(body);
    const [response] = await once(request, "response");
    return [response.statusCode, response.statusMessage, response.rawHeaders, short(await buffer(response))];
  };
}
