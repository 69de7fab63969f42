/** The one service behind all protocols of the client port. */
export { anonymous, type Caller, on as callerOn, program } from "./auth/Caller.ts"
export { Backend, type CallOptions, type Calls, layer } from "./backend/Backend.ts"
export type { Waiter } from "./backend/groups/KeyCall.ts"
export { BackendError, type Reason } from "./BackendError.ts"
