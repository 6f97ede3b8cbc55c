// The settings of a member.

import { call, root } from "./native.js";

/**
 * Each setting replaces the `TIDINGS_` variable of its name: `dataDir` stands for `TIDINGS_DATA_DIR`. A time is a
 * number of milliseconds, or text with a unit. An unknown setting is an error at the start.
 */
export interface Settings {
  cluster?: string;
  name?: string;
  bind?: string;
  advertise?: string;
  zone?: string;
  tags?: Record<string, string> | readonly string[] | string;
  join?: readonly string[] | string;
  joinPolicy?: string;
  joinTimeout?: number | string;
  failover?: readonly string[] | string;
  key?: string;
  keyFile?: string;
  allowReadableKeyFile?: boolean | string;
  insecure?: boolean | string;
  acceptPlaintext?: string;
  tlsCa?: string;
  tlsCert?: string;
  tlsKey?: string;
  identity?: string;
  identityMode?: string;
  identityOperators?: readonly string[] | string;
  allowDefaultPolicy?: boolean | string;
  dataDir?: string;
  profile?: string;
  detectWithin?: number | string;
  tuning?: Record<string, string> | readonly string[] | string;
  canaryEvery?: number | string;
  neighbourConnections?: boolean | string;
  remoteChanges?: boolean | string;
  drainDelay?: number | string;
  instanceBudget?: number | string;
  record?: string;
  recordMaxBytes?: number | string;
  [setting: string]: string | number | boolean | readonly string[] | Record<string, string> | undefined;
}

/** A new cluster key, as text for the setting `key` or for a key file. */
export function generateKey(): string {
  return call(root, "generate_key");
}

/** @internal Under Jest and in worker threads, `process.env` is a copy, which native code does not see. */
export function variables(): Record<string, string> {
  const own = Object.entries(process.env).filter(([name]) => name.startsWith("TIDINGS_"));
  return Object.fromEntries(own.map(([name, value]) => [name, String(value ?? "")]));
}

/** The settings that could lead a member into another cluster. */
const OF_CLUSTER = /^(cluster|join|bind|advertise|data_?dir|key|identity|tls|accept|allow)/i;

/** @internal */
export const testing = { hasPrivateCluster: false };

/** @internal A private cluster for tests overrules some settings. */
export function effective(settings: Settings): Settings {
  if (!testing.hasPrivateCluster) return settings;
  return Object.fromEntries(Object.entries(settings).filter(([name]) => !OF_CLUSTER.test(name)));
}
