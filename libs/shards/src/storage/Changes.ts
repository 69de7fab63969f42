/** The reads and writes of one commit, while they are collected. */
import { Client, Transaction } from "@dkv/client"
import { Context, Effect, Exit, Option, Stream } from "effect"
import type { Reply } from "effect/cluster"
import * as Limits from "../base/Limits.ts"
import { patiently } from "../base/Retries.ts"
import type { Entity } from "./Layout.ts"
import type { Finished, Range } from "./Records.ts"
import { ranks } from "./space/Thresholds.ts"

/** A request that is written unless its primary key exists at the commit. */
export interface Keyed {
  readonly requestId: string
  readonly keys: ReadonlyArray<string>
  readonly value: Uint8Array
  /** Is written in its place if the key exists. */
  readonly notice?: Notice | undefined
  /** `otherwise` is written beside the request, unless `key` has this mod revision at the commit. */
  readonly check?: { readonly key: string; readonly revision: number; readonly otherwise: Notice } | undefined
}

export interface Notice {
  readonly key: string
  readonly value: Uint8Array
}

/** A nested transaction that puts `key`. It is left out if the commit has another write of that key. Mutable. */
export interface Optional {
  readonly key: string
  readonly step: Transaction.Step<{ readonly succeeded: boolean }>
  /** Set before the calls of `onCommit`. */
  hasSucceeded: boolean
}

/** An item for keys that the runs of one commit share. `write` gets all items of its group. */
export interface Shared<Item = never> {
  readonly group: string
  readonly item: unknown
  readonly write: (changes: Changes, items: ReadonlyArray<Item>) => void
}

/** Work that may run again. Its `id` is the same in all attempts. The other fields keep the results of its calls until it has ended. */
export interface Source extends Pick<Finished, "step" | "heldBy"> {
  readonly id: string
  readonly repeatsForMillis?: number | undefined
}

/** The handler of an actor. Mutable. */
export interface Handler {
  readonly address: Entity
  readonly caller?: string | undefined
  /** When its timer or its delayed message was due. */
  readonly dueMillis?: number | undefined
  readonly source: () => Source
  /** An operator has retried its failed message. */
  readonly isRetried?: boolean | undefined
  /** Waits until the earlier handlers of the actor have committed. */
  readonly settled: Effect.Effect<void>
  /** It has read or written a key that other actors may use too. */
  usesOtherKeys: boolean
  hasFailed: boolean
  fiber: object | undefined
  hasSent: boolean
  /** Set when it clears its actor: the keys of the timers that it has set since. */
  timersSinceClear?: Set<string>
  /** Runs before it calls an actor. */
  readonly onCall: () => void
}

/** An entry for the stream with this name, which keeps so many. */
export interface Appended {
  readonly name: string
  readonly keep: number
  readonly json: string
}

export interface Size {
  /** The reads or the writes, whichever are more. */
  readonly parts: number
  readonly bytes: number
}

/** Why the store would refuse a commit, if it would. */
export const excessOf = ({ bytes, parts }: Size): string | undefined =>
  parts > Limits.commitWritesMax
    ? `a commit has ${parts} reads or writes, and the limit is ${Limits.commitWritesMax}: divide the work among messages`
    : bytes > Limits.commitBytesMax
    ? `a commit has ${bytes} bytes, and the limit is ${Limits.commitBytesMax}: divide the work among messages`
    : undefined

export class Changes {
  readonly parent: Changes | undefined
  /** The mod revisions that keys must have, or 0 for a missing key. A rollback keeps them: its reason may depend on them. */
  readonly expected: Map<string, number>
  /** The create revisions that keys must have. */
  readonly created: Map<string, number> = new Map()
  /** Undefined deletes the key. */
  readonly writes: Map<string, Uint8Array | undefined> = new Map()
  /** Deletes that need no condition of their own. */
  readonly removals: Array<string> = []
  /** By the key that must be missing. */
  readonly keyed: Map<string, Keyed> = new Map()
  /** Final replies. They become writes at the commit. */
  readonly replies: Array<Reply.WithExitEncoded> = []
  readonly onCommit: Array<(revision: number) => void> = []
  readonly handler: Handler | undefined
  /** The leases of written keys. */
  leases: Map<string, number> | undefined
  /** They become writes when the handler has ended. */
  appended: Array<Appended> | undefined
  optional: Array<Optional> | undefined
  /** They become writes in a group commit. */
  shared: Array<Shared> | undefined
  isOpen = true
  /** How far the commit may go beyond the limit of a full store. */
  rank: number = ranks.newWork
  private ranges: Array<Range & { readonly keysMax: number }> | undefined

