// The service in Node.js: http.Server and fetch. cluster.py describes the commands.
import http from "node:http";
import { createRequire } from "node:module";
import readline from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";

const { Member, byName, serve } = createRequire(import.meta.url)("../../../bindings/node");
const SERVICES = ["rust", "python", "node"];

const member = await Member.start();
const dispatcher = byName(member);
let [isCalling, seen] = [false, 0];

async function call(method, id, service) {
  try {
    const body = method === "POST" ? "data" : undefined;
    const options = { method, body, dispatcher, signal: AbortSignal.timeout(30_000) };
    const response = await fetch(`http://${service}/calls/${id}`, options);
    await response.text();
    console.log(response.ok ? `answered ${method} ${id}` : `lost ${method} ${id} ${response.status}`);
  } catch (error) {
    console.log(`lost ${method} ${id} ${error.cause ?? error}`);
  }
}

async function callAll(perSecond) {
  const [began, calls] = [performance.now(), []];
  isCalling = true;
  for (let number = 0; isCalling; number++) {
    await sleep(Math.max(0, began + (1000 * number) / perSecond - performance.now()));
    calls.push(call(["GET", "POST"][number % 2], `fetch-${number}`, SERVICES[number % 3]));
  }
  await Promise.all(calls);
  console.log("stopped");
}

const commands = {
  call: (perSecond) => void callAll(Number(perSecond)),
  stop: () => (isCalling = false),
  block: (seconds) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1000 * seconds),
  async invalidate(count) {
    for (let number = 0; number < count; number++) await member.publish("cache/invalidate", `key-${number}`);
  },
  loads: () => console.log(`loads ${member.values("load").length}`),
  async ask() {
    const answers = await (await member.query("cache/seen")).toArray();
    console.log(`seen ${answers.map((answer) => answer.data).join(" ")}`);
  },
  owners(service, length) {
    const owners = Array.from({ length }, (_, number) => member.service(service).owner(`schlüssel ${number}`));
    console.log(`owners ${owners.map((owner) => owner.member).join(" ")}`);
  },
};

async function count(invalidations) {
  for await (const { kind } of invalidations) seen += kind === "message";
}

void count(member.subscribe("cache/invalidate"));
member.answer("cache/seen", () => String(seen));
await member.setValue("load", "0.7");
SERVICES.forEach(async (service) => {
  for await (const instances of member.service(service).watch()) console.log(`sees ${service} ${instances.length}`);
});
readline.createInterface(process.stdin).on("line", (line) => {
  const [command, ...words] = line.split(" ");
  commands[command](...words);
});

const server = http.createServer((request, response) => {
  console.log(`got ${request.url.split("/")[2]}`);
  request.resume().on("end", () => response.end());
});
await serve(member, "node", server.listen(0, member.address.split(":")[0]));
process.stdin.destroy();
