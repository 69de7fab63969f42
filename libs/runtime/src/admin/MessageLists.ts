/** Lists the messages that wait in an inbox, wait for their time, or have failed. */
import type { Client, ClientError } from "@dkv/client"
import { Effect, Option } from "effect"
import * as Calls from "@dkv/shards/storage/encoding/Message"
import type { Entity, NoticeKind } from "@dkv/shards/storage/Layout"
import * as Records from "@dkv/shards/storage/Records"
import type { Store } from "@dkv/shards/storage/Store"
import { isPart, type Row } from "@dkv/workflows/journal/Format"
import { decodeOption, type Failure } from "./Application.ts"
import * as AdminKeys from "./AdminKeys.ts"
import * as Pages from "./Pages.ts"
import * as Shards from "./Shards.ts"
import { defectOf, type Failed, type Message, messageOf, type Stuck } from "./Views.ts"

export type { Filter } from "./AdminKeys.ts"

/** The messages that are due and not finished, by actor and then by id. */
export const inbox = Effect.fnUntraced(function*(
  store: Store,
  filter: AdminKeys.Filter,
  paging: Pages.Paging
): Effect.fn.Return<Pages.Page<Message>, Failure> {
  return yield* Pages.list(yield* inboxes(store, AdminKeys.startOf(filter)), paging, (key) => viewAt(store, key))
})

/** The keys that begin with `start` in the inboxes of all shards. */
export const inboxes = (store: Store, start: string): Effect.Effect<Pages.Source, Failure> =>
  Effect.map(
    Shards.inUse(store),
    (shards) => Pages.merged(store, shards.map((shard) => store.layout.inbox(shard) + start))
  )

/** The first message in the inbox of an entity. It has the shard, which an operator cannot compute. */
export const firstWaiting = Effect.fnUntraced(
  function*(store: Store, entity: Entity): Effect.fn.Return<Records.Request | undefined, Failure> {
    const source = yield* inboxes(store, AdminKeys.startOf(entity))
    return (yield* Pages.list(source, { limit: 1 }, (key) => requestAt(store, key))).items[0]
  }
)

/** The earliest first, without those of dkv itself. The keys of timers have only times. So with a type they come by actor, and only each page is sorted by time. */
export const timers = Effect.fnUntraced(function*(
  store: Store,
  filter: AdminKeys.Filter,
  paging: Pages.Paging
): Effect.fn.Return<Pages.Page<Message>, Failure> {
  const { layout } = store
  const timerAt = (key: string): Effect.Effect<Message | undefined, ClientError> =>
    Effect.map(viewAt(store, key), (view) => view?.type.startsWith("dkv/") === true ? undefined : view)
  if (filter.entityType === undefined) {
    const prefixes = (yield* Shards.inUse(store)).map((shard) => layout.timers(shard))
    return yield* Pages.list(Pages.merged(store, prefixes), paging, timerAt)
  }
  const timerOf = Effect.fnUntraced(function*(key: string) {
    const record: Row | undefined = yield* requestAt(store, key)
    if (record?.head?.alarm !== undefined) return yield* viewAt(store, layout.prefix + record.head.alarm)
    if (record?.deliverAt === undefined) return undefined
    return yield* timerAt(layout.timer(Records.nameOf(record), record.deliverAt))
  })
  const requests = Pages.range(store, AdminKeys.requests(layout) + AdminKeys.startOf(filter))
  const page = yield* Pages.list(requests, paging, timerOf)
  const byActor = [...Map.groupBy(page.items, ({ id }) => id).values()]
  return { ...page, items: byActor.flatMap((own) => own.sort((one, other) => one.dueMillis! - other.dueMillis!)) }
})

/** The messages that have ended with an error, the newest first. */
export const failed = (
  store: Store,
  filter: AdminKeys.Filter,
  paging: Pages.Paging
): Effect.Effect<Pages.Page<Failed>, Failure> => {
  const { client, layout } = store
  const failedAt = Effect.fnUntraced(function*(key: string) {
    const finished = yield* Pages.read(store, key)
    if (finished === undefined || !isListingOf(store, filter, finished)) return undefined
    const { keys, ticks } = Records.decode<Records.Finished>(finished)
    const [replies, request] = (yield* client.getMany(keys.map((key) => layout.prefix + key))).kvs
      .map(Option.getOrUndefined)
    // The listing stays when its message is reset or removed.
    if (request === undefined || replies?.modRevision !== finished.modRevision) return undefined
    const { exit, id } = Records.exitOf(Records.decode(replies))!
    return {
      ...messageOf(Records.decode(request)),
      failedMillis: AdminKeys.millisOf(id),
      defect: defectOf(exit)?.defect,
      ...ticks !== undefined && { ticks }
    }
  })
  return Pages.list(Pages.range(store, layout.allFinished("failed"), true), paging, failedAt)
}

/** The messages and calls that do not end, as their runners report them: the first of each actor. */
export const stuck =
  (kind: NoticeKind) =>
  (store: Store, filter: AdminKeys.Filter, paging: Pages.Paging): Effect.Effect<Pages.Page<Stuck>, Failure> =>
    Pages.list(
      Pages.range(store, store.layout.notices(kind) + AdminKeys.startOf(filter)),
      paging,
      (key) =>
        Effect.map(Pages.read(store, key), (stored) => stored && Option.getOrUndefined(decodeOption<Stuck>(stored)))
    )

/** Whether a key of `finished/` is about one of these actors. */
export const isListingOf = ({ layout }: Store, filter: AdminKeys.Filter, finished: Client.KeyValue): boolean =>
  (layout.prefix + Records.decode<Records.Finished>(finished).keys[1])
    .startsWith(AdminKeys.requests(layout) + AdminKeys.startOf(filter))

/** How an operator names a message that waits. All ticks of a repeating timer have one id. */
export const idOf = ({ envelope }: Records.Request): string => Calls.of(envelope).timer?.id ?? envelope.requestId

export const requestAt = (store: Store, key: string): Effect.Effect<Records.Request | undefined, ClientError> =>
  Effect.map(Pages.read(store, key), (stored) => stored && Records.decodePending(stored))

const viewAt = Effect.fnUntraced(
  function*(store: Store, key: string): Effect.fn.Return<Message | undefined, ClientError> {
    const record = yield* requestAt(store, key)
    if (record === undefined) return undefined
    const { address } = record.envelope
    const start: Row | undefined = isPart(address)
      ? yield* requestAt(store, store.layout.keyed(address, "run", ""))
      : undefined
    return { ...messageOf(record), message: idOf(record), ...start?.ownKey !== undefined && { key: start.ownKey } }
  }
)
