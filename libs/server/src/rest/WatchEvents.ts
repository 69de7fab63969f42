/**
 * A watch as server-sent events (HTML Standard §9.2). The id of an event is the revision up to which everything was
 * sent. So a client that connects again with `Last-Event-ID`, to any member, misses nothing.
 */
import { Status } from "@dkv/http2"
import { Bytes, Limits as WireLimits } from "@dkv/protocol"
import type { KeyBounds, Operation, Watch } from "@dkv/protocol"
import { Array as Arr, Cause, Effect, Stream } from "effect"
import type { Pull, Scope } from "effect"
import type { Keys } from "../backend/Keys.ts"
import * as Sizes from "../backend/Sizes.ts"
import type { Watches } from "../backend/Watches.ts"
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
  { call, calls, pace }: Request,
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
  let first: ReadonlyArray<Watch.Delivery> | undefined = yield* next
  const refusal = first.map((delivery) => failureOf(delivery, watches)).find((status) => status !== undefined)
  if (refusal !== undefined) return yield* Effect.fail(refusal)

  let idleRounds = 0
  const progress = (reached: number): Event => {
    const revision = Math.max(reached, from - 1)
    return { id: String(revision), event: "progress", data: { revision } }
  }
  const eventsOf = (delivery: Watch.Delivery): ReadonlyArray<Event> => {
    if (delivery._tag === "Begun") return [progress(delivery.revision)]
    if (delivery._tag === "Changes") return changesOf(delivery)
    if (delivery._tag === "Progress") {
      return ++idleRounds % Limits.restProgressRounds === 0 && delivery.except.length === 0
        ? [progress(delivery.revision)]
        : []
    }
    const failure = failureOf(delivery, watches)
    return failure === undefined ? [] : [ended(failure)]
  }
  let isOver = false
  const send = (events: ReadonlyArray<Event>): Pull.Pull<readonly [Uint8Array]> => {
    first = undefined
    if (events.length === 0) return later
    const last = events.findIndex(({ event }) => event === "ended")
    isOver = last >= 0
    return Effect.succeed([Buffer.from((isOver ? events.slice(0, last + 1) : events).map(textOf).join(""))])
  }
  const deliver = (deliveries: ReadonlyArray<Watch.Delivery>): Pull.Pull<readonly [Uint8Array]> => {
    const bytes = Sizes.ofKeys(deliveries.flatMap(keysOf))
    const ifRoom = () =>
      bytes === 0 || call.exchange.account.hasRoom(Math.min(jsonGrowthMax * bytes, WireLimits.replyBytesMax))
        ? send(deliveries.flatMap(eventsOf))
        : Effect.flatMap(Effect.sleep(Limits.httpCheckMillis), () => deliver(deliveries))
    return bytes > Limits.restLargeBytes ? Effect.flatMap(pace, ifRoom) : ifRoom()
  }
  const later = Effect.matchEffect(next, {
    onFailure: (status) => send([ended(status)]),
    onSuccess: deliver
  })
  const pull = Effect.suspend(() => isOver ? Cause.done() : first === undefined ? later : deliver(first))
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

/** A control character takes six bytes in JSON. */
const jsonGrowthMax = 6

const keysOf = (delivery: Watch.Delivery): ReadonlyArray<Operation.KeyValue> =>
  delivery._tag === "Changes" ? delivery.changes.flatMap(({ kv, previous }) => previous ? [kv, previous] : [kv]) : []

/** The encoder of the schema would take several streams for each watch, and most of the time for each change. */
const textOf = ({ data, event, id }: Event): string =>
  `event: ${event}\n${id === undefined ? "" : `id: ${id}\n`}data: ${JSON.stringify(data)}\n\n`

const ended = ({ code, message }: Status.Status): Event => ({
  event: "ended",
  data: { code: Status.nameOf(code), message }
})

const changesOf = (
  { changes, more: hasMore, revision }: Watch.Delivery & { readonly _tag: "Changes" }
): ReadonlyArray<Event> =>
  (changes.length === 0 ? [changes] : Arr.chunksOf(changes, Limits.restEventChangesMax)).map((part, at, parts) => {
    const more = hasMore || at < parts.length - 1
    const changes = part.map(({ kv, previous }) => ({
      type: kv.version === 0 ? "delete" as const : "put" as const,
      ...Json.fromKeyValue(kv),
      ...previous && { previous: Json.fromKeyValue(previous) }
    }))
    return { ...!more && { id: String(revision) }, event: "changes", data: { revision, changes, more } }
  })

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
