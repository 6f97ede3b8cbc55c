// A primary process that serves for its workers.
import cluster from "node:cluster";
import http from "node:http";
import { Member, serve } from "tidings";

const member = await Member.start();
if (cluster.isPrimary) {
  for (let worker = 0; worker < 2; worker++) cluster.fork(member.workerEnvironment());
  await serve(member, "payments", cluster);
} else {
  http.createServer((_, response) => response.end()).listen(0, "127.0.0.1");
  await member.subscribe("t").toArray();
}
