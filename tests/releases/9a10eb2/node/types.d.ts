export type Data = Uint8Array | string;
export type Status = "starting" | "passing" | "warning" | "critical" | "draining" | "maintenance";
export type Outcome = "succeeded" | "failed" | "turned_away" | "refused" | number;
export interface Abortable {
    signal?: AbortSignal | undefined;
}
export interface InstanceFields {
    id?: string;
    host?: string;
    status?: Status;
    weight?: number;
    version?: string | null;
    tags?: readonly string[];
    meta?: Record<string, string>;
    ports?: Record<string, number>;
    namespace?: string | null;
    group?: string | null;
    zone?: string | null;
    protocol?: string | null;
}
export interface Instance extends Readonly<Required<InstanceFields>> {
    readonly service: string;
    readonly address: string;
    readonly port: number;
    readonly member: string;
}
export interface MemberInfo {
    name: string;
    id: string;
    address: string;
    state: "reachable" | "suspect" | "unreachable" | "down" | "left";
    zone: string | null;
    tags: Record<string, string>;
}
export type MemberEvent = {
    kind: "up" | "changed" | "down" | "left" | "forgotten";
    member: MemberInfo;
} | {
    kind: "partition_suspected" | "partition_over" | "missed";
    member: null;
};
export interface Sender {
    name: string;
    id: string;
    identity: string | null;
}
export interface MemberValue {
    member: MemberInfo;
    key: string;
    data: Buffer;
}
export interface Message {
    kind: "message";
    sender: Sender;
    topic: string;
    data: Buffer;
}
export interface Missed {
    kind: "missed";
    sender: Sender | null;
    reason: "expired" | "sender_lost" | "slow_reader" | "policy_changed";
}
export interface Query {
    sender: Sender;
    topic: string;
    data: Buffer;
    timeout: number;
}
export interface Answer {
    member: MemberInfo;
    identity: string | null;
    result: "answered" | "no_handler" | "failed" | "busy" | "forbidden" | "unsupported" | "unreachable" | "timed_out";
    error: string | null;
    data: Buffer;
}
