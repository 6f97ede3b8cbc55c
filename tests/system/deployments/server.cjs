// The servers of Node.js, each as its guide shows. SERVER chooses one, and rollout.py describes the requests.
const cluster = require("node:cluster");
const http = require("node:http");
const http2 = require("node:http2");
const net = require("node:net");
const { appendFileSync } = require("node:fs");
const { text } = require("node:stream/consumers");
const { setTimeout: sleep } = require("node:timers/promises");
const { Member, byName, serve } = require("../../../bindings/node");

const port = Number(process.env.PORT);
let member;
let dispatcher;

async function work(id) {
  appendFileSync("got.log", `got ${id}\n`);
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20);
  if (id.startsWith("slow")) {
    await sleep(2500);
    await (await fetch("http://ledger/", { dispatcher })).text();
  }
  return id;
}

async function answer(request, response) {
  response.end(await work(await text(request)));
}

const servers = {
  http: () => serve(member, "payments", http.createServer(answer).listen(port)),
  http2: () => serve(member, "payments", http2.createServer(answer).listen(port)),
  net() {
    const onSocket = (socket) => socket.once("data", async (id) => socket.end(await work(String(id))));
    return serve(member, "payments", net.createServer({ allowHalfOpen: true }, onSocket).listen(port));
  },
  express: () => serve(member, "payments", require("express")().post("/", answer).listen(port)),
  async fastify() {
    const app = require("fastify")().post("/", (request) => work(request.body));
    await app.listen({ port, host: "0.0.0.0" });
    await serve(member, "payments", app.server);
    await app.close();
  },
  async nestjs() {
    const { Controller, Module, Post, Req } = require("@nestjs/common");
    class Payments {
      async pay(request) {
        return work(await text(request));
      }
    }
    // The decorators, as TypeScript would apply them.
    Req()(Payments.prototype, "pay", 0);
    Post()(Payments.prototype, "pay", Object.getOwnPropertyDescriptor(Payments.prototype, "pay"));
    Controller()(Payments);
    function AppModule() {}
    Module({ controllers: [Payments] })(AppModule);
    const app = await require("@nestjs/core").NestFactory.create(AppModule);
    await serve(member, "payments", await app.listen(port));
    await app.close();
  },
  cluster() {
    if (cluster.isWorker) return servers.http();
    const workers = [1, 2].map(() => cluster.fork(member.workerEnvironment()));
    process.on("SIGTERM", () => workers.forEach((worker) => worker.process.kill()));
  },
  primary() {
    if (cluster.isWorker) return http.createServer(answer).listen(port);
    [1, 2].forEach(() => cluster.fork(member.workerEnvironment()));
    return serve(member, "payments", cluster);
  },
};

Member.start().then((started) => {
  member = started;
  dispatcher = byName(member);
  return servers[process.env.SERVER]();
});
