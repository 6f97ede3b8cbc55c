// Prints the results of requests to a plain address: plain-requests.cjs without|imported|through ORIGIN
const [mode, origin] = process.argv.slice(2);
// This comes first, because an `import` of node:http loads Node's own undici.
const tidings = mode === "without" ? undefined : require("tidings");

async function main() {
  const member = mode === "through" ? await tidings.Member.start() : undefined;
  const dispatcher = member && tidings.byName(member);
  const httpAgent = member && tidings.httpAgent(member);
  const { REQUESTS, resultOf, withAxios, withFetch, withHttp } = await import("./requests.mjs");
  const clients = [withFetch(dispatcher), withAxios({ httpAgent }), withHttp({ httpAgent })];
  const results = [];
  for (const [method, path, options] of REQUESTS) {
    results.push(await Promise.all(clients.map((request) => resultOf(request(method, origin + path, options)))));
  }
  process.stdout.write(JSON.stringify(results), () => process.exit());
}

void main();
