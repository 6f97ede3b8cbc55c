import type { Abortable, InstanceFields } from "./types.js";
type Check = (signal: AbortSignal) => unknown;
export declare class Registration {
    #private;
    readonly id: string;
    update(fields: InstanceFields & {
        port?: number;
    }): Promise<void>;
    setCheck(check: Check, { every, timeout }?: {
        every?: number;
        timeout?: number;
    }): void;
    drain({ timeout, signal }?: {
        timeout?: number;
    } & Abortable): Promise<void>;
    withdraw(): Promise<void>;
    [Symbol.asyncDispose](): Promise<void>;
}
export {};
