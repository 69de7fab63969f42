/** The request that a handler of `/v1` serves, and the calls of its user. */
import type { Status } from "@dkv/http2"
import { Context, Effect } from "effect"
import type * as Backend from "../backend/Backend.ts"
import type { BackendError } from "../BackendError.ts"
import { invalid } from "../http/Failures.ts"
import * as HttpCalls from "../http/HttpCalls.ts"
import type { RestCall } from "../http/RestCall.ts"
import * as Target from "../http/Target.ts"

export class RestRequest extends Context.Service<RestRequest, {
  readonly call: RestCall
  readonly calls: Backend.Calls
  /** The key or the name of the lock in the path. */
  readonly key: Uint8Array
  /** The value is the whole body of the request or of the answer. */
  readonly isRaw: boolean
  /** Run it before a large result becomes JSON. */
  readonly pace: Effect.Effect<void>
}>()("@dkv/server/RestRequest") {}

export type Handled<A> = Effect.Effect<A, Status.Status, RestRequest>

type Use<A> = (calls: Backend.Calls) => Effect.Effect<A, BackendError>

/** Calls `Backend` about keys. */
export const ask = <A>(use: Use<A>): Handled<A> => RestRequest.use(({ calls }) => HttpCalls.orStatus(use(calls)))

/** Calls it about anything else. */
export const admin = <A>(use: Use<A>): Handled<A> => RestRequest.use(({ calls }) => HttpCalls.orAdminStatus(use(calls)))

/** The bytes in the parameter `name` or `nameBase64` of the query. */
export const parameter = Effect.fnUntraced(
  function*(name: string): Effect.fn.Return<Uint8Array | undefined, Status.Status, RestRequest> {
    const { target } = (yield* RestRequest).call
    const plain = yield* Effect.fromResult(Target.parameter(target, name))
    const encoded = yield* Effect.fromResult(Target.parameter(target, `${name}Base64`))
    if (encoded === undefined) return plain
    if (plain !== undefined) return yield* Effect.fail(invalid(`give ${name} or ${name}Base64, not both`))
    // A `+` that was not percent-encoded has become a blank.
    return Target.fromBase64(encoded.toString("latin1").replaceAll(" ", "+")) ??
      (yield* Effect.fail(invalid(`the parameter ${name}Base64 must be base64. Example: ?${name}Base64=aGk=`)))
  }
)
