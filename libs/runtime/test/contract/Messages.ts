/** Short names for the calls of `MessageStorage`. A request is known by the text in its payload. */
import { Context, DateTime, Effect, Exit, Option, PrimaryKey, Schema } from "effect"
import { DeliverAt, EntityAddress, EntityId, EntityType, Envelope, Message, Reply, Snowflake } from "effect/cluster"
import { Headers } from "effect/http"
import { Rpc } from "effect/rpc"
import { type Backend, moment, type Process, shard } from "./Cluster.ts"

const Payload = Schema.Struct({ text: Schema.String })
const rpcs = {
  Ask: Rpc.make("Ask", { payload: Payload, success: Schema.String }),
  Feed: Rpc.make("Feed", { payload: Payload, success: Schema.String, stream: true })
}

export const address = (entityId: string, shardId = 1, entityType = "Type"): EntityAddress.EntityAddress =>
  EntityAddress.make({
    shardId: shard(shardId),
    entityType: EntityType.make(entityType),
    entityId: EntityId.make(entityId)
  })

export interface RequestOptions {
  readonly to?: EntityAddress.EntityAddress
  readonly tag?: keyof typeof rpcs
  readonly key?: string
  readonly at?: number
}

export type Request = Message.OutgoingRequest<any>

export const idOf = ({ envelope }: Request): Snowflake.Snowflake => envelope.requestId

/** An owner of the shards 1 and 2, and a second process that sends. */
export const make = Effect.fnUntraced(function*(backend: Backend) {
  const start = yield* backend
  const [owner, sender] = [yield* start(1), yield* start(2)]
  const ids = yield* Snowflake.makeGenerator
  const texts = new Map<Snowflake.Snowflake, string>()
  const shards = [shard(1), shard(2)]
  yield* owner.runners.acquire(owner.runner.address, shards)

  const request = (text: string, { at, key, tag = "Ask", to = address("e") }: RequestOptions = {}): Request => {
    const payload = Object.assign(
      Object.create({
        ...key !== undefined && { [PrimaryKey.symbol]: () => key },
        ...at !== undefined && { [DeliverAt.symbol]: () => DateTime.makeUnsafe(at) }
      }) as object,
      { text }
    )
    const requestId = ids.nextUnsafe()
    const trace = { traceId: "trace", spanId: "span", sampled: true }
    texts.set(requestId, text)
    return new Message.OutgoingRequest<any>({
      envelope: Envelope.makeRequest<any>({
        requestId,
        address: to,
        tag,
        payload,
        headers: Headers.fromInput({ user: "ann" }),
        ...trace
      }),
      rpc: rpcs[tag],
      context: Context.empty() as Context.Context<any>,
      annotations: Context.empty(),
      lastReceivedReply: Option.none(),
      respond: () => Effect.void
    })
  }

  const send = (text: string, options?: RequestOptions) => {
    const message = request(text, options)
    return Effect.as(sender.messages.saveRequest(message), message)
  }

  const describe = ({ envelope }: Message.Incoming<any>): string =>
    (envelope._tag === "Request" ? "" : `${envelope._tag} `) + texts.get(envelope.requestId)

  const claim = (options?: Parameters<Process["messages"]["unprocessedMessages"]>[1], shardIds = shards) =>
    moment.pipe(
      Effect.andThen(owner.messages.unprocessedMessages(shardIds, options)),
      Effect.map((messages) => messages.map(describe))
    )

  const save = ({ rpc }: Request, reply: Reply.Reply<any>) =>
    Effect.as(
      owner.messages.saveReply(
        new Reply.ReplyWithContext<any>({ reply, rpc, context: Context.empty() as Context.Context<any> })
      ),
      reply.id
    )
  const answer = (to: Request, value: string | undefined) =>
    save(to, new Reply.WithExit<any>({ id: ids.nextUnsafe(), requestId: idOf(to), exit: Exit.succeed(value) as never }))
  const chunk = (to: Request, sequence: number) =>
    save(
      to,
      new Reply.Chunk<any>({
        id: ids.nextUnsafe(),
        requestId: idOf(to),
        sequence,
        values: [`chunk ${sequence}`] as never
      })
    )

  const nameOf = ({ envelope: { address, requestId } }: Request) => ({ id: ids.nextUnsafe(), address, requestId })
  const acknowledge = (of: Request, replyId: Snowflake.Snowflake) =>
    sender.messages.saveEnvelope(
      new Message.OutgoingEnvelope({ rpc: of.rpc, envelope: new Envelope.AckChunk({ ...nameOf(of), replyId }) })
    )
  const interrupt = (of: Request) => sender.messages.saveEnvelope(Message.OutgoingEnvelope.interrupt(nameOf(of)))

  const replies = (...of: ReadonlyArray<Request>) =>
    Effect.map(sender.messages.repliesFor(of), (all) => all.map(textOf))

  return { owner, sender, shards, request, send, describe, claim, answer, chunk, acknowledge, interrupt, replies }
})

export type Messages = Effect.Success<ReturnType<typeof make>>

export const textOf = (reply: Reply.Reply<any>): string =>
  reply._tag === "Chunk"
    ? reply.values.join()
    : Exit.isSuccess(reply.exit)
    ? String(reply.exit.value ?? "end")
    : "failure"
