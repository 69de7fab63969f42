/**
 * Repairs a damaged log if the missing entries are certain. That is so in two cases: the state already contains them,
 * or another member has them committed and has the same terms on both sides of the gap. By the log matching property
 * (Raft paper, §5.3) they are then the same entries.
 *
 * The repaired log is written to a new directory and synced, and then replaces the damaged one. After a crash at any
 * point there is one of the two, and `settle` finishes the replacement.
 *
 * A gap is repaired only if no term or vote can have been lost in it: a later record repeats them, or the entries
 * explain every byte of the gap. A damaged end of the log is never repaired. A repair needs as much disk space as the
 * log.
 */
import { type Entry, LogStore } from "@dkv/raft"
import { Effect, Option } from "effect"
import { Disk, parentOf } from "../disk/Disk.ts"
import * as Limits from "../Limits.ts"
import { toLogError } from "../log/LogRecovery.ts"
import * as LogSalvage from "./LogSalvage.ts"
import type { Gap, Position, Salvage } from "./LogSalvage.ts"
import * as SegmentLog from "../log/SegmentLog.ts"

export type { Position } from "./LogSalvage.ts"

/** The sources for missing entries. */
export interface Sources<E, R> {
  /** The last position that the state durably contains. */
  readonly applied: Effect.Effect<Option.Option<Position>, E, R>
  /**
   * Fetches the committed entries from `before` to `behind` (both inclusive; from 1 if `before` is position 0) from a
   * member that has the same terms at both positions. Returns none if no member has them.
   */
  readonly entries: (
    before: Position,
    behind: Position
  ) => Effect.Effect<Option.Option<ReadonlyArray<Entry.Entry>>, E, R>
}

export type Outcome =
  | { readonly _tag: "Mended"; readonly how: string }
  /** The log cannot be repaired. Nothing was changed. */
  | { readonly _tag: "Beyond"; readonly why: string }

const mended = (how: string): Outcome => ({ _tag: "Mended", how })
const beyond = (why: string): Outcome => ({ _tag: "Beyond", why })

const draftOf = (directory: string): string => `${directory}.draft`
const mendedOf = (directory: string): string => `${directory}.mended`

/**
 * Run this before the log is opened. If a crash interrupted a repair, it puts the repaired log in place, or removes it
 * if it was unfinished.
 */
export const settle = Effect.fnUntraced(function*(directory: string) {
  const disk = yield* Disk
  const parent = parentOf(directory)
  const names = yield* Effect.catchIf(
    disk.list(parent),
    (error) => error.reason === "NotFound",
    () => Effect.succeed<ReadonlyArray<string>>([])
  )
  const has = (path: string) => names.includes(path.slice(path.lastIndexOf("/") + 1))
  if (has(draftOf(directory))) yield* disk.remove(draftOf(directory))
  if (!has(mendedOf(directory))) return
  yield* disk.remove(directory)
  yield* disk.rename(mendedOf(directory), directory)
  yield* disk.syncDirectory(parent)
}, Effect.mapError(toLogError))

/** Repairs the log in `directory`. The log must not be open. */
export const repair = Effect.fnUntraced(
  function*<E, R>(options: Pick<SegmentLog.Options, "directory" | "segmentBytes">, sources: Sources<E, R>) {
    const { directory } = options
    const disk = yield* Disk
    yield* settle(directory)
    const outcome = yield* Effect.scoped(Effect.gen(function*() {
      yield* Effect.mapError(
        Effect.andThen(disk.makeDirectory(directory), disk.lock(`${directory}/LOCK`)),
        toLogError
      )
      const salvage = yield* LogSalvage.read(directory)
      if (typeof salvage === "string") return beyond(salvage)
      const lastGap = salvage.gaps.at(-1)
      if (lastGap === undefined && salvage.doubtful.length === 0) {
        return yield* rewrite(options, salvage, salvage.start, [])
      }
      const applied = yield* sources.applied
      if (
        lastGap !== undefined && salvage.doubtful.length === 0 && Option.isSome(applied) &&
        covers(salvage, applied.value, lastGap)
      ) {
        return yield* rewrite(options, salvage, lastGap.behind, [])
      }
      const found: Array<ReadonlyArray<Entry.Entry>> = []
      for (const { before, behind } of salvage.gaps) {
        const entries = yield* sources.entries(before, behind)
        if (Option.isNone(entries) || !fits(entries.value, before, behind)) {
          return beyond(`no other member has the missing entries ${before.index + 1} to ${behind.index}`)
        }
        found.push(entries.value)
      }
      if (!(yield* keepsHardState(salvage, found))) return beyond("the damaged part may have contained a term or vote")
      return yield* rewrite(options, salvage, salvage.start, found)
    }))
    if (outcome._tag === "Mended") yield* settle(directory)
    return outcome
  }
)

