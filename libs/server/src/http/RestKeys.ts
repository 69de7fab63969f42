/** Reads and writes single keys for a REST call, with its user and its consistency. */
import type { Status } from "@dkv/http2"
import type { Operation } from "@dkv/protocol"
import { Effect } from "effect"
import * as Consistency from "./Consistency.ts"
import { invalid, noKey } from "./Failures.ts"
import { awaiting, type KeyCalls, type Written } from "../backend/KeyCalls.ts"
import type { RestCall } from "./RestCall.ts"
import * as Target from "./Target.ts"

export const consistencyOf = ({ exchange, target }: RestCall): Effect.Effect<Operation.Consistency, Status.Status> =>
  Effect.flatMap(
    Effect.fromResult(Target.parameter(target, "consistency")),
    (given) => Effect.fromResult(Consistency.of(exchange.headers, given?.toString()))
  )

/** The older routes ignore parameters that they do not know. They must not do that with a condition. */
export const refuseIfRevision = ({ target }: RestCall): Effect.Effect<void, Status.Status> =>
  Effect.flatMap(
    Effect.fromResult(Target.parameter(target, "ifRevision")),
    (given) =>
      given === undefined
        ? Effect.void
        : Effect.fail(invalid("this path takes no ifRevision, so nothing was done: use /v1/kv/KEY"))
  )

export const write = (
  keys: KeyCalls["Service"],
  { exchange, peer }: RestCall,
  operation: Operation.Write
): Effect.Effect<Written, Status.Status> =>
  Effect.flatMap(
    peer.identify(exchange.headers),
    ({ caller }) => awaiting<Written>(exchange, (waiter, done) => keys.write(operation, caller(), waiter, done))
  )

/** `revision` is that of the store. */
export const get: (
  keys: KeyCalls["Service"],
  call: RestCall,
  key: Uint8Array
) => Effect.Effect<Operation.KeyValue & { readonly revision: number }, Status.Status> = Effect.fnUntraced(
  function*(keys, call, key) {
    const consistency = yield* consistencyOf(call)
    const { caller } = yield* call.peer.identify(call.exchange.headers)
    const { kvs: [found], revision } = yield* awaiting<Operation.RangeResult>(
      call.exchange,
      (waiter, done) => keys.get(key, consistency, caller(), waiter, done)
    )
    return found === undefined ? yield* Effect.fail(noKey) : { ...found, revision }
  }
)
