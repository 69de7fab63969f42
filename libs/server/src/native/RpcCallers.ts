/** Who made each admin call. */
import type { Access } from "@dkv/kv"
import { Context } from "effect"
import type { Identity } from "../auth/Identity.ts"

type Known = Pick<Identity, "caller" | "proof" | "remote"> & Partial<Pick<Identity, "isOutdated">>

/** By the numbers of the connections. `undefined` is the program that the member runs in, which needs no rights. */
export class RpcCallers extends Context.Service<RpcCallers, Map<number, Known | undefined>>()(
  "@dkv/server/RpcCallers"
) {}

/** A call may still wait when its connection has ended. Then it is from nobody. */
export const callerOf = (callers: RpcCallers["Service"], connection: number): Access.Caller =>
  callers.has(connection) ? callers.get(connection)?.caller() : ""
