import cluster from "node:cluster";
import http from "node:http";
import { Member, serve } from "tidings";

const member = await Member.start();
if (cluster.isPrimary) {
  for (let worker = 0; worker < 2; worker++) cluster.fork(member.workerEnvironment());
  await serve(member, "payments", cluster);
} else {
  http.createServer((request, response) => response.end(JSON.stringify({ "answered by": member.name }))).listen(0);
}
