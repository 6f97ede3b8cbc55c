import { Member } from "./member.js";
type Hook = (work: () => Promise<void>) => unknown;
export interface PrivateCluster {
    readonly member: Member;
}
export declare function privateCluster(before: Hook, after: Hook): PrivateCluster;
export {};
