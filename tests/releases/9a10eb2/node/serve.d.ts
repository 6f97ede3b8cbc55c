import { type Cluster } from "node:cluster";
import { Server } from "node:net";
import type { Member } from "./member.js";
import { Registration } from "./registration.js";
import type { Abortable, InstanceFields } from "./types.js";
export interface ServeOptions extends InstanceFields, Abortable {
    port?: number;
    timeout?: number;
    endsAt?: readonly NodeJS.Signals[];
    onRegistered?: (registration: Registration) => void;
    onDraining?: () => unknown;
}
export declare function serve(member: Member, service: string, server: Server | Cluster, options?: ServeOptions): Promise<void>;