  constructor(parent?: Changes, handler?: Handler) {
    this.handler = handler ?? parent?.handler
    this.parent = parent
    this.expected = parent?.expected ?? new Map()
  }

  get hasWrites(): boolean {
    return this.writes.size + this.keyed.size > 0
  }

  get isEmpty(): boolean {
    return this.writes.size + this.keyed.size + this.expected.size + this.created.size === 0 &&
      this.removals.length + this.replies.length + this.onCommit.length === 0 &&
      (this.appended ?? this.ranges ?? this.optional ?? this.shared) === undefined
  }

  /** These changes, and those around them. */
  get chain(): ReadonlyArray<Changes> {
    return this.parent === undefined ? [this] : [this, ...this.parent.chain]
  }

  get size(): Size {
    if (this.isEmpty) return { parts: 0, bytes: 0 }
    let [bytes, writes] = [0, this.writes.size + this.removals.length + 2 * (this.shared?.length ?? 0)]
    for (const { keysMax } of this.ranges ?? []) writes += Math.ceil(keysMax / Limits.rangeKeysPerWrite)
    for (const key of this.removals) bytes += key.length
    for (const [key, value] of this.writes) bytes += Buffer.byteLength(key) + (value?.length ?? 0)
    for (const key of this.expected.keys()) bytes += Buffer.byteLength(key)
    for (const { check, keys, notice, value } of this.keyed.values()) {
      writes += keys.length + Number(check !== undefined)
      if (check !== undefined) bytes += check.key.length + check.otherwise.key.length + check.otherwise.value.length
      bytes += (notice?.key.length ?? 0) + (notice?.value.length ?? 0)
      for (const key of keys) bytes += Buffer.byteLength(key) + value.length
    }
    return { parts: Math.max(writes, this.expected.size + this.keyed.size), bytes }
  }

  /** Those of `expected`, and then those of `created`. */
  get conditions(): Array<Transaction.Condition> {
    const conditions: Array<Transaction.Condition> = []
    for (const [key, revision] of this.expected) conditions.push(Transaction.modRevision(key, "=", revision))
    for (const [key, revision] of this.created) conditions.push(Transaction.createRevision(key, "=", revision))
    return conditions
  }

  /** The value of a key with these changes. The commit gets the condition that no other writer has changed it. */
  read(client: Client.Client["Service"], key: string): Effect.Effect<Option.Option<Uint8Array>> {
    return Effect.gen(() => this.readOne(client, key))
  }

  private *readOne(client: Client.Client["Service"], key: string): Effect.fn.Return<Option.Option<Uint8Array>> {
    const writer = this.chain.find(({ writes }) => writes.has(key))
    if (writer !== undefined) return Option.fromUndefinedOr(writer.writes.get(key))
    if (this.handler !== undefined) yield* this.handler.settled
    const stored = yield* patiently(client.get(key))
    if (!this.expected.has(key)) this.expected.set(key, Option.getOrUndefined(stored)?.modRevision ?? 0)
    return Option.map(stored, ({ value }) => value)
  }

  /** The values below a prefix with these changes. The commit gets no condition, so it is for keys that only this actor adds. */
  readBelow(client: Client.Client["Service"], prefix: string): Effect.Effect<Map<string, Uint8Array>> {
    return Effect.gen({ self: this }, function*() {
      if (this.handler !== undefined) yield* this.handler.settled
      const stored = yield* patiently(Stream.runCollect(client.stream({ prefix })))
      const all = new Map(stored.map(({ key, value }) => [Client.keyText(key), value]))
      for (const [key, value] of this.chain.toReversed().flatMap(({ writes }) => [...writes])) {
        if (value === undefined) all.delete(key)
        else if (key.startsWith(prefix)) all.set(key, value)
      }
      return all
    })
  }

  findKeyed(key: string): Keyed | undefined {
    return this.keyed.get(key) ?? this.parent?.findKeyed(key)
  }

  /** The first request with a key counts. */
  addKeyed(key: string, request: Keyed): void {
    if (this.findKeyed(key) === undefined) this.keyed.set(key, request)
    else if (request.notice !== undefined) this.writes.set(request.notice.key, request.notice.value)
  }

  /** No later write of the commit may lie in this range. */
  removeRange({ from, to }: Range, keysMax: number): void {
    for (const key of this.writes.keys()) if (key >= from && key < to) this.writes.delete(key)
    ;(this.ranges ??= []).push({ from, to, keysMax })
  }

  /** Turns `shared` into writes. */
  writeShared(): void {
    const groups = Map.groupBy(this.shared ?? [], ({ group }) => group)
    this.shared = undefined
    for (const all of groups.values()) all[0]!.write(this, all.map(({ item }) => item as never))
  }

