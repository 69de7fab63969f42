/**
 * Checks reads that may be stale. They must show a state that existed. If their staleness is bounded, the state must
 * include everything that was acknowledged before that bound. Stale reads are not part of the linearizable history, but
 * are compared with it.
 */
import { Option } from "effect"
import type { History, Operation } from "../../linearizability/History.ts"
import { asks, changed, initialRevision, isWrite, same, tells } from "../../linearizability/KvModel.ts"
import type { FoundKey, Input, KeyValue, Output, Read } from "../../linearizability/KvModel.ts"

export interface StaleRead {
  readonly client: string
  readonly input: Read
  /** `Infinity` if any former state is allowed. */
  readonly maxStalenessMillis: number
  readonly callTimeMillis: number
  readonly returnTimeMillis: number
  /** The revision of the state, if the reply has it. */
  readonly revision: number | undefined
  readonly kvs: ReadonlyArray<KeyValue>
  /** It asked for a revision whose compaction was acknowledged before the call. */
  readonly isCompacted?: boolean
}

export const shownRule = "a stale read shows a state that existed"
export const boundRule = "a bounded read is no staler than its bound"

export interface Breach {
  readonly rule: typeof shownRule | typeof boundRule
  readonly message: string
}

/** A change of a key that certainly took place. */
interface Change {
  readonly revision: number
  readonly isDelete: boolean
  /** The time of the acknowledgement, or `Infinity` if the change is known only from reads. */
  readonly toldAt: number
}

/** The facts about the store that follow from a history. */
interface Facts {
  /** The changes of each key, by revision. */
  readonly changes: ReadonlyMap<string, ReadonlyArray<Change>>
  /** The write of each value. */
  readonly writers: ReadonlyMap<string, Operation<Input, Output>>
  /** The row of each value, as a read returned it. */
  readonly seen: Map<string, KeyValue>
  /** For each key, the time of the first delete with an unknown outcome. */
  readonly unknownDeletes: ReadonlyMap<string, number>
  readonly writeCalls: ReadonlyArray<number>
}

/**
 * Returns the first rule that each read breaks, or `undefined`. `clockDrift` is the largest deviation of a clock, as a
 * share.
 */
export const check = (
  history: History<Input, Output>,
  reads: ReadonlyArray<StaleRead>,
  clockDrift: number
): ReadonlyArray<Breach | undefined> => {
  const facts = factsOf(history)
  return reads.map((read) => {
    const was = misshown(facts, read)
    if (was !== undefined) return { rule: shownRule, message: `${describe(read)}: ${was}` }
    const missing = missed(facts, read, read.callTimeMillis - read.maxStalenessMillis / (1 - clockDrift))
    return missing === undefined ? undefined : { rule: boundRule, message: `${describe(read)}: ${missing}` }
  })
}

/** Returns what in the reply can never have been true. */
const misshown = (facts: Facts, read: StaleRead): string | undefined => {
  const { input, isCompacted, kvs, returnTimeMillis, revision } = read
  if (isCompacted === true) return `revision ${revision} was compacted, so its state no longer exists`
  const ceiling = initialRevision + facts.writeCalls.filter((at) => at <= returnTimeMillis).length
  const told = revision ?? Math.max(initialRevision, ...kvs.map(({ modRevision }) => modRevision))
  if (told > ceiling) return `revision ${told} after only ${ceiling - initialRevision} writes`
  for (const kv of kvs) {
    const writer = facts.writers.get(kv.value)
    if (!asks(input, kv.key)) return `${kv.key} was not requested`
    if (writer === undefined || !isWrite(writer.input) || writer.input.key !== kv.key) {
      return `${kv.key}=${kv.value} was never written`
    }
    if (writer.callTimeMillis > returnTimeMillis) return `${kv.key}=${kv.value} was not written yet`
    if (revision !== undefined && kv.modRevision > revision) {
      return `${kv.key}=${kv.value} has revision ${kv.modRevision}, but the state has ${revision}`
    }
    const { output } = writer
    if (Option.isSome(output) && !(changed(writer.input, output.value) && output.value.revision === kv.modRevision)) {
      return `${kv.key}=${kv.value} was not written at ${kv.modRevision}`
    }
    const known = facts.seen.get(kv.value) ?? kv
    facts.seen.set(kv.value, known)
    if (!same(known, kv)) return `${kv.key}=${kv.value} differs from other reads`
  }
  if (revision === undefined) return undefined
  for (const [key, changes] of facts.changes) {
    if (!tells(input, kvs, key)) continue
    const shown = kvs.find((kv) => kv.key === key)
    const newer = changes.filter((change) => change.revision <= revision && change.revision > (shown?.modRevision ?? 0))
    const last = newer.at(-1)
    if (last === undefined) continue
    if (shown !== undefined) {
      return `${key} changed at ${last.revision}, but the read shows revision ${shown.modRevision}`
    }
    if (!last.isDelete && !mayBeDeleted(facts, key, returnTimeMillis)) {
      return `${key} is missing, but was put at ${last.revision}`
    }
  }
  return undefined
}

