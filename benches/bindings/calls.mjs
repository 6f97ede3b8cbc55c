// Compares the CPU time of a call by name with that of a plain call, for each client of Node.js.
//
//   node calls.mjs [CLIENT...]
//
// It finds tidings, undici and axios from the working directory. The server runs in another process.
import { fork } from "node:child_process";
import { once } from "node:events";
import http from "node:http";
import { createRequire } from "node:module";
import path from "node:path";

const ROUNDS = Number(process.env.ROUNDS ?? 40);
const CALLS = 200;
const AT_ONCE = 10;
/** The compiler needs some thousand calls. */
const WARM_UP_ROUNDS = 20;

/** Each gives the function that makes one GET. Without a member it is the plain client. */
function clients(require) {
  const { byName, httpAgent } = require("tidings");
  const undici = require("undici");
  const axios = require("axios");
  // Both sides use the same version of undici, whichever Node.js has.
  const dispatcherOf = (member) => (member ? byName(member) : new undici.Agent());
  const agentOf = (member) => (member ? httpAgent(member) : http.globalAgent);
  return {
    fetch(url, member) {
      const dispatcher = dispatcherOf(member);
      return async () => (await fetch(url, { dispatcher })).text();
    },
    "undici.request"(url, member) {
      const dispatcher = dispatcherOf(member);
      return async () => (await undici.request(url, { dispatcher })).body.text();
    },
    "http.get"(url, member) {
      const agent = agentOf(member);
      return () =>
        new Promise((resolve, reject) => {
          http.get(url, { agent }, (response) => response.resume().on("end", resolve)).on("error", reject);
        });
    },
    axios(url, member) {
      const client = axios.create({ httpAgent: agentOf(member), proxy: false });
      return () => client.get(url);
    },
  };
}

/** The CPU time of all threads of this process, for one call. */
async function microseconds(get, atOnce) {
  const callOften = async () => {
    for (let number = 0; number < CALLS / atOnce; number++) await get();
  };
  const before = process.cpuUsage();
  await Promise.all(Array.from({ length: atOnce }, callOften));
  const { user, system } = process.cpuUsage(before);
  return (user + system) / CALLS;
}

function median(numbers) {
  return numbers.toSorted((a, b) => a - b)[numbers.length >> 1];
}

async function compare(name, getPlain, getByName, atOnce) {
  const rounds = [];
  for (let round = -WARM_UP_ROUNDS; round < ROUNDS; round++) {
    const plain = await microseconds(getPlain, atOnce);
    const named = await microseconds(getByName, atOnce);
    if (round >= 0) rounds.push({ plain, named, ratio: named / plain });
  }
  const middle = (field, digits) => median(rounds.map((one) => one[field])).toFixed(digits).padStart(4);
  const times = `plain  ${middle("plain", 0)} µs, by name  ${middle("named", 0)} µs`;
  console.log(`${name.padEnd(28)} ${times}, ratio ${middle("ratio", 2)}`);
}

async function measure(chosen) {
  const require = createRequire(path.resolve("calls.cjs"));
  const server = fork(import.meta.filename);
  const [port] = await once(server, "message");
  const member = await require("tidings").Member.start({ cluster: `calls-${process.pid}`, bind: "127.0.0.1:0" });
  await member.register("web", port);
  for (const [name, client] of Object.entries(clients(require))) {
    if (chosen.length > 0 && !chosen.includes(name)) continue;
    const gets = [client(`http://127.0.0.1:${port}/`), client("http://web/", member)];
    await compare(name, ...gets, 1);
    await compare(`${name}, ${AT_ONCE} at once`, ...gets, AT_ONCE);
  }
  server.disconnect();
}

function serve() {
  const server = http.createServer((_, response) => response.end("ok"));
  server.listen(0, "127.0.0.1", () => process.send(server.address().port));
  process.on("disconnect", () => process.exit());
}

if (process.send) serve();
else await measure(process.argv.slice(2));
