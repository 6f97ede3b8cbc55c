// Uses npm's etcd3, unmodified. ../etcd3_for_node.py starts it.
//
//   node etcd3.cjs provide AGENT KEY VALUE                 keeps the key with a lease, until SIGTERM
//   node etcd3.cjs copy READ_AGENT WATCH_AGENT PREFIX ...  reads each range, and watches it after SIGUSR2
//
// `copy` prints a line of JSON with the state of a range whenever that changes.
const { Etcd3 } = require("etcd3");

const LIFE_MS = 600_000;

async function provide(agent, key, value) {
  const lease = new Etcd3({ hosts: agent }).lease(5);
  process.once("SIGTERM", () => lease.revoke().then(() => process.exit(0)));
  await lease.put(key).value(value);
}

async function copy(readAgent, watchAgent, ...prefixes) {
  const mayWatch = new Promise((resolve) => process.once("SIGUSR2", resolve));
  const reader = new Etcd3({ hosts: readAgent });
  const watcher = watchAgent === readAgent ? reader : new Etcd3({ hosts: watchAgent });
  await Promise.all(prefixes.map((prefix) => copyRange(reader, watcher, prefix, mayWatch)));
}

async function copyRange(reader, watcher, prefix, mayWatch) {
  const range = await reader.getAll().prefix(prefix).exec();
  const keys = new Map(range.kvs.map(({ key, value }) => [String(key), String(value)]));
  const print = (error) => console.log(JSON.stringify({ prefix, keys: Object.fromEntries(keys), error }));
  print();
  await mayWatch;
  watcher
    .watch()
    .prefix(prefix)
    .startRevision(String(BigInt(range.header.revision) + 1n))
    .watcher()
    .on("put", ({ key, value }) => keys.set(String(key), String(value)))
    .on("delete", ({ key }) => keys.delete(String(key)))
    .on("put", () => print())
    .on("delete", () => print())
    .on("error", (error) => print(error.message));
}

setTimeout(() => process.exit(1), LIFE_MS);
({ provide, copy })[process.argv[2]](...process.argv.slice(3));
