// A service registry with no central server: this process becomes a member of the cluster. All times are in
// milliseconds.

export { httpAgent, httpsAgent, type ByNameAgent } from "./agent.js";
export { byName, type ByNameDispatcher, type ByNameOptions } from "./by-name.js";
export { outcomeOfError, type Attempt, type CallOptions, type RetryOptions } from "./calls.js";
export { TidingsError, type ErrorCode } from "./errors.js";
export { setLogger, type Logger, type LogLevel } from "./log.js";
export { Member, type Answering, type QueryOptions } from "./member.js";
export { CONNECT_TIMEOUT, isRepeatable, serviceNames, type NameOptions, type ServiceNames } from "./names.js";
export { Registration, type CheckOptions, type RegisterOptions } from "./registration.js";
export { serve, type ServeOptions } from "./serve.js";
export { Pick, Service, type Balancer, type ServiceOptions } from "./service.js";
export { generateKey, type Settings } from "./settings.js";
export { Stream } from "./stream.js";
export { privateCluster, type PrivateCluster } from "./testing.js";
export type * from "./types.js";
