/**
 * A watch as server-sent events (HTML Standard §9.2). The id of an event is the revision up to which everything was
 * sent. So a client that connects again with `Last-Event-ID`, to any member, misses nothing.
 */
import { Status } from "@dkv/http2"
import { Bytes } from "@dkv/protocol"
import type { KeyBounds, Operation, Watch } from "@dkv/protocol"
import { Array as Arr, Cause, Effect, Stream } from "effect"
import type { Pull, Scope } from "effect"
import * as Demand from "../backend/memory/Demand.ts"
import { Encodings, slices } from "../backend/memory/EventBytes.ts"
import type { Keys } from "../backend/keys/Keys.ts"
import type { Watches } from "../backend/keys/Watches.ts"
import { invalid, statusOf } from "../http/Failures.ts"
import { orStatus } from "../http/HttpCalls.ts"
import * as Limits from "../Limits.ts"
import { Ready, type Request } from "./Handler.ts"
import * as Json from "./Json.ts"
import type { WatchEvent } from "./KeyApi.ts"

type Event = typeof WatchEvent.Type

export interface Options {
  readonly afterRevision?: number
  readonly withPrevious?: boolean
  readonly only?: "puts" | "deletes"
}

/** Fails if the watch cannot begin. A later failure is its last event. */
export const open = Effect.fnUntraced(function*(
  { answers, call, calls }: Request,
  bounds: KeyBounds.Bounds,
  { afterRevision, only, withPrevious = false }: Options
): Effect.fn.Return<Ready, Status.Status, Scope.Scope> {
  const { keys, watches } = calls
  const lastId = call.exchange.headers.get("last-event-id") ?? ""
  if (!/^\d{0,15}$/.test(lastId)) return yield* Effect.fail(invalid("Last-Event-ID is no revision"))
  const from = (lastId === "" ? afterRevision ?? -1 : Number(lastId)) + 1
  if (from > 1) yield* checkReached(keys, bounds.key, from - 1)
  call.markLasting()
  const begun = watches.one({
    ...bounds,
    from,
    previous: withPrevious,
    puts: only !== "deletes",
    deletes: only !== "puts"
  })
  const next = orStatus(yield* orStatus(begun))
  const first = yield* next
  const refusal = first.map((delivery) => failureOf(delivery, watches)).find((status) => status !== undefined)
  if (refusal !== undefined) return yield* Effect.fail(refusal)

  let idleRounds = 0
  const progress = (reached: number): Event => {
    const revision = Math.max(reached, from - 1)
    return { id: String(revision), event: "progress", data: { revision } }
  }
  const eventsOf = (delivery: Watch.Delivery): ReadonlyArray<Event> => {
    if (delivery._tag === "Begun") return [progress(delivery.revision)]
    if (delivery._tag === "Progress") {
      return ++idleRounds % Limits.restProgressRounds === 0 && delivery.except.length === 0
        ? [progress(delivery.revision)]
        : []
    }
    const failure = failureOf(delivery, watches)
    return failure === undefined ? [] : [ended(failure)]
  }
  let isOver = false
  function* partsOf(deliveries: ReadonlyArray<Watch.Delivery>): Generator<Uint8Array> {
    for (const delivery of deliveries) {
      if (isOver) return
      yield* delivery._tag === "Changes" ? changesOf(delivery) : eventsOf(delivery).map(partOf)
    }
  }
  const partOf = ({ data, event, id }: Event): Uint8Array => {
    isOver = event === "ended"
    return Buffer.from(`${headOf(event, id)}${JSON.stringify(data)}\n\n`)
  }
  let waiting = slices(partsOf(first))
  const refill = Effect.match(next, {
    onFailure: (status) => waiting = slices([partOf(ended(status))]),
    onSuccess: (deliveries) => waiting = slices(partsOf(deliveries))
  })
  const pull: Pull.Pull<readonly [Uint8Array]> = Effect.suspend(() => {
    const slice = waiting.next().value
    if (slice === undefined) return isOver ? Cause.done() : Effect.andThen(refill, pull)
    const room = answers.room(Demand.events(slice.length), call.exchange.account)
    return Effect.as(room, [slice] as const)
  })
  return new Ready({ status: 200, type: "text/event-stream", body: Stream.fromPull(Effect.succeed(pull)) })
})

/** A revision that the cluster has not reached is from another one, and the watch would miss changes until then. */
const checkReached = Effect.fnUntraced(function*(keys: Keys, key: Uint8Array, revision: number) {
  const range = Json.rangeOf({ key, end: Bytes.empty }, { keysOnly: true })
  const read = (consistency?: Operation.Consistency) => orStatus(keys.run(range, consistency))
  if ((yield* read("stale")).revision >= revision || (yield* read()).revision >= revision) return
  return yield* Effect.fail(
    Status.make("OutOfRange", `this cluster has not reached revision ${revision}: read the keys again`)
  )
})

/** The encoder of the schema would take several streams for each watch, and most of the time for each change. */
const headOf = (event: Event["event"], id: string | undefined): string =>
  `event: ${event}\n${id === undefined ? "" : `id: ${id}\n`}data: `

const ended = ({ code, message }: Status.Status): Event => ({
  event: "ended",
  data: { code: Status.nameOf(code), message }
})

const encodings = new Encodings(({ kv, previous }) =>
  Buffer.from(JSON.stringify({
    type: kv.version === 0 ? "delete" : "put",
    ...Json.fromKeyValue(kv),
    ...previous && { previous: Json.fromKeyValue(previous) }
  }))
)

const comma = Buffer.from(",")

function* changesOf(
  { changes, more: hasMore, revision }: Watch.Delivery & { readonly _tag: "Changes" }
): Generator<Uint8Array> {
  const parts = changes.length === 0 ? [changes] : Arr.chunksOf(changes, Limits.restEventChangesMax)
  for (const part of parts) {
    const more = hasMore || part !== parts.at(-1)
    yield Buffer.from(`${headOf("changes", more ? undefined : String(revision))}{"revision":${revision},"changes":[`)
    for (const [at, change] of part.entries()) {
      if (at > 0) yield comma
      yield encodings.of(change, true)
    }
    yield Buffer.from(`],"more":${more}}\n\n`)
  }
}

const failureOf = (delivery: Watch.Delivery, watches: Watches): Status.Status | undefined => {
  if (delivery._tag === "Compacted") {
    return Status.make(
      "OutOfRange",
      `the changes before revision ${delivery.revision} are compacted: read the keys again, and watch from the revision of that read`
    )
  }
  const refusal = watches.refusalOf(delivery)
  return refusal && statusOf(refusal)
}
