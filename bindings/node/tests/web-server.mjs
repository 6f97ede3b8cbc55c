// A server with a path for each kind of response.
import { createHash } from "node:crypto";
import { once } from "node:events";
import http from "node:http";
import https from "node:https";
import { buffer } from "node:stream/consumers";
import { gzipSync } from "node:zlib";

const UPGRADED = "HTTP/1.1 101 Yes\r\nconnection: upgrade\r\nupgrade: echo\r\n\r\n";

const paths = {
  "/cookies": (response) => response.writeHead(200, "Because", { "set-cookie": ["a=1", "b=2"], "x-a": "é" }).end(),
  "/moved": (response) => response.writeHead(307, { location: "/new?a=%2F" }).end("moved"),
  "/gzip": (response) => response.writeHead(200, { "content-encoding": "gzip" }).end(gzipSync("tea".repeat(1e5))),
  "/large": (response) => response.end("tea".repeat(1e6)),
  "/error": (response) => response.writeHead(503).end("why"),
  "/hints": (response) => response.writeEarlyHints({ link: "</a>; rel=preload" }, () => paths["/error"](response)),
  "/until-close": (response) => response.socket.end("HTTP/1.0 200 OK\r\n\r\ntea"),
  "/hang": () => {},
  "/half": (response) => response.write("half"),
  "/broken": (response) => response.write("half", () => setTimeout(() => response.destroy(), 200)),
  "/hang-up": (response) => response.destroy(),
};

/** With `only`, each request is answered as that path is. The server never closes an idle connection. */
export async function webServer(t, { tls, only } = {}) {
  const seen = { requests: 0, connections: 0, open: 0 };
  const server = (tls ? https : http).createServer({ ...tls }, async (request, response) => {
    const body = await buffer(request).catch(() => "");
    const { host, ...headers } = request.headers;
    // Whether `fetch` adds it depends on the host.
    delete headers["sec-fetch-mode"];
    const echo = [request.method, request.url, Object.entries(headers).sort(), digest(body)];
    Object.assign(seen, { requests: seen.requests + 1, host });
    response.sendDate = false;
    response.setHeader("keep-alive", "timeout=3");
    (paths[only ?? request.url] ?? (() => response.end(JSON.stringify(echo))))(response);
  });
  server.keepAliveTimeout = 0;
  server.on("upgrade", (_, socket) => socket.pipe(socket).write(UPGRADED));
  server.on("connection", (socket) => {
    seen.connections++;
    seen.open++;
    socket.on("close", () => seen.open--);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t?.after(() => server.close().closeAllConnections());
  return Object.assign(seen, { port: server.address().port });
}

export function digest(bytes) {
  return createHash("sha1").update(bytes).digest("hex");
}
