import cluster from "node:cluster";
import http from "node:http";
import { Member, serve } from "tidings";

const member = await Member.start();
if (cluster.isPrimary) {
  const workers = [1, 2].map(() => cluster.fork(member.workerEnvironment()));
  for (const name of ["SIGTERM", "SIGINT"]) process.on(name, () => workers.forEach((worker) => worker.process.kill()));
} else {
  const server = http.createServer((request, response) => response.end(JSON.stringify({ "answered by": member.name })));
  await serve(member, "payments", server.listen(0));
}
