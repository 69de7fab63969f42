/** What a handler of `/v1` gets and returns. The types come from the description of its endpoint. */
import type { Status } from "@dkv/http2"
import type { Effect, Scope } from "effect"
import type { HttpApiEndpoint, HttpApiGroup } from "effect/http-api"
import type { Caller } from "../auth/Caller.ts"
import type * as Backend from "../backend/Backend.ts"
import type { Reply, RestCall } from "../http/RestCall.ts"

export interface Request {
  readonly call: RestCall
  readonly caller: Caller
  /** Those of its user. */
  readonly calls: Backend.Calls
  /** The key or the name of the lock in the path. */
  readonly key: Uint8Array
  /** The value is the whole body of the request or of the answer. */
  readonly isRaw: boolean
  /** A stream waits there before it sends more. */
  readonly answers: Backend.Backend["Service"]["budget"]["answers"]
}

/** A reply that is sent as it is. Any other result of a handler is encoded by the schema of its endpoint. */
export class Ready {
  readonly reply: Reply

  constructor(reply: Reply) {
    this.reply = reply
  }
}

export type Handled<A> = Effect.Effect<A, Status.Status, Scope.Scope>

type Decoded<Schema> = Schema extends { readonly Type: infer Type } ? Type : never

type Handler<Endpoint> = (
  request: Request & {
    readonly params: Decoded<HttpApiEndpoint.Params<Endpoint>>
    readonly query: Decoded<HttpApiEndpoint.Query<Endpoint>>
    readonly payload: Decoded<HttpApiEndpoint.Payload<Endpoint>>
  }
) => Handled<Decoded<HttpApiEndpoint.Success<Endpoint>> | Ready>

/** One for each endpoint of a group. */
export type Handlers<Group> = {
  readonly [Endpoint in HttpApiGroup.Endpoints<Group> as HttpApiEndpoint.Identifier<Endpoint>]: Handler<Endpoint>
}
