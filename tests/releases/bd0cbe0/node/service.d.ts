import { Stream } from "./stream.js";
import type { Abortable, Data, Instance, Outcome } from "./types.js";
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
    owner(key: Data): Instance;
}
