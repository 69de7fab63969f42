/**
 * Reads a damaged state for a snapshot. It leaves out history rows that cannot be read, unless one of them has the
 * present value of a key. So only old revisions are lost. Damage anywhere else fails with `Corrupt`.
 */
import { KeyBounds } from "@dkv/protocol"
import { Storage } from "@dkv/storage"
import { Effect, Option } from "effect"
import { compare, getUint32, getUint64, toText } from "../format/Bytes.ts"
import * as CurrentRow from "../format/CurrentRow.ts"
import * as Layout from "../format/Layout.ts"
import * as Limits from "../Limits.ts"
import { nameOf } from "../format/StoreFailure.ts"

type Scan = Storage.Reader["scan"]

/** The rows with one of the prefixes of history rows. */
interface History {
  readonly prefix: number
  readonly start: Uint8Array
  readonly end: Uint8Array
}

const histories: ReadonlyArray<History> = [Layout.prefix.changes, Layout.prefix.history].map((prefix) => ({
  prefix,
  start: Uint8Array.of(prefix),
  end: Layout.endOf(prefix)
}))

/** Only the reason is compared, since a repeated scan may reach another damaged row. */
const isDamage = ({ reason }: Storage.StorageError): boolean => reason === "Corrupt"

/** The result of a read, or none if it meets damage. */
const attempt = <A>(read: Effect.Effect<A, Storage.StorageError>) =>
  Effect.catchIf(Effect.asSome(read), isDamage, () => Effect.succeedNone)

/** The same reader, except that its `scan` leaves out damaged history. Scans go forward only. */
export const reader = (damaged: Storage.Reader): Storage.Reader => {
  let present: ReadonlyMap<string, string> | undefined

  /** Keys whose present values are in history rows, by the key of the row. */
  const presentValues = Effect.gen(function*() {
    if (present !== undefined) return present
    const found = new Map<string, string>()
    const to = Layout.endOf(Layout.prefix.current)
    let from: Uint8Array = Uint8Array.of(Layout.prefix.current)
    while (true) {
      const rows = yield* damaged.scan({ from, to, limit: Limits.scanRowsMax, bytesMax: Limits.scanBytesMax })
      if (rows.length === 0) return present = found
      for (const { key, value } of rows) {
        const row = CurrentRow.decode(value)
        if (row === undefined) return yield* corrupt(`the row of key ${nameOf(toText(key, 1, key.length))}`)
        if (row.value !== undefined) continue
        const place = Layout.historyKey(row.chain!)
        found.set(toText(place, 0, place.length), toText(key, 1, key.length))
      }
      from = KeyBounds.successor(rows.at(-1)!.key)
    }
  })

  const mustBeOld = Effect.fnUntraced(function*(from: Uint8Array, to: Uint8Array) {
    const [first, last] = [toText(from, 0, from.length), toText(to, 0, to.length)]
    for (const [place, key] of yield* presentValues) {
      if (place >= first && place < last) {
        return yield* corrupt(`the value of key ${nameOf(key)}`, "write that key again, or delete it")
      }
    }
  })

  const leaveOut = Effect.fnUntraced(function*(history: History, from: Uint8Array, to: Uint8Array) {
    yield* mustBeOld(from, to)
    const [first, last] = [positionOf(history, from).main, positionOf(history, to).main]
    yield* Effect.logWarning(
      `a snapshot of this damaged state leaves out old revisions between ${first} and ${last}`
    )
  })

  /**
   * Passes the next row at or after `from`, which a scan cannot read: it is damaged, or the row after it is. (RocksDB
   * also reads the row after the last one of a scan.) Returns it if it is sound.
   */
  const pass = Effect.fnUntraced(function*(from: Uint8Array, to: Uint8Array) {
    const history = histories.find(({ end }) => compare(from, end) < 0)
    if (history !== undefined && compare(from, history.start) < 0) {
      const rows = yield* damaged.scan({ from, to: history.start, limit: 2, reverse: true })
      // The damaged row may be in the history only if this is the last row before it.
      if (rows.length < 2) return { rows, from: history.start }
    }
    if (history === undefined || compare(from, history.start) < 0) {
      return partOf(yield* damaged.scan({ from, to, limit: 1 }), to)
    }
    if (compare(history.end, to) < 0) yield* damaged.scan({ from: history.end, to, limit: 1 })
    let isDamaged = false
    for (let step = 0; step < Limits.salvageStepsMax; step++) {
      const key = placeAfter(history, from, step)
      const behind = KeyBounds.successor(key)
      const found = yield* attempt(damaged.get(key))
      if (Option.isNone(found)) isDamaged = true
      else if (Option.isSome(found.value)) {
        if (isDamaged) yield* leaveOut(history, from, key)
        return { rows: [{ key, value: found.value.value }], from: behind }
      }
      if (Option.isNone(yield* attempt(damaged.scan({ from: behind, to, limit: 1 })))) continue
      yield* leaveOut(history, from, behind)
      return { rows: [], from: behind }
    }
    const behind = yield* leap(history, positionOf(history, from).main + Limits.salvageStepsMax, to)
    yield* leaveOut(history, from, behind)
    return { rows: [], from: behind }
  })

  /**
   * After a compaction, the damaged row may be any number of revisions away. Then its place is found by bisection: a scan
   * from before it fails, and one from behind it does not. If several rows are damaged, sound ones between them may be
   * left out too.
   */
  const leap = Effect.fnUntraced(function*(history: History, revision: number, to: Uint8Array) {
    const isBehind = (main: number) =>
      Effect.map(attempt(damaged.scan({ from: keyOf(history, { main, sub: 0 }), to, limit: 1 })), Option.isSome)
    let before = revision
    let step = 1
    while (!(yield* isBehind(before + step))) {
      before += step
      step *= 2
      if (before + step > Number.MAX_SAFE_INTEGER) return yield* corrupt("the end of the history")
    }
    let behind = before + step
    while (behind - before > 1) {
      const middle = before + Math.floor((behind - before) / 2)
      if (yield* isBehind(middle)) behind = middle
      else before = middle
    }
    return keyOf(history, { main: behind, sub: 0 })
  })

  const scan: Scan = (options) => Effect.catchIf(damaged.scan(options), isDamage, () => around(options))

  const around = Effect.fnUntraced(function*(options: Storage.ScanOptions) {
    const { bytesMax = Infinity, limit, to } = options
    const rows: Array<Storage.Row> = []
    let { from } = options
    let bytes = 0
    let step = limit
    while (rows.length < limit && bytes <= bytesMax && compare(from, to) < 0) {
      const count = Math.min(step, limit - rows.length)
      const found = yield* attempt(damaged.scan({ ...options, from, limit: count }))
      if (Option.isNone(found) && count > 1) {
        step = Math.ceil(count / 2)
        continue
      }
      const part = Option.isNone(found)
        ? yield* pass(from, to)
        : partOf(found.value, to)
      for (const row of part.rows) {
        rows.push(row)
        bytes += row.key.length + row.value.length
      }
      from = part.from
      step = Math.min(limit, step * 2)
    }
    return rows
  })

  return { ...damaged, scan }
}

