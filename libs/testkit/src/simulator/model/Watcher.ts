/**
 * What one watch of a simulated client has received, and whether that can be. Each change of a key must follow the one
 * before it, so a lost change is noticed although nobody else has seen it.
 */
import type { Watch } from "@dkv/client"
import { Option } from "effect"
import type { Rules } from "../rules/Rules.ts"

const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString()

/** Changes of all watches, by revision and key. They have to agree. Mutable. */
export class Delivered {
  private readonly changes = new Map<string, string>()
  /** The keys that were written together in one revision, as their writer knows. */
  private readonly written = new Map<number, ReadonlyMap<string, string | undefined>>()
  /** The highest revision that a client has tried to compact. */
  compacted = 0

  /** A write was acknowledged at this revision. A deleted key has no value. */
  wrote(revision: number, keys: ReadonlyMap<string, string | undefined>): void {
    this.written.set(revision, keys)
  }

  /** Why the changes of a revision cannot be right, or undefined. */
  faultOf({ changes, revision }: Watch.Changes, isWatched: (key: string) => boolean): string | undefined {
    const found = new Map(changes.map((change) => [text(change.key), change]))
    for (const [key, change] of found) {
      const value = change._tag === "Put" ? `${change.version} ${text(change.value)}` : "deleted"
      const place = `${revision} ${key}`
      const before = this.changes.get(place)
      if (before !== undefined && before !== value) {
        return `${key} is "${value}" for one watch and "${before}" for another`
      }
      this.changes.set(place, value)
    }
    for (const [key, value] of this.written.get(revision) ?? []) {
      if (!isWatched(key)) continue
      const change = found.get(key)
      if (change === undefined) return `${key} is missing`
      if ((change._tag === "Put" ? text(change.value) : undefined) !== value) return `${key} has another value`
    }
    return undefined
  }

  /** The revisions between two others at which a watched key was written. */
  missedBetween(after: number, before: number, isWatched: (key: string) => boolean): ReadonlyArray<number> {
    const missed: Array<number> = []
    for (const [revision, keys] of this.written) {
      if (revision > after && revision < before && [...keys.keys()].some(isWatched)) missed.push(revision)
    }
    return missed
  }
}

/** A request for progress has returned `revision`. A client had seen `known` before the request. */
export const checkRequested = (
  rules: Rules,
  name: string,
  { known, revision }: { readonly known: number; readonly revision: number }
): void =>
  rules.check(
    "requested progress covers every acknowledged write",
    revision >= known,
    () => `${name} got revision ${revision}, but the store had ${known} before the call`
  )

interface Last {
  readonly revision: number
  /** 0 after a delete. */
  readonly version: number
}

/** Mutable. It outlives the process of its client: then the next one goes on where it was. */
export class Watcher {
  /** Undefined until something has arrived. */
  after: number | undefined
  readonly prefix: string
  readonly withPrevious: boolean
  readonly withProgress: boolean
  readonly name: string
  private readonly delivered: Delivered
  private readonly rules: Rules
  private last = new Map<string, Last>()

  constructor(
    name: string,
    options: { readonly prefix: string; readonly withPrevious: boolean; readonly withProgress: boolean },
    delivered: Delivered,
    rules: Rules
  ) {
    this.name = name
    this.prefix = options.prefix
    this.withPrevious = options.withPrevious
    this.withProgress = options.withProgress
    this.delivered = delivered
    this.rules = rules
  }

  private readonly isWatched = (key: string): boolean => key.startsWith(this.prefix)

  receive(event: Watch.Changes): void {
    const { changes, revision } = event
    if (changes.length === 0) return this.progress(revision)
    const { after = 0, delivered, name, rules } = this
    rules.check(
      "a watch delivers each revision once, in order",
      revision > after,
      () => `${name} got revision ${revision} after ${after}`
    )
    const missed = this.after === undefined ? [] : delivered.missedBetween(after, revision, this.isWatched)
    rules.check(
      "a watch misses no change",
      missed.length === 0,
      () => `${name} got revision ${revision} after ${after}, but not ${missed.join()}`
    )
    const fault = delivered.faultOf(event, this.isWatched)
    rules.check(
      "a watch delivers what was written",
      fault === undefined,
      () => `${name}, revision ${revision}: ${fault}`
    )
    for (const change of changes) this.follow(change, revision)
    this.after = revision
  }

  private progress(revision: number): void {
    const { after, delivered, name, rules } = this
    rules.check(
      "a watch delivers each revision once, in order",
      revision > (after ?? 0),
      () => `${name} got progress to revision ${revision} after ${after}`
    )
    const missed = after === undefined ? [] : delivered.missedBetween(after, revision + 1, this.isWatched)
    rules.check(
      "progress never overtakes a change",
      missed.length === 0,
      () => `${name} got progress to revision ${revision} after ${after}, but not the changes of ${missed.join()}`
    )
    this.after = revision
  }

  private follow(change: Watch.Change, revision: number): void {
    const key = text(change.key)
    const version = change._tag === "Put" ? change.version : 0
    const before = this.last.get(key)
    this.last.set(key, { revision, version })
    if (before === undefined) return
    this.rules.check(
      "a watch misses no change",
      version === 0 ? before.version > 0 : version === before.version + 1,
      () => `${this.name}: ${key} has version ${version} at ${revision}, after ${before.version} at ${before.revision}`
    )
    if (!this.withPrevious || before.version === 0 || before.revision <= this.delivered.compacted) return
    const previous = Option.getOrUndefined(change.previous)?.modRevision
    this.rules.check(
      "a watch delivers what was written",
      previous === before.revision,
      () => `${this.name}: the change of ${key} at ${revision} follows ${before.revision}, not ${previous}`
    )
  }

  /** The changes after the last ones are compacted. */
  compacted(): void {
    const { after = 0, delivered, name, rules } = this
    rules.check(
      "a watch ends only after a compaction",
      after < delivered.compacted,
      () => `${name} was compacted after revision ${after}, but only ${delivered.compacted} was`
    )
    this.after = undefined
    this.last = new Map()
  }
}
