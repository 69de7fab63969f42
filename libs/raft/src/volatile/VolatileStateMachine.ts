/**
 * A state machine whose state is only in memory. `layer` makes a `StateMachine` of it. Raft's metadata is in memory
 * next to the state. A flush writes both into a `SnapshotStore`. A start loads the last snapshot and applies the log
 * after it again. So the log is shortened only up to the last snapshot, and no acknowledged command depends on the
 * memory.
 *
 * Source: Raft paper §7; dissertation §5.1, "Snapshotting memory-based state machines".
 *
 * After a crash, a read without `readBarrier` may return older data than before, until the log is applied again. A
 * snapshot costs what `capture` copies, and a file as large as the state. Each peer that receives one needs one more
 * file.
 */
import { Context, Effect, Exit, Fiber, Layer, Option, Scope, Semaphore, Stream } from "effect"
import { Reader, Writer } from "../codec/Bytes.ts"
import * as Codec from "../codec/SnapshotCodec.ts"
import type { Entry } from "../Entry.ts"
import { SnapshotStore } from "./SnapshotStore.ts"
import type { RecoveredMeta, SnapshotReader, SnapshotWriter } from "../StateMachine.ts"
import { StateMachine, StateMachineError } from "../StateMachine.ts"
import { VolatileMeta } from "./VolatileMeta.ts"
import * as VolatileSnapshot from "./VolatileSnapshot.ts"

export class VolatileStateMachine extends Context.Service<VolatileStateMachine, {
  /**
   * Applies commands in order and returns one result each. Must be deterministic, and return a result even for a
   * command that it cannot execute. If it fails or throws, the state counts as lost and the member stops.
   * `StateMachine.apply` describes how to recover a cluster in which every member stops at the same command.
   */
  readonly apply: (commands: ReadonlyArray<Entry>) => Effect.Effect<ReadonlyArray<Uint8Array>, StateMachineError>

  /**
   * Returns the present state as chunks, in a format of the state machine's choice, for `restore`. Raft reads the
   * chunks after `capture` has ended, while commands are applied. Later changes must not appear in them: copy what
   * changes (a `Map` with `[...map]`), and encode while the chunks are read. A chunk has at most 64 MiB; some kilobytes
   * work best. Resources in the scope are held until the chunks are read.
   */
  readonly capture: Effect.Effect<Stream.Stream<Uint8Array, StateMachineError>, StateMachineError, Scope.Scope>

  /**
   * Replaces the state with that of the chunks. They arrive as they were captured, in order and with the same
   * boundaries. Without any chunk, the state becomes the initial one. If the chunks are invalid, fail with reason
   * `Snapshot` and leave the state unchanged.
   */
  readonly restore: (chunks: Stream.Stream<Uint8Array, StateMachineError>) => Effect.Effect<void, StateMachineError>
}>()("@dkv/raft/VolatileStateMachine") {}

