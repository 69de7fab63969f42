/**
 * Starts new runs in batches, which is the usual way. The starts of a process share their commits, and the owner need not read an
 * empty journal.
 */
import { type ClientError, Transaction } from "@dkv/client"
import { Array as Arr, Effect, Exit, Option, Queue, type Scope } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import { isTemporary } from "@dkv/shards/base/Retries"
import { stepsOf } from "@dkv/shards/storage/Changes"
import { keyedAt, type Layout } from "@dkv/shards/storage/Layout"
import * as Records from "@dkv/shards/storage/Records"
import type { Store } from "@dkv/shards/storage/Store"
import type * as Format from "../journal/Format.ts"
import { listingOf } from "./RunRequests.ts"
import * as Seeds from "./Seeds.ts"

/**
 * Returns false if it has written nothing: the start is large, its seed is outdated, or the run has a key already.
 * `RunRequests.start` handles those. It is interrupted when the runtime closes, and the run may still have been stored then.
 */
export type Start = (row: Format.Row) => Effect.Effect<boolean, ClientError>

/** A burst waits here. In the store, its last batches would wait for longer than their timeout. */
const commitsMax = 4

interface Wish {
  readonly step: Transaction.Step<{ readonly succeeded: boolean }>
  readonly resume: (result: ReturnType<Start>) => void
}

export const make = Effect.fnUntraced(
  function*({ client, layout }: Store): Effect.fn.Return<Start, never, Scope.Scope> {
    const wishes = yield* Queue.unbounded<Wish>()
    /** A transaction cannot put a key twice. */
    const open = new Map<string, Wish["resume"]>()
    yield* Effect.addFinalizer(() =>
      Effect.map(Queue.shutdown(wishes), () => open.forEach((resume) => resume(Effect.interrupt)))
    )
    const round = Effect.flatMap(Queue.takeAll(wishes), (all) => {
      // In an outage, each further batch would wait for its own timeout.
      let outage: ClientError | undefined
      const commit = Effect.fnUntraced(function*(some: ReadonlyArray<Wish>) {
        const exit = yield* Effect.exit(
          outage === undefined ? client.transact({ then: stepsOf(some.map(({ step }) => step)) }) : Effect.fail(outage)
        )
        outage ??= Option.getOrUndefined(Option.filter(Exit.findErrorOption(exit), isTemporary))
        some.forEach(({ resume }, at) =>
          resume(Exit.map(exit, (outcome) => outcome.succeeded && outcome.results[at]!.succeeded))
        )
      })
      return Effect.forEach(Arr.chunksOf(all, Limits.batchMax), commit, { concurrency: commitsMax, discard: true })
    })
    yield* Effect.forkScoped(Effect.forever(round))

    return (given) => Effect.callback((resume) => {
      const row: Format.Row = { ...given, isListed: true }
      const value = Records.encode(row)
      const key = layout.request(Records.nameOf(row))
      if (value.length > Limits.sharedStartBytesMax || open.has(key)) return resume(Effect.succeed(false))
      const step = stepOf(layout, row, value, Records.encode({ ...row, isFirstKey: true } as Format.Row))
      const wish: Wish = { step, resume: (result) => (open.delete(key), resume(result)) }
      open.set(key, wish.resume)
      if (!Queue.offerUnsafe(wishes, wish)) wish.resume(Effect.interrupt)
    })
  }
)

/** Stores a start, unless its run has a key, or its seed is outdated. `value` is the start as JSON, and `message` that for the inbox. */
export const stepOf = (layout: Layout, row: Format.Row, value: Uint8Array, message?: Uint8Array): Wish["step"] => {
  const prefix = layout.requests(row.envelope.address)
  const key = keyedAt(prefix, "run", "")
  const isFree = Transaction.every({ prefix }, Transaction.isMissing(key))
  return Transaction.nested({
    if: row.secretRevision === undefined
      ? [isFree]
      : [isFree, Transaction.modRevision(Seeds.keyOf(layout, row.envelope.address), "=", row.secretRevision)],
    then: {
      start: Transaction.put(key, value),
      ...message && { message: Transaction.put(layout.pending(row.envelope), message) },
      ...row.isListed && { listing: Transaction.put(listingOf(layout, row, "running"), "") }
    }
  })
}

/** The starts that the owner of a shard cannot have worked on yet. They usually come in the order of their revisions. Mutable. */
export class Unseen {
  private revision: number
  private readonly seen = new Set<string>()

  /** @param revision that of the lock of the shard */
  constructor(revision: number) {
    this.revision = revision
  }

  /** Whether the journal has only this start. It is true at most once for each. */
  take({ envelope: { requestId }, isFirstKey }: Format.Row, created: number): boolean {
    this.skipTo(created)
    if (created < this.revision || this.seen.has(requestId)) return false
    this.seen.add(requestId)
    return isFirstKey === true
  }

  skipTo(revision: number): void {
    if (revision <= this.revision) return
    this.revision = revision
    this.seen.clear()
  }
}
