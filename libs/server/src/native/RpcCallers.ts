/** Who made each admin call. */
import { Context } from "effect"
import * as Caller from "../auth/Caller.ts"

/** By the numbers of the connections. */
export class RpcCallers extends Context.Service<RpcCallers, Map<number, Caller.Caller>>()("@dkv/server/RpcCallers") {}

/** A call may still wait when its connection has ended. Then it has no login. */
export const callerOf = (callers: RpcCallers["Service"], connection: number): Caller.Caller =>
  callers.get(connection) ?? Caller.anonymous
