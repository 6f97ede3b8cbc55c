import http from "node:http";
import { Member, serve } from "tidings";

const member = await Member.start();
const server = http.createServer((request, response) => response.end(JSON.stringify({ "answered by": member.name })));
await serve(member, "payments", server.listen(0));