/** Rows of a scan up to `to`, and where to continue. */
const partOf = (rows: ReadonlyArray<Storage.Row>, to: Uint8Array) => ({
  rows,
  from: rows.length === 0 ? to : KeyBounds.successor(rows.at(-1)!.key)
})

interface Position {
  readonly main: number
  readonly sub: number
}

/** The earliest possible position of the first row at or after a key. */
const positionOf = ({ end }: History, key: Uint8Array): Position =>
  key.length < Layout.historyKeyBytes || compare(key, end) >= 0
    ? { main: 0, sub: 0 }
    : { main: getUint64(key, 1), sub: getUint32(key, 9) + (key.length > Layout.historyKeyBytes ? 1 : 0) }

/**
 * The key of a place where a row may begin: the first one at or after `key`, and the ones that follow it. Rows of one
 * main revision have at most `Limits.historyRowChangesMax` changes each.
 */
const placeAfter = (history: History, key: Uint8Array, step: number): Uint8Array => {
  const { main, sub } = positionOf(history, key)
  return keyOf(history, step <= subStepsMax ? { main, sub: sub + step } : { main: main + step - subStepsMax, sub: 0 })
}

/** Enough for a damaged row and the next one. */
const subStepsMax = 2 * Limits.historyRowChangesMax

const keyOf = ({ prefix }: History, { main, sub }: Position): Uint8Array => {
  const key = new Uint8Array(Layout.historyKeyBytes)
  Layout.putHistoryKey(key, 0, main, sub, prefix)
  return key
}

const corrupt = (what: string, advice = "bring back a member whose state is whole") =>
  new Storage.StorageError({ reason: "Corrupt", message: `${what} is damaged: ${advice}` })
