// Makes the calls that trial.py asks for, with the client that the argument names.
import { createRequire } from "node:module";
import readline from "node:readline";

const require = createRequire(new URL("../../../bindings/node/package.json", import.meta.url));
const { Member, byName, httpAgent } = require("./");
const TIMEOUT_MS = 2000;

const member = await Member.start();
const zoned = ["zone-broken-4", "zone-hung-4"].map((name) => member.service(name, { preferOwnZone: true }));
const plain = byName(member, { services: zoned });
let keys = 0;
const axios = require("axios").create({ httpAgent: httpAgent(member), proxy: false, timeout: TIMEOUT_MS });
const clients = {
  async fetch(url) {
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    const dispatcher = url.includes("//key-") ? plain.with({ key: String(keys++) }) : plain;
    const response = await fetch(url, { method: "POST", body: "order", dispatcher, signal });
    await response.text();
    return response.status;
  },
  axios: async (url) => (await axios.post(url, "order")).status,
};

console.log("ready");
for await (const line of readline.createInterface(process.stdin)) {
  clients[process.argv[2]](`http://${line.split(" ")[0]}/`)
    .catch(() => null)
    .then((status) => console.log(`done ${line} ${status === 200 ? "ok" : "failed"}`));
}
