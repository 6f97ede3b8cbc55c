import http from "node:http";
import { Member, serve } from "tidings";

const member = await Member.start();
const server = http.createServer((request, response) => response.end(`answered by ${member.name}`));
await serve(member, "payments", server.listen(0));
