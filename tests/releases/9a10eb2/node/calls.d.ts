import type { Abortable, Data, Outcome } from "./types.js";
export type Attempt<Result> = (address: string, signal: AbortSignal) => Promise<Result>;
export interface CallOptions {
    idempotent?: boolean;
    key?: Data;
}
export interface RetryOptions<Result> extends CallOptions, Abortable {
    outcome?: (result: Result) => Outcome;
    errorOutcome?: (error: unknown) => Outcome;
}
export declare function outcomeOfError(error: unknown): Outcome;
