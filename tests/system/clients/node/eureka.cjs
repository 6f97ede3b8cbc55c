// Uses npm's eureka-js-client, unmodified. ../eureka_for_node.py starts it.
//
//   node eureka.cjs AGENT_PORT NAME PORT
//
// Registers an instance of `web` until SIGTERM, and prints the ports of all instances after each fetch.
const { Eureka } = require("eureka-js-client");

const [agentPort, name, port] = process.argv.slice(2);
const client = new Eureka({
  instance: {
    app: "web",
    instanceId: name,
    hostName: "localhost",
    ipAddr: "127.0.0.1",
    port: { $: Number(port), "@enabled": true },
    vipAddress: "web",
    dataCenterInfo: { "@class": "com.netflix.appinfo.InstanceInfo$DefaultDataCenterInfo", name: "MyOwn" },
  },
  // Both intervals are 30 s by default.
  eureka: { host: "127.0.0.1", port: Number(agentPort), heartbeatInterval: 500, registryFetchInterval: 500 },
});

const ports = (instances) => instances.map((instance) => instance.port.$).sort();
client.on("heartbeat", () => console.log("heartbeat"));
client.on("registryUpdated", () => {
  const lists = [client.getInstancesByAppId("web"), client.getInstancesByVipAddress("web")];
  console.log("sees", JSON.stringify(lists.map(ports)));
});
const end = (error) => process.exit(error ? 1 : 0);
process.once("SIGTERM", () => client.stop(end));
client.start((error) => error && end(error));
