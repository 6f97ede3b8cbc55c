import { Agent, Dispatcher } from "undici";
import type { CallOptions } from "./calls.js";
import type { Member } from "./member.js";
import { type NameOptions } from "./names.js";
export interface ByNameOptions extends NameOptions {
    agent?: Agent.Options;
    others?: Dispatcher;
}
export type ByNameDispatcher = Dispatcher & (RequestInit extends {
    dispatcher?: infer OfFetch;
} ? NonNullable<OfFetch> : unknown) & {
    with(options: CallOptions): ByNameDispatcher;
};
export declare function byName(member: Member, options?: ByNameOptions): ByNameDispatcher;
