/**
 * An actor is an entity with two kinds of message, whatever its calls are. `call` is volatile and goes straight to the owner. `send`
 * is persisted, and is handled in a transaction. Both carry the name of a call and its payload as JSON.
 */
import { DateTime, Effect, Schema } from "effect"
import { ClusterSchema, DeliverAt, Entity } from "effect/cluster"
import { Rpc } from "effect/rpc"
import { Repeatable } from "../network/Routing.ts"

const fields = {
  name: Schema.String,
  input: Schema.Unknown,
  /** The idempotency key of the user. */
  key: Schema.optionalKey(Schema.String)
}

export type Message = Schema.Struct<typeof fields>["Type"]

/** An error of the user is a result too, because an idempotency key stores it. */
const Outcome = Schema.Struct({ isError: Schema.optionalKey(Schema.Boolean), output: Schema.Unknown })

export type Outcome = typeof Outcome.Type

/** The call has not committed, or that is unknown. The caller repeats it with the same id. */
export class Repeat extends Schema.TaggedError<Repeat>()("Repeat", { message: Schema.String }) {}

class Sent extends Schema.Class<Sent>("@dkv/actors/Sent")({
  ...fields,
  at: Schema.optionalKey(Schema.Finite),
  /** A call that follows a send. Its caller gets its error. */
  isAwaited: Schema.optionalKey(Schema.Boolean)
}) {
  [DeliverAt.symbol](): DateTime.Utc {
    return DateTime.makeUnsafe(this.at ?? 0)
  }
}

const Call = Rpc.make("call", { payload: { ...fields, id: Schema.String }, success: Outcome, error: Repeat })
  .annotate(ClusterSchema.Uninterruptible, "client")
  .annotate(Repeatable, true)

const Send = Rpc.make("send", { payload: Sent, success: Outcome })
  .annotate(ClusterSchema.Uninterruptible, "client")
  .annotate(ClusterSchema.Persisted, true)
  .annotate(ClusterSchema.WithTransaction, true)

export type ActorEntity = Entity.Entity<string, typeof Call | typeof Send>

export const entityOf = (name: string, shardGroup = "default"): ActorEntity =>
  Entity.make(name, [Call, Send]).annotate(ClusterSchema.ShardGroup, () => shardGroup)

/** A value that does not fit its schema is a defect. */
export interface Codec<A = unknown> {
  readonly encode: (value: A) => Effect.Effect<unknown>
  readonly decode: (json: unknown) => Effect.Effect<A>
}

/** The types of `Actor` ask for the services of the schemas. */
export const codecOf = <A>(schema: Schema.Top): Codec<A> => {
  const json = Schema.toCodecJson(schema) as unknown as Schema.Codec<A, unknown>
  const [encode, decode] = [Schema.encodeEffect(json), Schema.decodeUnknownEffect(json)]
  return { encode: (value) => Effect.orDie(encode(value)), decode: (given) => Effect.orDie(decode(given)) }
}

export interface CallCodecs {
  readonly rpc: Rpc.AnyWithProps
  readonly payload: Codec
  readonly success: Codec
  readonly error: Codec
}

export const codecsOf = (rpc: Rpc.AnyWithProps): CallCodecs => ({
  rpc,
  payload: codecOf(rpc.payloadSchema),
  success: codecOf(rpc.successSchema),
  error: codecOf(rpc.errorSchema)
})
