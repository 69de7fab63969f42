/** Answers queries, and collects the responses to own ones. A response goes straight to the member that has asked. */
import { Effect, FiberSet, Queue, Result, Semaphore, Stream } from "effect"
import type { Cause, Scope } from "effect"
import { type GossipError, invalid } from "../GossipError.ts"
import { register } from "../wire/Maps.ts"
import { Wire } from "../wire/Wire.ts"
import * as Calls from "./Calls.ts"
import * as Limits from "./Limits.ts"
import type { Members, Response } from "./Members.ts"
import * as Message from "./Message.ts"
import type { Complete } from "./Notices.ts"

export interface Queries {
  /** Runs `publish`, and returns the responses of the next `millis`. */
  readonly collect: (
    id: number,
    millis: number,
    publish: Effect.Effect<void, GossipError>
  ) => Stream.Stream<Response, GossipError>
  readonly onQuery: Members["Service"]["onQuery"]
  readonly answer: (query: Complete) => void
  readonly onResponse: (id: number, response: Response) => void
  readonly onReceipt: (id: number) => void
}

interface Open {
  readonly queue: Queue.Queue<Response, Cause.Done>
  readonly names: Set<string>
  bytes: number
}

export const make: Effect.Effect<Queries, never, Wire | Scope.Scope> = Effect.gen(function*() {
  const wire = yield* Wire
  const calls = yield* Semaphore.make(Limits.callsMax)
  const open = new Map<number, Open>()
  const handlers = new Map<string, (query: Complete) => void>()
  /** The queries that are being answered, and whether the response has arrived. */
  const answering = new Map<number, boolean>()

  const onResponse = (id: number, response: Response): void => {
    const query = open.get(id)
    if (query === undefined || query.names.has(response.from) || query.names.size > Limits.membersMax) return
    if (query.bytes + response.payload.length > Limits.responsesBytesMax) return
    query.bytes += response.payload.length
    query.names.add(response.from)
    Queue.offerUnsafe(query.queue, response)
  }

  const respond = Effect.fnUntraced(function*({ id, name, origin }: Complete, payload: Uint8Array | undefined) {
    if (payload === undefined) return
    if (payload.length > Limits.payloadBytesMax) {
      return yield* Effect.logWarning(
        `The response to "${name}" was not sent: it has more than ${Limits.payloadBytesMax} bytes`
      )
    }
    if (origin.name === wire.self.name) return onResponse(id, { from: origin.name, payload })
    const messages = [{ kind: "response", id, payload }] as const
    for (let attempt = 1; attempt <= Limits.responseAttempts && answering.get(id) === false; attempt++) {
      if (payload.length <= Limits.inlineBytesMax) wire.send(origin.address, "members", Message.encode(messages))
      else {
        const result = yield* Effect.result(calls.withPermit(Calls.call(wire, origin.address, messages)))
        if (Result.isSuccess(result)) return
        yield* Effect.logDebug(result.failure.message)
      }
      yield* Effect.sleep(attempt * Limits.roundMillis)
    }
  })

  return {
    onResponse,
    onReceipt: (id) => {
      if (answering.has(id)) answering.set(id, true)
    },
    answer: (query) => handlers.get(query.name)?.(query),
    collect: (id, millis, publish) =>
      Stream.unwrap(Effect.gen(function*() {
        if (!(millis > 0 && millis <= Limits.noticeMillisMax)) {
          return yield* invalid(`The timeout of a query must be from 1 to ${Limits.noticeMillisMax} ms`)
        }
        const queue = yield* Queue.unbounded<Response, Cause.Done>()
        yield* Effect.addFinalizer(() => Effect.sync(() => open.delete(id)))
        open.set(id, { queue, names: new Set(), bytes: 0 })
        yield* publish
        yield* Effect.forkScoped(Effect.delay(Queue.end(queue), millis))
        return Stream.fromQueue(queue)
      })),
    onQuery: Effect.fnUntraced(function*(name, handle) {
      const run = yield* FiberSet.makeRuntime()
      yield* register(handlers, name, (query) => {
        if (answering.size === Limits.answersMax) return
        answering.set(query.id, false)
        run(
          Effect.suspend(() => handle({ name, from: query.origin.name, payload: query.payload })).pipe(
            Effect.flatMap((payload) => respond(query, payload)),
            Effect.timeoutOption(query.millis),
            Effect.catchDefect((defect) => Effect.logError(`The handler of the query "${name}" failed`, defect)),
            Effect.ensuring(Effect.sync(() => answering.delete(query.id)))
          )
        )
      })
    })
  }
})
