// Instances for HTTP, or with the argument `grpc` for gRPC. The line `PORT BEHAVIOUR [MILLISECONDS]` starts or changes
// one. It prints `listens PORT` when an instance has started, and `got PORT TIME` for each request.
import http from "node:http";
import http2 from "node:http2";
import readline from "node:readline";

const WORK_MS = 200;
const GRPC_CODES = { 200: "0", 400: "3", 404: "5", 500: "13", 503: "14" };
const EMPTY_MESSAGE = Buffer.alloc(5);
const instances = new Map();

const behaviours = {
  works: (_, answer) => setTimeout(answer, WORK_MS, 200),
  rejects: (instance, answer) => setTimeout(answer, WORK_MS, instance.calls % 2 ? 404 : 400),
  fails: (instance, answer) => answer(instance.calls % 2 ? 500 : 503),
  hangs: () => {},
  errs: (_, answer) => answer(500),
  takes: (instance, answer) => setTimeout(answer, instance.milliseconds, 200),
  polls: (instance, answer) => setTimeout(answer, Math.random() * instance.milliseconds, 200),
  flakes: (instance, answer) => setTimeout(answer, instance.milliseconds, Math.random() < 0.01 ? 500 : 200),
  // It makes one call at a time, even if the caller has given up.
  queues(instance, answer) {
    instance.freeAt = Math.max(instance.freeAt, Date.now()) + instance.milliseconds;
    setTimeout(answer, instance.freeAt - Date.now(), 200);
  },
};

function handle(port, answer) {
  const instance = instances.get(port);
  instance.calls++;
  console.log(`got ${port} ${Date.now() / 1000}`);
  behaviours[instance.behaviour](instance, answer);
}

function answerGrpc(stream, status) {
  if (stream.destroyed || stream.closed) return;
  const headers = { "content-type": "application/grpc" };
  const result = { "grpc-status": GRPC_CODES[status] };
  if (status !== 200) return stream.respond({ ...headers, ...result }, { endStream: true });
  stream.respond(headers, { waitForTrailers: true });
  stream.on("wantTrailers", () => stream.sendTrailers(result)).end(EMPTY_MESSAGE);
}

function server(port) {
  if (process.argv[2] === "grpc") {
    return http2.createServer().on("stream", (stream) => {
      stream.on("error", () => {}).resume();
      handle(port, (status) => answerGrpc(stream, status));
    });
  }
  return http.createServer({ keepAliveTimeout: 600_000 }, (request, response) => {
    request.resume().on("end", () => handle(port, (status) => response.writeHead(status).end("done")));
  });
}

for await (const line of readline.createInterface(process.stdin)) {
  const [port, behaviour, milliseconds] = line.split(" ");
  if (!instances.has(port)) server(port).listen(Number(port), "0.0.0.0", () => console.log(`listens ${port}`));
  instances.set(port, { behaviour, milliseconds: Number(milliseconds), calls: 0, freeAt: 0 });
}
