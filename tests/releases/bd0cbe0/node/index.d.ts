export { byName, type ByNameDispatcher, type ByNameOptions, type CallOptions } from "./by-name.js";
export { TidingsError, type ErrorCode } from "./errors.js";
export { setLogger, type Logger, type LogLevel } from "./log.js";
export { Member, type Answering, type QueryOptions, type Settings } from "./member.js";
export { Registration } from "./registration.js";
export { serve, type ServeOptions } from "./serve.js";
export { Pick, Service } from "./service.js";
export { Stream } from "./stream.js";
export type * from "./types.js";
