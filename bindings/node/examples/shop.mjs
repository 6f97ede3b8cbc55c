import { Member, byName } from "tidings";

const member = await Member.start();
const dispatcher = byName(member);
await member.service("payments").discover();
const response = await fetch("http://payments/orders", { dispatcher });
console.log(await response.json());
