// Calls a service through xds:/// and prints which backends answer. test_registries.py describes the arguments.
const grpc = require("@grpc/grpc-js");
require("@grpc/grpc-js-xds").register();

const client = new grpc.Client(`xds:///${process.argv[5]}`, grpc.credentials.createInsecure());
const same = (bytes) => bytes;
const call = () =>
  new Promise((resolve, reject) =>
    client
      .makeUnaryRequest("/grpc.health.v1.Health/Check", same, same, Buffer.alloc(0), (error) => error && reject(error))
      .on("metadata", (headers) => resolve(headers.get("backend")[0])),
  );

(async () => {
  for (let round = 0; round < 6000; round++) {
    try {
      console.log("sees", ...new Set([await call(), await call(), await call(), await call()]));
    } catch (error) {
      console.log(error.message);
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
  }
})();
