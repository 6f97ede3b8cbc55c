import type { Member } from "./member.js";
import type { Service } from "./service.js";
export interface NameOptions {
    services?: readonly Service[];
    passThrough?: readonly string[];
}
export type ServiceNames = (host: string) => Service | undefined;
export declare const CONNECT_TIMEOUT: number;
export declare function serviceNames(member: Member, { services, passThrough }?: NameOptions): ServiceNames;
export declare function isRepeatable(method: string, bodyBytes: number | null, idempotent?: boolean): boolean;
