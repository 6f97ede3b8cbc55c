declare const CODES: readonly ["invalid", "start", "no_instance", "refused", "stopped", "internal"];
export type ErrorCode = (typeof CODES)[number];
export declare class TidingsError extends Error {
    readonly code: ErrorCode;
    readonly name = "TidingsError";
    constructor(code: ErrorCode, message: string);
}
export {};
