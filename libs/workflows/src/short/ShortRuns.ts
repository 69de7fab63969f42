/**
 * A _short run_ writes one key twice: its start, and then the same key with its steps and its result. It is a direct start that succeeds
 * while it is young, and has no head, parent, child, event or stream. Its caller gets the result on its connection.
 *
 * 1. While it runs, its start has `isDirect`, and it has no key below `run/`. Its line lists it (`SharedJournal.directRuns`).
 * 2. If it needs more, the commit that ends its youth lists it, and removes `isDirect`. It is then like any other run.
 * 3. So a caller that waits for a run with `isDirect` must watch its start, and not only its reply.
 * 4. A finished short run is never changed in place. It is removed, or it is first _expanded_ into the keys that other runs have.
 */
import type { ClientError, Watch } from "@dkv/client"
import { Array as Arr, Effect, Option, Stream } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import { isFull } from "@dkv/shards/base/Retries"
import type { Changes } from "@dkv/shards/storage/Changes"
import { type Commits, orPersistenceError } from "@dkv/shards/storage/Commits"
import * as Records from "@dkv/shards/storage/Records"
import type { Store } from "@dkv/shards/storage/Store"
import * as Format from "../journal/Format.ts"
import * as RunRequests from "../requests/RunRequests.ts"
import * as Seeds from "../requests/Seeds.ts"
import * as SharedLists from "./SharedLists.ts"

export const completedOf = (
  { envelope: { address, requestId } }: Format.Row,
  replyId: string
): SharedLists.Completed => ({
  run: address,
  requestId,
  replyId,
  startedAt: Format.timeOf(requestId)
})

/** It does nothing if the run or its list has changed meanwhile. */
export const expand = Effect.fnUntraced(
  function*(store: Store, commits: Commits, { start, written }: RunRequests.Found) {
    const { layout } = store
    const { exit, id } = start.result!
    const completed = completedOf(start, id)
    const unlist = yield* SharedLists.unlist(store, [completed], written)
    const key = layout.keyed(completed.run, "run", "")
    yield* commits.attempt((changes) => {
      changes.expected.set(key, written)
      changes.writes.set(key, Records.encode({ ...start, result: undefined }))
      changes.writes.set(layout.replies(completed.requestId), Format.replyTo(start, id, { _tag: "Complete", exit }))
      unlist(changes)
      SharedLists.putAlone(layout, changes, completed)
    })
  },
  orPersistenceError
)

/**
 * Returns those whose ids may stay in a shared list until the retention of that, because the store takes no puts. The runs of one list
 * go in one commit. Else each commit would make those of all others fail.
 */
export const remove = (store: Store, commits: Commits, all: ReadonlyArray<RunRequests.Found>) => {
  const groups = Arr.groupBy(all, (found) => `${found.written}/${SharedLists.groupOf(finishedOf(found))}`)
  const removeGroup = (group: Arr.NonEmptyReadonlyArray<RunRequests.Found>) =>
    Effect.forEach(Arr.chunksOf(group, Limits.sharedListRunsMax), (some) => removeTogether(store, commits, some))
  const finished = all.map(({ start, written }) => ({ run: start.envelope.address, revision: written }))
  return Seeds.beforeRemoval(store, finished, "purge").pipe(
    Effect.andThen(Effect.forEach(Object.values(groups), removeGroup, { concurrency: Limits.batchMax })),
    Effect.map((listed) => listed.flat(2)),
    orPersistenceError
  )
}

const removeTogether = Effect.fnUntraced(
  function*(store: Store, commits: Commits, all: Arr.NonEmptyReadonlyArray<RunRequests.Found>) {
    const { layout } = store
    const { written } = all[0]
    const isUnchanged = ({ start }: RunRequests.Found) =>
      Effect.map(RunRequests.find(store, start.envelope.address), (now) => now?.written === written && !now.isReplaced)
    let rest: ReadonlyArray<RunRequests.Found> = all
    for (let mayPut = true; Arr.isReadonlyArrayNonEmpty(rest);) {
      const runs = Arr.map(rest, finishedOf)
      const unlist = yield* SharedLists.unlist(store, runs, written)
      const fill = (changes: Changes): void => {
        for (const one of runs) {
          const prefix = layout.requests(one.run)
          changes.expected.set(layout.keyed(one.run, "run", ""), written).set(layout.replacement(one.run), 0)
          changes.removeRange({ from: prefix, to: `${prefix.slice(0, -1)}0` }, 1)
          changes.removals.push(...SharedLists.keysOf(layout, one))
        }
        unlist(changes, mayPut)
      }
      const outcome = yield* Effect.result(commits.attempt(fill))
      if (outcome._tag === "Failure" && !(mayPut && isFull(outcome.failure.cause))) return yield* outcome.failure
      if (outcome._tag === "Failure") mayPut = false
      else if (outcome.success) return mayPut ? [] : rest
      rest = yield* Effect.filter(rest, isUnchanged, { concurrency: Limits.readsMax })
    }
    return []
  }
)

const finishedOf = ({ start }: RunRequests.Found): SharedLists.Completed => completedOf(start, start.result!.id)

/** Waits until the start of this run no longer has `isDirect`, and returns it. Undefined if it is gone, or if that change is compacted. */
export const awaitChange = (
  { client, layout }: Store,
  { start, written }: RunRequests.Found
): Effect.Effect<Format.Row | undefined, ClientError> =>
  client.watch({ key: layout.keyed(start.envelope.address, "run", ""), afterRevision: written }).pipe(
    Stream.flatMap(({ changes }) => Stream.fromArray(changes)),
    Stream.map((change) => change._tag === "Put" ? ownOf(start, change) : undefined),
    Stream.filter((row) => row?.isDirect !== true),
    Stream.runHead,
    Effect.map(Option.getOrUndefined),
    Effect.catchTag("Compacted", () => Effect.undefined)
  )

/**
 * The last form that this start has had since a revision. Undefined if it was never stored. With a short retention, only the history
 * shows that:
 *
 *     The connection to the owner ends. Before the caller looks, its run has finished and is removed. It must not start again.
 */
export const lookBack = Effect.fnUntraced(function*(
  { client, layout }: Store,
  start: Format.Row,
  afterRevision: number
): Effect.fn.Return<Format.Row | undefined, ClientError | Watch.Compacted> {
  const key = layout.keyed(start.envelope.address, "run", "")
  const { revision: until } = yield* client.getMany([key])
  if (until <= afterRevision) return undefined
  // A member sends progress only once a second, and a crash leaves hundreds of callers here.
  const askForProgress = Effect.forever(
    Effect.andThen(Effect.ignore(client.requestProgress()), Effect.sleep(Limits.repeatMillis))
  )
  const history = yield* client.watch({ key, afterRevision, withProgress: true }).pipe(
    Stream.takeUntil(({ revision }) => revision >= until),
    Stream.runCollect,
    Effect.raceFirst(askForProgress)
  )
  return history.flatMap(({ changes }) => changes).flatMap((one) => one._tag === "Put" && ownOf(start, one) || []).at(
    -1
  )
})

const ownOf = ({ envelope }: Format.Row, stored: { readonly value: Uint8Array }): Format.Row | undefined => {
  const row = Records.decode<Format.Row>(stored)
  return row.envelope.requestId === envelope.requestId ? row : undefined
}
