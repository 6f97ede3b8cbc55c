// Sends POSTs to `payments`, and is the service `ledger`. rollout.py describes the commands and the reports.
import { subscribe } from "node:diagnostics_channel";
import { writeSync } from "node:fs";
import http from "node:http";
import http2 from "node:http2";
import { createRequire } from "node:module";
import net from "node:net";
import readline from "node:readline";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";

const { Member, byName } = createRequire(import.meta.url)("../../../bindings/node");
const STALL = 800;
const STALL_EVERY = 3100;
/** A drain waits 1.5 s for a pick, so no pick may meet two stalls. */
const BETWEEN_STALLS = 200;
const BURST = 30;
const LOOPS = 4;

const member = await Member.start();
const payments = member.service("payments");
const keepingAlive = byName(member);
const reconnecting = byName(member, { agent: { pipelining: 0 } });
const sessions = new Map();
const open = new Set();
const report = (line) => writeSync(1, `${line}\n`);
let isCalling = false;
let isStallDue = false;
let mayStall = Promise.resolve();
let stallTimer;
let number = 0;

/** The worst moment for a stall: the instance and the connection are chosen, and nothing is sent yet. */
function stallIfDue() {
  if (!isStallDue) return;
  isStallDue = false;
  report("stalled");
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, STALL);
  stallTimer.refresh();
  mayStall = sleep(BETWEEN_STALLS);
}

async function picked(key, send) {
  const pick = payments.pick(key);
  stallIfDue();
  return send(pick).finally(() => pick.finish("succeeded"));
}

const protocols = {
  async http(id, key, isNewConnection) {
    const dispatcher = (isNewConnection ? reconnecting : keepingAlive).with({ key });
    return (await fetch("http://payments/", { method: "POST", body: id, dispatcher })).text();
  },
  http2: (id, key, isNewConnection) =>
    picked(key, async ({ address }) => {
      const connect = () => http2.connect(`http://${address}`).on("error", () => {});
      if (!sessions.has(address)) sessions.set(address, connect());
      return text((isNewConnection ? connect() : sessions.get(address)).request({ ":method": "POST" }).end(id));
    }),
  net: (id, key) => picked(key, ({ instance }) => text(net.connect(instance.port, instance.host).end(id))),
};

function post(kind, key) {
  const id = `${kind}-${number++}`;
  const call = protocols[process.argv[2]](id, key, kind === "burst")
    .catch((error) => error.cause ?? error)
    .then((answer) => report(answer === id ? `answered ${id}` : `lost ${id} ${JSON.stringify(String(answer))}`))
    .finally(() => open.delete(call));
  open.add(call);
  return call;
}

function keyAt(port) {
  return Array.from({ length: 200 }, (_, key) => String(key)).find((key) => payments.owner(key).port === Number(port));
}

const commands = {
  begin() {
    isCalling = true;
    stallTimer = setInterval(() => (isStallDue = true), STALL_EVERY);
    Array.from({ length: LOOPS }, async () => {
      while (isCalling) await post("steady").then(() => sleep(100 * Math.random()));
    });
  },
  burst(port) {
    for (const kind of ["slow", ...Array(BURST).fill("burst")]) post(kind, keyAt(port));
  },
  async stall(port) {
    await mayStall;
    isStallDue = true;
    post("stalled", keyAt(port));
  },
  async end() {
    isCalling = false;
    await Promise.all(open);
    report("ended");
  },
};

subscribe("undici:client:sendHeaders", stallIfDue);
http.createServer((_, response) => response.setHeader("connection", "close").end()).listen(7000, "127.0.0.1");
await member.register("ledger", 7000);
readline.createInterface(process.stdin).on("line", (line) => {
  const [command, port] = line.split(" ");
  commands[command](port);
});
for await (const instances of payments.watch()) report(`sees ${instances.map((one) => one.member).join(" ")}`);
