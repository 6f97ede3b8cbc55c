// Times a pick beside a request of the package consul, and gives the memory that a member adds. picks.sh runs this.
const Consul = require("consul");

async function microseconds(work, number) {
  const times = [];
  for (let run = 0; run < 7; run++) {
    const began = performance.now();
    await work(number);
    // The finalizers of native objects run between turns of the loop, and belong to the cost.
    await new Promise(setImmediate);
    times.push(((performance.now() - began) * 1000) / number);
  }
  return times.sort((a, b) => a - b)[3];
}

async function main() {
  const client = new Consul({ port: Number(process.env.HTTP_PORT) });
  const before = process.memoryUsage.rss();
  const web = (await require("tidings").Member.start()).service("web");
  await web.discover();
  const added = (process.memoryUsage.rss() - before) / 2 ** 20;
  const request = await microseconds(async (number) => {
    for (let n = 0; n < number; n++) await client.health.service({ service: "web", passing: true });
  }, 1000);
  const pick = await microseconds((number) => {
    for (let n = 0; n < number; n++) web.pick().finish("succeeded");
  }, 50_000);
  const times = `a pick ${pick.toFixed(2)} µs, a request ${request.toFixed(0)} µs`;
  console.log(`Node.js: ${times}, 1 to ${(request / pick).toFixed(0)}; ${added.toFixed(1)} MiB`);
}

void main();
