/** Reads single keys for a REST call, with its consistency. */
import type { Status } from "@dkv/http2"
import type { Operation } from "@dkv/protocol"
import { Effect } from "effect"
import type * as Backend from "../backend/Backend.ts"
import { single } from "../backend/keys/Keys.ts"
import * as Consistency from "./Consistency.ts"
import { invalid, noKey, statusOf } from "./Failures.ts"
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

/** `revision` is that of the store. */
export const get = (
  { keys }: Backend.Calls,
  call: RestCall,
  key: Uint8Array
): Effect.Effect<Operation.KeyValue & { readonly revision: number }, Status.Status> =>
  Effect.flatMap(consistencyOf(call), (consistency) =>
    Effect.matchEffect(keys.run(single(key), consistency), {
      onSuccess: ({ kvs: [found], revision }) =>
        found === undefined ? Effect.fail(noKey) : Effect.succeed({ ...found, revision }),
      onFailure: (error) => Effect.fail(statusOf(error))
    }))