/** Returns a change that was acknowledged before `until`, but is missing in the reply. */
const missed = (
  facts: Facts,
  { input, kvs, returnTimeMillis, revision }: StaleRead,
  until: number
): string | undefined => {
  for (const [key, changes] of facts.changes) {
    const due = changes.filter(({ toldAt }) => toldAt < until).at(-1)
    if (due === undefined) continue
    if (revision !== undefined && revision < due.revision) {
      return `revision ${due.revision} was acknowledged, but the read shows ${revision}`
    }
    if (!tells(input, kvs, key)) continue
    const shown = kvs.find((kv) => kv.key === key)
    if (shown !== undefined && shown.modRevision < due.revision) {
      return `${key} changed at ${due.revision}, but the read shows revision ${shown.modRevision}`
    }
    if (shown !== undefined || mayBeDeleted(facts, key, returnTimeMillis)) continue
    const isGone = changes.some((change) => change.isDelete && change.revision >= due.revision)
    if (!isGone) return `${key} is missing, but was put at ${due.revision}`
  }
  return undefined
}

const mayBeDeleted = ({ unknownDeletes }: Facts, key: string, until: number): boolean =>
  (unknownDeletes.get(key) ?? Infinity) <= until

const factsOf = (history: History<Input, Output>): Facts => {
  const byRevision = new Map<number, Change & { readonly key: string }>()
  const writers = new Map<string, Operation<Input, Output>>()
  const seen = new Map<string, KeyValue>()
  const unknownDeletes = new Map<string, number>()
  const see = ({ value, ...kv }: FoundKey) => {
    if (value !== undefined) seen.set(value, { ...kv, value })
    if (byRevision.has(kv.modRevision)) return
    byRevision.set(kv.modRevision, { key: kv.key, revision: kv.modRevision, isDelete: false, toldAt: Infinity })
  }
  for (const operation of history) {
    const { callTimeMillis, input, returnTimeMillis } = operation
    const output = Option.getOrUndefined(operation.output)
    if (output?._tag === "Range") output.kvs.forEach(see)
    if (output?._tag === "Compared" && Option.isSome(output.current)) see(output.current.value)
    if (!isWrite(input)) continue
    if ("value" in input) writers.set(input.value, operation)
    const isDelete = !("value" in input)
    if (output === undefined) {
      if (isDelete) {
        unknownDeletes.set(input.key, Math.min(callTimeMillis, unknownDeletes.get(input.key) ?? Infinity))
      }
    } else if (changed(input, output) && output._tag !== "Range") {
      const { revision } = output
      byRevision.set(revision, { key: input.key, revision, isDelete, toldAt: returnTimeMillis })
    }
  }
  const changes = new Map<string, Array<Change>>()
  for (const { key, ...change } of [...byRevision.values()].sort((a, b) => a.revision - b.revision)) {
    const others = changes.get(key)
    if (others === undefined) changes.set(key, [change])
    else others.push(change)
  }
  const writeCalls = history.flatMap(({ callTimeMillis, input }) => isWrite(input) ? [callTimeMillis] : [])
  return { changes, writers, seen, unknownDeletes, writeCalls }
}

const describe = ({ callTimeMillis, client, maxStalenessMillis }: StaleRead): string =>
  `${client} at ${callTimeMillis.toFixed(0)} ms${
    maxStalenessMillis === Infinity ? "" : `, ${maxStalenessMillis} ms maximum staleness`
  }`
