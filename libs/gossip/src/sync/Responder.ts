/** The side of a session that answers. It keeps no state between requests. */
import { Effect } from "effect"
import { decode, Writer } from "../Bytes.ts"
import { type GossipError, invalid } from "../GossipError.ts"
import { countOf } from "../tree/Offer.ts"
import type { Replica } from "../tree/Replica.ts"
import * as Messages from "./Messages.ts"
import * as Side from "./Side.ts"

type Answer = Effect.Effect<Uint8Array, GossipError>

export const answer = (replica: Replica["Service"], sender: string, request: Uint8Array): Answer => {
  const { content } = replica
  switch (request[0]) {
    case Messages.hello.type:
      return greet(replica, request, false)
    case Messages.describe.type:
      return reply(
        Messages.describe,
        request,
        ({ part, ranges }) => Effect.succeed(ranges.map((range) => Side.describe(content, part, range)))
      )
    case Messages.fetch.type:
      return reply(Messages.fetch, request, ({ names, part }) => Side.read(replica, part, names))
    case Messages.offer.type:
      return reply(
        Messages.offer,
        request,
        (items) =>
          Effect.map(replica.offer({ ...items, sender, origin: "session" }), (outcome) => ({
            addedCount: countOf(outcome.added),
            refusedCount: Side.lasting(outcome).length,
            revocations: Side.revocationsFor(content, outcome)
          }))
      )
    default:
      return Effect.fail(invalid(`the request has the unknown type ${request[0]}`))
  }
}

export const greet = (replica: Replica["Service"], request: Uint8Array, isBusy: boolean): Answer =>
  reply(Messages.hello, request, () => Effect.succeed({ isBusy, digests: replica.digests() }))

export const greetAsIncomplete = (request: Uint8Array): Answer =>
  reply(Messages.hello, request, () => Effect.succeed({ isBusy: true, digests: Messages.incomplete }))

const reply = <A, B>(
  request: Messages.Request<A, B>,
  bytes: Uint8Array,
  run: (value: A) => Effect.Effect<NoInfer<B>, GossipError>
): Answer =>
  Effect.fromResult(decode(bytes.subarray(1), request.read)).pipe(
    Effect.mapError(invalid),
    Effect.flatMap(run),
    Effect.map((value) => {
      const writer = new Writer()
      request.answer.write(writer, value)
      return writer.finish()
    })
  )
