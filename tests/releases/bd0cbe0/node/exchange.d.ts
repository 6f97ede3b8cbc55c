import type { Data } from "./types.js";
export interface CallOptions {
    idempotent?: boolean;
    key?: Data;
}
