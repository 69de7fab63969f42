/**
 * Routes the messages of entities, as Effect's `Runners`. A persisted message travels through the store alone: its caller writes
 * it, the watch of the owner delivers it, and the watch of the caller brings the reply. Volatile messages use Effect's RPC between
 * runners.
 */
import { Context, Effect, Exit, Option, Schedule, Schema } from "effect"
import type { Scope } from "effect"
import {
  type ClusterError,
  ClusterSchema,
  Entity,
  Envelope,
  Message,
  MessageStorage,
  Reply,
  Runners,
  Snowflake
} from "effect/cluster"
import type { ShardingConfig } from "effect/cluster"
import { type Rpc, RpcSchema, type RpcSerialization } from "effect/rpc"
import * as Limits from "@dkv/shards/base/Limits"
import type { Subscribe, Subscription } from "@dkv/shards/delivery/ReplyWatch"
import { isOutage, untilAnswered } from "@dkv/shards/base/Retries"
import * as Changes from "@dkv/shards/storage/Changes"
import { orPersistenceError } from "@dkv/shards/storage/Commits"
import * as Warnings from "@dkv/shards/base/Warnings"
import * as Body from "@dkv/workflows/body/Body"
import { Within } from "@dkv/workflows/body/Task"

type Request = Message.OutgoingRequest<Rpc.Any>
type Sent = Effect.Effect<void, ClusterError.PersistenceError>

