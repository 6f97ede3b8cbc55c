import { Registration } from "./registration.js";
import { Service, type ServiceOptions } from "./service.js";
import { type Settings } from "./settings.js";
import { Stream } from "./stream.js";
import type * as types from "./types.js";
export interface QueryOptions extends types.Abortable {
    service?: string;
    tags?: Record<string, string>;
    members?: readonly string[];
    timeout?: number;
}
export interface Answering extends Disposable {
    close(): void;
}
type Handler = (query: types.Query) => types.Data | void | Promise<types.Data | void>;
export declare class Member {
    #private;
    readonly name: string;
    private constructor();
    static start(settings?: Settings, { signal }?: types.Abortable): Promise<Member>;
    get isRunning(): boolean;
    get address(): string;
    register(service: string, port: number, fields?: types.InstanceFields): Promise<Registration>;
    service(name: string, options?: ServiceOptions): Service;
    members(): types.MemberInfo[];
    events({ signal }?: types.Abortable): Stream<types.MemberEvent>;
    setValue(key: string, data: types.Data): Promise<void>;
    removeValue(key: string): Promise<void>;
    values(key: string): types.MemberValue[];
    valuesWithPrefix(prefix: string): types.MemberValue[];
    watchValues(prefix: string, { signal }?: types.Abortable): Stream<types.MemberValue[]>;
    publish(topic: string, data: types.Data): Promise<void>;
    subscribe(topic: string, { signal }?: types.Abortable): Stream<types.Message | types.Missed>;
    mayMissMessages(topic: string): boolean;
    query(topic: string, data?: types.Data, options?: QueryOptions): Promise<Stream<types.Answer>>;
    answer(topic: string, handler: Handler): Answering;
    metrics(): Promise<string>;
    workerEnvironment(): Record<string, string>;
    drain({ timeout, signal }?: {
        timeout?: number;
    } & types.Abortable): Promise<void>;
    waitUntilDrained({ signal }?: types.Abortable): Promise<void>;
    leave(): Promise<void>;
    [Symbol.asyncDispose](): Promise<void>;
}
export {};
