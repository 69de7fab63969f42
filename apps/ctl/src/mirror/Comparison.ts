/**
 * Compares the keys of both sides: values, leases, and the full times of these leases. Each side is read at one revision, so
 * both may change meanwhile. Revisions and versions of keys are not compared, because a mirror does not keep them.
 */
import { Monotonic } from "@dkv/protocol"
import { Effect, Option, Stream } from "effect"
import * as Answer from "../Answer.ts"
import type { Failure } from "../Failure.ts"
import * as Limits from "../Limits.ts"
import type { Format, Settings } from "../Settings.ts"
import type { Screen, ScreenError } from "../terminal/Screen.ts"
import * as Text from "../terminal/Text.ts"
import { failed, fromDkv, type MirrorError } from "./Errors.ts"
import * as Pairs from "./Pairs.ts"
import * as Position from "./Position.ts"
import type { Dkv } from "./Position.ts"
import { count } from "./Progress.ts"
import type { Source } from "./Source.ts"

export interface Result {
  /** The revision of etcd, and its number of keys. */
  readonly revision: number
  readonly keys: number
  readonly differences: number
  /** The first of them. */
  readonly listed: ReadonlyArray<{ readonly key: Uint8Array; readonly difference: string }>
}

/** `mirror --compare`. It waits for a running mirror until the timeout. Without a position, it compares the newest keys. */
export const run = Effect.fnUntraced(
  function*(
    source: Source,
    dkv: Dkv,
    { format, timeoutMillis }: Settings
  ): Effect.fn.Return<void, MirrorError | ScreenError, Screen> {
    const { revision: newest } = yield* source.head
    const deadline = (yield* Monotonic.now) + timeoutMillis
    const isReady = ({ position }: Position.Stored) =>
      position === undefined || (position.isWhole && position.revision >= newest)
    let stored = yield* Position.load(dkv)
    if (stored.position !== undefined) yield* Position.checkSource(source, yield* source.head, stored.position)
    while (!isReady(stored) && (yield* Monotonic.now) < deadline) {
      stored = yield* Effect.delay(Position.load(dkv), Limits.mirrorWaitMillis)
    }
    const revision = Math.max(newest, stored.position?.revision ?? 0)
    const result = yield* compare(source, dkv, { etcd: revision, dkv: stored.at })
    const advice = isReady(stored) ? "" : ". No mirror has caught up: start one, or wait until it is up to date"
    yield* print(format, result, advice)
  }
)

export const compare = Effect.fnUntraced(function*(
  source: Source,
  dkv: Dkv,
  revisions: { readonly etcd: number; readonly dkv: number }
): Effect.fn.Return<Result, MirrorError> {
  const listed: Array<Result["listed"][number]> = []
  /** Each lease with one of its keys. */
  const leases = new Map<bigint, Uint8Array>()
  let keys = 0
  let differences = 0
  const note = (key: Uint8Array, difference: string): void => {
    if (differences++ < Limits.mirrorDifferencesMax) listed.push({ key: Uint8Array.from(key), difference })
  }
  const pairs = Stream.flatMap(source.pages(revisions.etcd), (page) => Pairs.of(dkv, page, revisions.dkv))
  yield* Stream.runForEach(pairs, (pair) =>
    Effect.sync(() => {
      const { entry, key } = pair
      const difference = Pairs.differenceOf(pair)
      if (entry !== undefined) keys++
      if (difference !== undefined) note(key, difference)
      else if (entry!.lease !== 0n && !leases.has(entry!.lease)) leases.set(entry!.lease, Uint8Array.from(key))
    }))
  yield* Effect.forEach(
    leases,
    Effect.fnUntraced(function*([id, key]) {
      const copy = yield* Effect.mapError(dkv.lease(id), fromDkv)
      // Leases have no history. One that has ended since cannot be compared.
      const ttlMillis = yield* source.ttlMillis(id)
      if (ttlMillis !== undefined && Option.exists(copy, (lease) => lease.ttlMillis !== ttlMillis)) {
        note(key, "another time of its lease")
      }
    }),
    { concurrency: Limits.mirrorLeaseConcurrency, discard: true }
  )
  return { revision: revisions.etcd, keys, differences, listed } satisfies Result
})

/** Prints the result, and fails if there is a difference. */
export const print = Effect.fnUntraced(
  function*(format: Format, result: Result, advice: string): Effect.fn.Return<void, Failure | ScreenError, Screen> {
    const { differences, keys, listed, revision } = result
    const rows = listed.map(({ difference, key }) => [Text.oneLine(key), difference])
    const verdict = `both sides have the same ${count(keys, "key")} at revision ${revision} of etcd\n`
    yield* Answer.print(format, {
      simple: differences === 0 ? verdict : rows.map((row) => `${row.join("\t")}\n`).join(""),
      json: { ...result, listed: listed.map(({ difference, key }) => ({ ...Text.jsonField("key", key), difference })) },
      head: ["key", "difference"],
      rows
    })
    if (differences === 0) return
    return yield* failed(`dkv differs from revision ${revision} of etcd in ${count(differences, "key")}${advice}`)
  }
)