export const make = Effect.fnUntraced(function*(
  storage: MessageStorage.MessageStorage["Service"],
  subscribe: Subscribe
): Effect.fn.Return<
  Runners.Runners["Service"],
  never,
  Scope.Scope | Runners.RpcClientProtocol | Snowflake.Generator | ShardingConfig.ShardingConfig
> {
  const scope = yield* Effect.scope
  const volatile = yield* Effect.provideService(Runners.makeRpc, MessageStorage.MessageStorage, MessageStorage.noop)
  /** The id of the first request, by that of a duplicate. The signals of the duplicate's caller go to the first. */
  const originals = new Map<Snowflake.Snowflake, Snowflake.Snowflake>()
  const save = (message: Request) => Effect.catchTag(storage.saveRequest(message), "MalformedMessage", Effect.die)

  const signal = (message: Message.OutgoingEnvelope): Sent => {
    const original = originals.get(message.envelope.requestId)
    const envelope = original === undefined ? message.envelope : message.envelope.withRequestId(original)
    const saved = Effect.catchTag(
      storage.saveEnvelope(new Message.OutgoingEnvelope({ ...message, envelope })),
      "MalformedMessage",
      Effect.die
    )
    // Without its signal, a handler may wait for ever, and block its entity.
    if (envelope._tag === "AckChunk") return untilAnswered(saved)
    return Effect.catchIf(saved, isOutage, () => inBackground(untilAnswered(saved), envelope.requestId))
  }

  const inBackground = (
    interrupt: Effect.Effect<unknown, Error>,
    requestId: Snowflake.Snowflake
  ): Effect.Effect<void> =>
    interrupt.pipe(
      Effect.timeout(Limits.interruptMillis),
      Effect.catch((error) => Warnings.warn(error, `could not interrupt the request ${requestId}: ${error.message}`)),
      Effect.forkIn(scope),
      Effect.asVoid
    )

  /**
   * The request of a stream may be stored although its caller has failed, also a little later. Its handler would wait for an
   * acknowledgement until `streamSilenceMillis` is over. One with a primary key is left, because the next caller with that key goes on with it.
   */
  const withdraw = ({ envelope, rpc }: Request): Effect.Effect<void> => {
    const isStream = RpcSchema.isStreamSchema((rpc as Rpc.AnyWithProps).successSchema)
    if (!isStream || Envelope.primaryKey(envelope) !== null) return Effect.void
    const { address, requestId } = envelope
    const interrupt = Message.OutgoingEnvelope.interrupt({ address, id: requestId, requestId })
    const once = untilAnswered(storage.saveEnvelope(interrupt))
    const often = Effect.repeat(once, {
      schedule: Schedule.spaced(Limits.withdrawalMillis),
      times: Limits.withdrawalsMax
    })
    return inBackground(often, requestId)
  }

  /** Passes on the replies after the chunk with this number, up to the final one. */
  const receive = Effect.fnUntraced(
    function*(message: Request, { heartbeats, next }: Subscription, after: number) {
      for (let sequence = after;;) {
        for (const encoded of (yield* next).replies) {
          if (encoded._tag === "Chunk" && encoded.sequence <= sequence) continue
          const reply = yield* decode(message, encoded)
          if (reply._tag === "WithExit") return yield* message.respond(reply)
          // It returns when the reader has space for the chunk, and the acknowledgement is stored.
          yield* Effect.raceFirst(message.respond(reply), heartbeats(message.envelope.address))
          sequence = reply.sequence
        }
      }
    }
  )

  const call = Effect.fnUntraced(
    function*(message: Request) {
      if ((yield* Changes.current) !== undefined) return yield* Effect.die(waitsInTransaction(message))
      const { requestId } = message.envelope
      const own = yield* subscribe(String(requestId))
      const saved = yield* Effect.tapError(save(message), () => withdraw(message))
      if (saved._tag === "Success") return yield* receive(message, own, -1)
      const last = Option.getOrUndefined(saved.lastReceivedReply)
      if (last?._tag === "WithExit") return yield* message.respond(last.withRequestId(requestId))
      originals.set(requestId, saved.originalId)
      // The interrupt of a caller comes after this fiber has ended.
      const forget = Effect.sync(() => originals.delete(requestId))
      yield* Effect.addFinalizer((exit) =>
        Exit.isSuccess(exit) ? forget : Effect.forkIn(Effect.delay(forget, Limits.rewriteMillis), scope)
      )
      const first = yield* subscribe(String(saved.originalId))
      yield* first.read
      const original = new Message.OutgoingRequest({
        ...message,
        envelope: { ...message.envelope, requestId: saved.originalId }
      })
      const open = last === undefined
        ? []
        : yield* Effect.catchTag(storage.repliesFor([original]), "MalformedMessage", Effect.die)
      const isLastAcknowledged = last !== undefined && !open.some(({ id }) => id === last.id)
      yield* receive(message, first, isLastAcknowledged ? last.sequence : -1)
    },
    Effect.scoped,
    orPersistenceError
  )

  const send = (message: Message.Outgoing<Rpc.Any>, discard: boolean): Sent =>
    message._tag === "OutgoingEnvelope" ? signal(message) : discard ? Effect.asVoid(save(message)) : call(message)

  /** A runner that stops interrupts its own callers through their reply handlers, so that its entities can end. */
  const untilAbandoned = (message: Request): Effect.Effect<never> =>
    storage.registerReplyHandler(new Message.OutgoingRequest({ ...message, respond: () => Effect.void })).pipe(
      Effect.catch(() => Effect.void),
      Effect.andThen(Effect.never)
    )

  return Runners.Runners.of({
    ...volatile,
    // The handler gets the context of a local sender. It must have neither its fence nor its transaction.
    sendLocal: (options) => Effect.updateContext(volatile.sendLocal(options), withoutSender),
    notify: (options) => {
      const message = options.message as Message.Outgoing<Rpc.Any>
      const { annotations } = message._tag === "OutgoingRequest" ? message : message.rpc
      return Context.get(annotations, ClusterSchema.Persisted)
        ? send(message, options.discard)
        : volatile.notify(options)
    },
    notifyLocal: ({ discard, ...options }) => {
      const message = options.message as Message.Outgoing<Rpc.Any>
      return discard || message._tag === "OutgoingEnvelope"
        ? send(message, discard)
        : Effect.raceFirst(call(message), untilAbandoned(message))
    }
  })
})

const withoutSender = (context: Context.Context<never>): Context.Context<never> =>
  Context.omit(Entity.CurrentAddress, Changes.Current, Body.Current, Within)(context as Context.Context<unknown>)

const codecFor = Schema.toCodecJson as RpcSerialization.CodecFor

/** A reply that does not decode ends its call with a defect. */
const decode = (
  { context, envelope: { requestId }, rpc }: Request,
  encoded: Reply.Encoded
): Effect.Effect<Reply.Reply<Rpc.Any>> =>
  Schema.decodeEffect(Reply.Reply(rpc, codecFor))({ ...encoded, requestId: String(requestId) }).pipe(
    Effect.provideContext(context),
    Effect.catch((error) =>
      Effect.succeed(
        new Reply.WithExit<Rpc.Any>({ id: Snowflake.Snowflake(encoded.id), requestId, exit: Exit.die(error) })
      )
    )
  )

const waitsInTransaction = ({ envelope: { address, tag } }: Request): Error =>
  new Error(
    `a handler with a transaction waits for the reply to ${tag} of ${address.entityType}, but that message is saved only ` +
      "after the handler has ended: send it with { discard: true }"
  )
