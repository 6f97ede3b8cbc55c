// The data that passes between a member and its program.

/** Text is sent as UTF-8. */
export type Data = Uint8Array | string;

/** An instance gets calls while it is passing or has a warning. */
export type Status = "starting" | "passing" | "warning" | "critical" | "draining" | "maintenance";

/** How a call ended. With `turned_away` and `refused`, the instance did nothing. A number is an HTTP status. */
export type Outcome = "succeeded" | "failed" | "turned_away" | "refused" | number;

export interface Abortable {
  signal?: AbortSignal | undefined;
}

/** What a program can say about its instance. */
export interface InstanceFields {
  id?: string;
  /** Without it, the instance is at the address of its member. */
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
  /** `host:port`, as a URL needs it. */
  readonly address: string;
  readonly port: number;
  /** The name of its member. */
  readonly member: string;
}

/** A member of the cluster, as this one knows it. */
export interface MemberInfo {
  name: string;
  id: string;
  address: string;
  state: "reachable" | "suspect" | "unreachable" | "down" | "left";
  zone: string | null;
  tags: Record<string, string>;
}

/** A change of the cluster. After `missed`, which a slow reader gets, read `members()` again. */
export type MemberEvent =
  | { kind: "up" | "changed" | "down" | "left" | "forgotten"; member: MemberInfo }
  | { kind: "partition_suspected" | "partition_over" | "missed"; member: null };

/** The member that has sent a message or a query. It has an identity only if that was proved. */
export interface Sender {
  name: string;
  id: string;
  identity: string | null;
}

/** The workers that keep a key. Read from the holders, and write to the receivers too. */
export interface Replicas {
  /** The workers that hold the key and answer, in an order that all callers share. */
  holders: Instance[];
  /** The workers that will hold the key after a handover. */
  receivers: Instance[];
  /** How many further holders or receivers are silent, and keep their place during the grace. */
  away: number;
}

/** A value of a member. That of an unreachable member stays until it is down, so look at `member.state`. */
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

/** A notice that messages may be missing at this place. A cache answers it by emptying itself. */
export interface Missed {
  kind: "missed";
  sender: Sender | null;
  reason: "expired" | "sender_lost" | "slow_reader" | "policy_changed";
}

/** A query for a handler. */
export interface Query {
  sender: Sender;
  topic: string;
  data: Buffer;
  /** How much longer its sender waits. */
  timeout: number;
}

/** The result of a query at one member. Unless it is `answered`, `data` is empty and `error` says why. */
export interface Answer {
  member: MemberInfo;
  identity: string | null;
  result: "answered" | "no_handler" | "failed" | "busy" | "forbidden" | "unreachable" | "timed_out";
  error: string | null;
  data: Buffer;
}