  toTransaction(fence: ReadonlyArray<Transaction.Condition>): Transaction.Transaction<Transaction.Steps, {}> {
    this.optional &&= this.optional.filter(({ key }) => !this.writes.has(key) && !this.keyed.has(key))
    const steps: Array<Transaction.Step<unknown>> = this.optional?.map(({ step }) => step) ?? []
    for (const [key, value] of this.writes) {
      const lease = this.leases?.get(key)
      steps.push(
        value === undefined
          ? Transaction.remove(key)
          : Transaction.put(key, value, lease === undefined ? undefined : { lease })
      )
    }
    for (const key of this.removals) steps.push(Transaction.remove(key))
    for (const { from, to } of this.ranges ?? []) steps.push(Transaction.removeRange({ from, to }))
    for (const [missing, { check, keys, notice, value }] of this.keyed) {
      const dropped = notice === undefined ? [] : [Transaction.put(notice.key, notice.value)]
      const puts = keys.map((key) => Transaction.put(key, value))
      const then = stepsOf<unknown>(check === undefined ? puts : [...puts, stepOfCheck(check)])
      steps.push(Transaction.nested({ if: [Transaction.isMissing(missing)], then, else: stepsOf(dropped) }))
    }
    return { if: [...fence, ...this.conditions], then: stepsOf(steps) }
  }

  /** Takes the results of `toTransaction`. */
  committed(revision: number, results: Readonly<Record<string, unknown>>): void {
    this.optional?.forEach((one, at) => one.hasSucceeded = (results[at] as { readonly succeeded: boolean }).succeeded)
    for (const committed of this.onCommit) committed(revision)
  }

  /** Adds the conditions and the writes of another commit. Its conditions must not depend on the writes of this one. */
  absorb(other: Changes): void {
    if (other.isEmpty) return
    for (const [key, revision] of other.expected) this.expected.set(key, revision)
    for (const [key, revision] of other.created) this.created.set(key, revision)
    other.moveTo(this)
  }

  moveTo(parent: Changes): void {
    for (const [key, value] of this.writes) parent.writes.set(key, value)
    for (const [key, keyed] of this.keyed) parent.addKeyed(key, keyed)
    if (this.appended !== undefined) parent.appended = [...parent.appended ?? [], ...this.appended]
    if (this.ranges !== undefined) (parent.ranges ??= []).push(...this.ranges)
    if (this.optional !== undefined) (parent.optional ??= []).push(...this.optional)
    if (this.shared !== undefined) (parent.shared ??= []).push(...this.shared)
    parent.removals.push(...this.removals)
    parent.replies.push(...this.replies)
    parent.onCommit.push(...this.onCommit)
  }
}

const stepOfCheck = ({ key, otherwise, revision }: NonNullable<Keyed["check"]>): Transaction.Step<unknown> =>
  Transaction.nested({
    if: [Transaction.modRevision(key, "!=", revision)],
    then: { put: Transaction.put(otherwise.key, otherwise.value) }
  })

export const stepsOf = <A>(steps: ReadonlyArray<Transaction.Step<A>>): Record<string, Transaction.Step<A>> =>
  Object.fromEntries(steps.entries())

export const Current: Context.Reference<Changes | undefined> = Context.Reference<Changes | undefined>(
  "@dkv/actors/Changes",
  { defaultValue: () => undefined }
)

/** The transaction of this fiber. A fiber that has outlasted its transaction has none. */
export const current: Effect.Effect<Changes | undefined> = Effect.withFiber((fiber) => {
  const changes = fiber.getRef(Current)
  return Effect.succeed(changes?.isOpen === true ? changes : undefined)
})

/**
 * Collects the changes of an effect. If it succeeds, they join the transaction around it, or else go to `commit`. If it fails, they
 * are dropped.
 */
export const collect = <A, E, R, E2>(
  effect: Effect.Effect<A, E, R>,
  commit: (changes: Changes) => Effect.Effect<void, E2>
): Effect.Effect<A, E | E2, R> =>
  Effect.uninterruptibleMask((restore) =>
    Effect.flatMap(current, (parent) => {
      const changes = new Changes(parent)
      return Effect.flatMap(
        Effect.exit(restore(Effect.provideService(effect, Current, changes))),
        (exit): Effect.Effect<A, E | E2> => {
          changes.isOpen = false
          if (Exit.isFailure(exit)) return exit
          if (parent === undefined) return Effect.andThen(commit(changes), exit)
          changes.moveTo(parent)
          return exit
        }
      )
    })
  )
