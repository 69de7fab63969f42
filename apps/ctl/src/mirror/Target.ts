/**
 * All changes that a mirror makes in dkv. Each is fenced (`Position`), so a mirror that another one has replaced changes
 * nothing. After any error, `resume` finds out what has taken effect.
 */
import { Transaction } from "@dkv/client"
import { Array as Arrays, Effect, Stream } from "effect"
import { ExitCode } from "../ExitCode.ts"
import { Failure } from "../Failure.ts"
import * as Limits from "../Limits.ts"
import { type Change, type Entry, isOwn, show } from "./Entry.ts"
import { failed, fromDkv, type MirrorError, Setback } from "./Errors.ts"
import * as Position from "./Position.ts"
import type { Dkv, Stored } from "./Position.ts"
import type { Source } from "./Source.ts"

export type Step = Transaction.Step<unknown>

export interface Extras {
  /** The newest put of etcd that the changes cover. */
  readonly lastPut?: Entry | undefined
  /** Further steps of the transaction. */
  readonly others?: ReadonlyArray<Step>
}

/** Mutable. Only one of its effects may run at a time. */
export class Target {
  readonly dkv: Dkv
  private stored: Stored

  constructor(dkv: Dkv, stored: Stored) {
    this.dkv = dkv
    this.stored = stored
  }

  get position(): Position.Position {
    return this.stored.position!
  }

  /** Reads the position again. Fails if the mirror must not go on from it. */
  readonly resume = Effect.fnUntraced({ self: this }, function*(source: Source): Effect.fn.Return<void, MirrorError> {
    const stored = yield* Position.load(this.dkv)
    if (stored.position === undefined || stored.token !== this.stored.token) return yield* replaced
    yield* check(source, this.dkv, stored, stored.position)
    this.stored = stored
  })

  /** Makes the changes in one transaction. dkv then has this revision of etcd, or no whole one if it is undefined. */
  readonly write = Effect.fnUntraced(
    { self: this },
    function*(
      changes: ReadonlyArray<Change>,
      revision: number | undefined,
      { lastPut, others = [] }: Extras = {}
    ): Effect.fn.Return<void, MirrorError> {
      const { at, owners } = this.stored
      const before = this.position
      const isNewer = lastPut !== undefined && lastPut.modRevision > (before.lastPut?.revision ?? 0)
      const position: Position.Position = {
        ...before,
        revision: revision ?? before.revision,
        isWhole: revision !== undefined,
        lastPut: isNewer ? Position.sampleOf(lastPut) : before.lastPut,
        after: at,
        owners
      }
      const note = Transaction.put(Position.positionKey, Position.encode(position))
      yield* this.transact([...others, ...changes.map(stepOf), note], at + 1)
      this.stored = { ...this.stored, at: at + 1, writtenAt: at + 1, position }
    }
  )

  /** Grants or revokes leases without keys. */
  changeLeases(steps: ReadonlyArray<Step>): Effect.Effect<void, MirrorError> {
    return Effect.forEach(
      Arrays.chunksOf(steps, Limits.mirrorChangesMax),
      (some) => this.transact(some, this.stored.at),
      { discard: true }
    )
  }

  /** Fails if anything else has changed dkv since the last write. */
  readonly verify: Effect.Effect<void, MirrorError> = Effect.suspend(() => this.transact([], this.stored.at))

  /** Deletes the keys of the mirror. No mirror can start on this cluster afterwards, unless it is empty. */
  readonly release: Effect.Effect<void, MirrorError> = Effect.suspend(() =>
    this.transact([Position.positionKey, Position.ownerKey].map((key) => Transaction.remove(key)), undefined)
  )

  private readonly transact = Effect.fnUntraced(
    { self: this },
    function*(steps: ReadonlyArray<Step>, expected: number | undefined): Effect.fn.Return<void, MirrorError> {
      const { revision, succeeded } = yield* Effect.mapError(
        this.dkv.transact({ if: Position.fence(this.stored), then: Object.fromEntries(steps.entries()) }),
        fromDkv
      )
      if (succeeded && revision === (expected ?? revision)) return
      if ((yield* Position.load(this.dkv)).token !== this.stored.token) return yield* replaced
      return yield* new Setback({ message: "dkv has a change that is not from etcd, such as the end of a lease" })
    }
  )
}

/** Begins a copy in an empty cluster, or takes over from the last mirror, whether that still runs or not. */
export const claim = Effect.fnUntraced(function*(source: Source, dkv: Dkv): Effect.fn.Return<Target, MirrorError> {
  const stored = yield* Position.load(dkv)
  if (stored.position === undefined) return yield* begin(source, dkv)
  yield* check(source, dkv, stored, stored.position)
  const { revision, succeeded } = yield* Effect.mapError(
    dkv.transact({
      if: [Transaction.exists(Position.positionKey)],
      then: { owner: Transaction.put(Position.ownerKey, "") }
    }),
    fromDkv
  )
  return succeeded ? new Target(dkv, { ...stored, token: revision }) : yield* replaced
})

const begin = Effect.fnUntraced(function*(source: Source, dkv: Dkv): Effect.fn.Return<Target, MirrorError> {
  const { cluster, revision: newest } = yield* source.head
  // Another mirror may have begun at the same time.
  const occupied = Effect.flatMap(
    Position.load(dkv),
    ({ position }) => position === undefined ? notEmpty : claim(source, dkv)
  )
  if ((yield* Effect.mapError(dkv.count(), fromDkv)) > 0) return yield* occupied
  const floor = newest + Limits.mirrorMarginRevisions
  const after = yield* Effect.mapError(dkv.skipTo(floor), fromDkv)
  const position: Position.Position = { cluster, floor, revision: 0, isWhole: false, after, owners: 1 }
  const { revision, succeeded } = yield* Effect.mapError(
    dkv.transact({
      if: [Transaction.every({}, Transaction.isMissing(Position.positionKey))],
      then: {
        owner: Transaction.put(Position.ownerKey, ""),
        position: Transaction.put(Position.positionKey, Position.encode(position))
      }
    }),
    fromDkv
  )
  if (!succeeded) return yield* occupied
  return new Target(dkv, { at: revision, position, writtenAt: revision, token: revision, owners: 1 })
})

const notEmpty: Failure = failed(
  "dkv has keys, and no mirror is under way there. Nothing was changed: a mirror needs an empty cluster, so check --endpoint"
)

const replaced: Failure = Failure.of(
  ExitCode.taken,
  "another mirror has taken over, or the position of this one was deleted: this one stops"
)

/** Fails for another source, and if a program has put a key, which a new copy would destroy. */
const check = Effect.fnUntraced(function*(
  source: Source,
  dkv: Dkv,
  { at, writtenAt }: Stored,
  position: Position.Position
): Effect.fn.Return<void, MirrorError> {
  yield* Position.checkSource(source, yield* source.head, position)
  if (position.isWhole) return
  const [foreign] = yield* dkv.stream({ revision: at, minModRevision: position.after + 1, keysOnly: true }).pipe(
    Stream.filter(({ key, modRevision }) => modRevision !== writtenAt && !isOwn(key)),
    Stream.take(1),
    Stream.runCollect,
    Effect.mapError(fromDkv)
  )
  if (foreign === undefined) return
  return yield* failed(
    `another program has written the key ${show(foreign.key)} to dkv, so the mirror stops. ` +
      "If no program uses dkv yet, delete that key there, and start the mirror again"
  )
})

const stepOf = ({ entry, key }: Change): Step =>
  entry === undefined
    ? Transaction.remove(key)
    : Transaction.put(key, entry.value, entry.lease === 0n ? {} : { lease: entry.lease })