/** Whether the state contains all entries up to the end of the last gap. */
const covers = (salvage: Salvage, applied: Position, { behind }: Gap): boolean =>
  behind.index <= applied.index && (applied.index > salvage.lastIndex || salvage.termAt(applied.index) === applied.term)

/** Whether these are exactly the entries from `before` to `behind`, with the right terms at both ends. */
const fits = (entries: ReadonlyArray<Entry.Entry>, before: Position, behind: Position): boolean => {
  const first = Math.max(before.index, 1)
  if (entries.length !== behind.index - first + 1) return false
  return entries.every(({ index }, at) => index === first + at) && entries.at(-1)!.term === behind.term &&
    (before.index === 0 || entries[0]!.term === before.term)
}

/** Whether every doubtful hole contained only the entries that were found for it, and so no term or vote. */
const keepsHardState = Effect.fnUntraced(function*(
  { doubtful, gaps }: Salvage,
  found: ReadonlyArray<ReadonlyArray<Entry.Entry>>
) {
  let explained = 0
  for (const [at, { before, holes }] of gaps.entries()) {
    if (!holes.some((hole) => doubtful.includes(hole))) continue
    let missing = found[at]!.filter(({ index }) => index > before.index)
    for (const hole of holes) {
      const count = doubtful.includes(hole) ? yield* LogSalvage.explain(hole, missing) : undefined
      if (count === undefined) return false
      missing = missing.slice(count)
      explained++
    }
  }
  return explained === doubtful.length
})

/**
 * Writes a new log that starts after `start`, with the found entries in the gaps. The next `settle` replaces the
 * damaged log by it.
 */
const rewrite = Effect.fnUntraced(function*(
  options: Pick<SegmentLog.Options, "directory" | "segmentBytes">,
  salvage: Salvage,
  start: Position,
  found: ReadonlyArray<ReadonlyArray<Entry.Entry>>
): Effect.fn.Return<Outcome, LogStore.LogStoreError, Disk> {
  const disk = yield* Disk
  const draft = draftOf(options.directory)
  yield* Effect.scoped(Effect.gen(function*() {
    const log = yield* SegmentLog.make({ ...options, directory: draft })
    yield* log.write([
      { _tag: "HardState", hardState: salvage.hardState },
      ...start.index === 0 ? [] : [{ _tag: "Reset" as const, ...start }]
    ])
    let next = start.index + 1
    while (next <= salvage.lastIndex) {
      const gap = salvage.gaps.findIndex(({ before, behind }) => before.index < next && next <= behind.index)
      const entries = gap < 0
        ? yield* salvage.read(next, Limits.readBytes)
        : found[gap]!.filter(({ index }) => index >= next)
      if (entries[0]?.index !== next) {
        return yield* new LogStore.LogStoreError({
          reason: "Corrupt",
          message: `entry ${next} can be neither read nor replaced: rebuild the member from the others`,
          file: options.directory
        })
      }
      yield* log.write([{ _tag: "Append", entries }])
      next += entries.length
    }
  }))
  yield* Effect.mapError(
    Effect.gen(function*() {
      yield* disk.rename(draft, mendedOf(options.directory))
      yield* disk.syncDirectory(parentOf(options.directory))
    }),
    toLogError
  )
  const filled = found.reduce((sum, entries) => sum + entries.length, 0)
  return mended(
    start.index > salvage.start.index
      ? `the log now starts after entry ${start.index}, because the state contains the damaged entries`
      : filled > 0
      ? `other members sent the damaged entries ${
        salvage.gaps.map(({ before, behind }) => `${before.index + 1} to ${behind.index}`).join(", ")
      }`
      : "all entries of the log could be read"
  )
})
