/**
 * The key-value store as raft's state machine: commands (`Command`) change rows (`Layout`) in a `Storage`. It is
 * durable: after a `flush` the log may be truncated up to the last entry applied before it.
 */
import { KeyBounds } from "@dkv/protocol"
import { StateMachine } from "@dkv/raft"
import type { Storage } from "@dkv/storage"
import { Context, Effect, Layer } from "effect"
import * as Backup from "./snapshot/Backup.ts"
import * as HistoryCleaner from "./apply/HistoryCleaner.ts"
import { KvReader } from "./KvReader.ts"
import * as Layout from "./format/Layout.ts"
import * as Limits from "./Limits.ts"
import * as LocalRead from "./read/LocalRead.ts"
import * as Pages from "./format/Pages.ts"
import * as Prefetch from "./apply/Prefetch.ts"
import * as Salvage from "./snapshot/Salvage.ts"
import * as SpaceCount from "./service/SpaceCount.ts"
import * as StateMetrics from "./service/StateMetrics.ts"
import * as Store from "./apply/Store.ts"
import { fromStorage } from "./format/StoreFailure.ts"
import * as StoreSnapshot from "./snapshot/StoreSnapshot.ts"
import * as StoreUsage from "./apply/StoreUsage.ts"
import { WatchStream } from "./watch/WatchStream.ts"

export type Options = Store.Options

const make = Effect.fnUntraced(function*(options: Options) {
  const store = yield* Store.make(options)
  const scope = yield* Effect.scope
  const counts = yield* StateMetrics.publish(store)

  yield* Effect.forkScoped(store.fillIndex)
  const cleaner = HistoryCleaner.make(store)
  yield* Effect.forkScoped(cleaner.run)
  yield* Effect.forkScoped(store.watches.run)
  yield* StoreUsage.publish(store)

  const recover = Effect.gen(function*() {
    yield* store.settled
    const head = yield* fromStorage(store.storage.get(Layout.raftHeadKey))
    const records: Array<readonly [key: Uint8Array, value: Uint8Array]> = []
    const to = Layout.endOf(Layout.prefix.records)
    let from: Uint8Array = Uint8Array.of(Layout.prefix.records)
    let rowsMax = Limits.scanRowsMax
    while (true) {
      const page = yield* Pages.read(store.storage, from, to, false, rowsMax)
      for (const row of page.rows) records.push([row.key.subarray(1), row.value])
      if (page.complete) return { head, records }
      from = KeyBounds.successor(page.rows.at(-1)!.key)
      rowsMax = Pages.rowsOfNext(page, Limits.scanRowsMax, Limits.scanBytesMax)
    }
  })

  const machine = StateMachine.StateMachine.of({
    recover,
    apply: (commands, meta) => {
      counts.applied(commands)
      return store.apply(commands, meta)
    },
    batchShare: store.planner.share,
    flush: Effect.andThen(store.settled, fromStorage(store.storage.flush)),
    erase: cleaner.clean(false).pipe(
      Effect.andThen(store.settled),
      Effect.andThen(fromStorage(store.storage.erase ?? Effect.void))
    ),
    snapshot: StoreSnapshot.reader(store),
    salvage: StoreSnapshot.reader(store, { readWith: Salvage.reader }),
    install: StoreSnapshot.writer(store)
  })
  const reader = KvReader.of({
    read: (ops, answerBytesMax) => {
      counts.read(ops.length)
      return LocalRead.read(store, ops, answerBytesMax)
    },
    transact: (transactions) => {
      counts.read(transactions.length)
      return LocalRead.transact(store, transactions)
    },
    prefetch: Prefetch.make(store, scope, "rows"),
    prefetchValues: Prefetch.make(store, scope, "values"),
    revision: Effect.sync(() => store.meta.revision),
    history: Effect.sync(() => ({ ...store.meta.history, compactedRevision: store.meta.compactedRevision })),
    space: Effect.sync(() => ({ ...store.meta.space, revision: store.meta.revision })),
    diskBytes: () => store.diskBytes,
    hold: (oldest) => store.pins.hold(() => Math.min(oldest, store.meta.revision)),
    freeSpace: cleaner.clean,
    countSpace: SpaceCount.measure(store),
    leases: () => store.leases,
    access: () => store.access,
    watch: (caller) => new WatchStream(store, caller),
    watchProgress: store.watches.progress,
    backup: (about) => Backup.stream(store, about)
  })
  return Context.make(StateMachine.StateMachine, machine).pipe(Context.add(KvReader, reader))
})

/**
 * The state machine and its `KvReader` over the given `Storage`, which must hold nothing else. Fails if this program
 * cannot read the stored data.
 */
export const layer = (options: Options = {}): Layer.Layer<
  StateMachine.StateMachine | KvReader,
  StateMachine.StateMachineError,
  Storage.Storage
> => Layer.effectContext(make(options))
