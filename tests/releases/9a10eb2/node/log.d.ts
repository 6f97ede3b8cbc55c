export type LogLevel = "error" | "warn" | "info" | "debug";
export type Logger = (level: LogLevel, text: string) => void;
export declare function setLogger(next: Logger, { debug }?: {
    debug?: boolean;
}): void;
