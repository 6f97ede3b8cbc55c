import http from "node:http";
import https from "node:https";
import type { CallOptions } from "./calls.js";
import type { Member } from "./member.js";
import { type NameOptions } from "./names.js";
export type ByNameAgent<Agent> = Agent & {
    with(options: CallOptions): ByNameAgent<Agent>;
};
export declare function httpAgent(member: Member, options?: NameOptions & http.AgentOptions): ByNameAgent<http.Agent>;
export declare function httpsAgent(member: Member, options?: NameOptions & https.AgentOptions): ByNameAgent<https.Agent>;
