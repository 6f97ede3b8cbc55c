import { type Attempt, type RetryOptions } from "./calls.js";
import { Stream } from "./stream.js";
import type { Abortable, Data, Instance, Outcome } from "./types.js";
export type Balancer = "ewma" | "round_robin" | "smooth_weighted" | "random" | "weighted_random" | "least_pending" | "rendezvous" | "maglev";
export interface ServiceOptions {
    namespace?: string;
    group?: string;
    version?: string;
    tags?: readonly string[];
    meta?: Record<string, string>;
    preferOwnZone?: boolean;
    balancer?: Balancer;
    slowStart?: number;
    deadline?: number;
    attemptTimeout?: number;
    retries?: number;
}
export declare class Pick {
    #private;
    readonly address: string;
    get instance(): Instance;
    finish(outcome: Outcome): void;
    cancel(): void;
    [Symbol.dispose](): void;
}
export declare class Service {
    #private;
    readonly name: string;
    lookup(): readonly Instance[];
    discover({ timeout, signal }?: {
        timeout?: number;
    } & Abortable): Promise<Instance[]>;
    watch({ signal }?: Abortable): Stream<Instance[]>;
    pick(key?: Data): Pick;
    call<Result>(attempt: Attempt<Result>, options?: RetryOptions<Result>): Promise<Result>;
    owner(key: Data): Instance;
}