const make = Effect.gen(function*() {
  const machine = yield* VolatileStateMachine
  const store = yield* SnapshotStore
  /** Held while the state changes or is captured. */
  const still = yield* Semaphore.make(1)
  /**
   * Held while the stored snapshot is replaced. An older snapshot must never replace a newer one, because the log may
   * be shortened up to the newer one.
   */
  const storing = yield* Semaphore.make(1)
  let meta = new VolatileMeta(yield* Effect.scoped(restoreStored(machine, store)))
  let appliedBatches = 0
  let storedBatches = 0
  /**
   * False while the state changes. Stays false if the change failed or was interrupted: such a state must not get into
   * a snapshot.
   */
  let isWhole = true

  /** Runs `change` on a sound state. The state counts as sound again once `done` has processed the result. */
  const changing = <A, B>(change: Effect.Effect<A, StateMachineError>, done: (value: A) => B) =>
    still.withPermit(Effect.suspend(() => {
      if (!isWhole) return Effect.fail(lost)
      isWhole = false
      return Effect.map(change, (value) => {
        isWhole = true
        return done(value)
      })
    }))

  const capture = still.withPermit(Effect.suspend(() => {
    if (!isWhole) return Effect.fail(lost)
    return Effect.map(machine.capture, (state) => ({ state, meta: meta.copy(), batches: appliedBatches }))
  }))

  const flush = storing.withPermit(Effect.suspend(() => {
    if (appliedBatches === storedBatches) return Effect.void
    return Effect.scoped(Effect.gen(function*() {
      const picture = yield* capture
      const draft = yield* store.draft
      yield* VolatileSnapshot.write(draft, picture.meta, picture.state)
      yield* draft.commit
      storedBatches = picture.batches
    }))
  }))

  /**
   * The chunks of a snapshot have to be the same at every read. So they are written once, into a separate draft that is
   * never committed, because a flush may store a newer snapshot meanwhile. Only the first reader waits for the writing.
   * The captured state is released after it.
   */
  const snapshot = Effect.gen(function*() {
    const captured = yield* Scope.fork(yield* Effect.scope)
    const picture = yield* Scope.provide(capture, captured)
    const draft = yield* store.draft
    const writing = yield* VolatileSnapshot.write(draft, picture.meta, picture.state).pipe(
      Effect.ensuring(Scope.close(captured, Exit.void)),
      Effect.forkScoped
    )
    return {
      read: Effect.fnUntraced(function*(cursor) {
        yield* Fiber.join(writing)
        const chunk = yield* draft.read(cursor.length === 0 ? 0 : new Reader(cursor).uint64())
        if (Option.isNone(chunk)) {
          return yield* VolatileSnapshot.refused("the cursor points after the end of the snapshot")
        }
        const { data, next } = chunk.value
        return { data, next: Codec.isLast(data) ? Option.none() : Option.some(new Writer(8).uint64(next).finish()) }
      })
    } satisfies SnapshotReader
  })

  const install = Effect.gen(function*() {
    const draft = yield* store.draft
    const check = new VolatileSnapshot.Check()
    /**
     * Replaces the state before it is stored. If a state that `restore` refuses were stored, the member could not start
     * again.
     */
    const replace = (received: RecoveredMeta) =>
      changing(
        machine.restore(VolatileSnapshot.stateOf(draft)).pipe(
          Effect.tapError(({ reason }) => Effect.sync(() => void (isWhole = reason === "Snapshot"))),
          Effect.andThen(draft.commit)
        ),
        () => {
          meta = new VolatileMeta(received)
          storedBatches = ++appliedBatches
        }
      )
    return {
      write: (chunk) =>
        Effect.suspend(() => {
          const refusal = check.take(chunk)
          return refusal === undefined ? draft.write(chunk) : Effect.fail(VolatileSnapshot.refused(refusal))
        }),
      commit: Effect.suspend(() => {
        const received = check.finish()
        if (typeof received === "string") return Effect.fail(VolatileSnapshot.refused(received))
        return storing.withPermit(replace(received))
      })
    } satisfies SnapshotWriter
  })

  /** With this snapshot, the next start need not apply the log again. If it fails, the log still has everything. */
  yield* Effect.addFinalizer(() =>
    isWhole
      ? Effect.catchCause(flush, (cause) => Effect.logWarning("could not store a snapshot while closing", cause))
      : Effect.void
  )

  return StateMachine.of({
    recover: Effect.sync(() => meta.copy()),
    apply: (commands, changes) =>
      changing(commands.length === 0 ? Effect.succeed([]) : machine.apply(commands), (results) => {
        meta.keep(changes, results)
        appliedBatches++
        return results
      }),
    flush,
    snapshot,
    install
  })
})

const lost = new StateMachineError({
  reason: "Io",
  message:
    "The state in memory is lost: a change of it failed or was interrupted. Start the member again; it continues from its last snapshot."
})

/** Loads the stored snapshot. All of it is verified before the state machine gets any of it. */
const restoreStored = Effect.fnUntraced(
  function*(machine: VolatileStateMachine["Service"], store: SnapshotStore["Service"]) {
    const stored = yield* store.stored
    if (Option.isNone(stored)) {
      yield* machine.restore(Stream.empty)
      return { head: Option.none(), records: [] } satisfies RecoveredMeta
    }
    const meta = yield* VolatileSnapshot.verify(stored.value)
    yield* machine.restore(VolatileSnapshot.stateOf(stored.value))
    return meta
  },
  Effect.mapError((error) => {
    const { cause, message, reason } = error
    if (reason !== "Corrupt" && reason !== "Foreign" && reason !== "Snapshot") return error
    const ifForeign = reason === "Corrupt" ? "" : "Start the version that wrote it. Otherwise: "
    return new StateMachineError({
      reason: reason === "Snapshot" ? "Foreign" : reason,
      message: `The stored snapshot cannot be used: ${message}. ${ifForeign}` +
        // Without its log, the member could vote again under its old id, and acknowledged commands could be lost.
        "Remove that snapshot but keep the log, and start the member with repairState: another member sends its state.",
      cause
    })
  })
)

/**
 * Turns a volatile state machine into a `StateMachine`. Fails if the stored snapshot cannot be used; the message says
 * what to do.
 */
export const layer: Layer.Layer<StateMachine, StateMachineError, VolatileStateMachine | SnapshotStore> = Layer.effect(
  StateMachine,
  make
)
