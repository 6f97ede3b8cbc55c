import { Agent, Dispatcher } from "undici";
import { type CallOptions } from "./exchange.js";
import type { Member } from "./member.js";
import type { Service } from "./service.js";
export type { CallOptions };
export interface ByNameOptions {
    services?: readonly Service[];
    passThrough?: readonly string[];
    agent?: Agent.Options;
    others?: Dispatcher;
}
export type ByNameDispatcher = Dispatcher & (RequestInit extends {
    dispatcher?: infer OfFetch;
} ? NonNullable<OfFetch> : unknown) & {
    with(options: CallOptions): ByNameDispatcher;
};
export declare function byName(member: Member, options?: ByNameOptions): ByNameDispatcher;
