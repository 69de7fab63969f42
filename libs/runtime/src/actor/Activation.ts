/**
 * One actor while it is in the memory of its owner. It handles one message at a time, and each ends with one fenced commit, which
 * has the condition that the state is still the one in memory.
 */
import { Cause, Clock, Effect, Option, Result, Schedule } from "effect"
import type { EntityAddress } from "effect/cluster"
import * as Commit from "../Commit.ts"
import type { Entry } from "../inbox/Mailboxes.ts"
import * as Limits from "../Limits.ts"
import { patiently } from "../Retries.ts"
import type { Actors } from "../Runtime.ts"
import * as Changes from "../store/Changes.ts"
import { replyTooLarge } from "../store/Commits.ts"
import * as Records from "../store/Records.ts"
import { ActorError } from "./ActorError.ts"
import type { State } from "./State.ts"
import * as Wire from "./Wire.ts"

export type Handlers = Readonly<Record<string, (payload: unknown) => Effect.Effect<unknown, unknown>>>

export interface Behaviour<A> {
  readonly state: State<A>
  readonly initial: A
  readonly calls: ReadonlyMap<string, Wire.CallCodecs>
  readonly attemptsMax: number
}

/** Mutable. */
export class Activation<A> {
  handlers: Handlers = {}
  /** The state as the running handler sees it. */
  draft: A
  private change: "none" | "set" | "cleared" = "none"
  /** The committed state. Undefined if it has to be read. */
  private known: { readonly state: A; readonly revision: number } | undefined
  /** A persisted message whose commit is not confirmed. A retry of it has the same id, but another entry. */
  private unconfirmed: Entry | undefined
  private readonly actors: Actors["Service"]
  private readonly behaviour: Behaviour<A>
  private readonly address: EntityAddress.EntityAddress
  private readonly key: string

  constructor(actors: Actors["Service"], behaviour: Behaviour<A>, address: EntityAddress.EntityAddress) {
    this.actors = actors
    this.behaviour = behaviour
    this.address = address
    this.key = actors.store.layout.state(address)
    this.draft = behaviour.initial
  }

  set(state: A): void {
    this.draft = state
    this.change = "set"
  }

  clear(): void {
    this.draft = this.behaviour.initial
    this.change = "cleared"
  }

  /**
   * A call that came straight from its caller, who repeats it with the same id if no answer arrives. Its result is stored with its
   * writes. A first attempt does not look for that result, but has the condition that there is none. A repeat stores its result
   * also without writes, because an earlier attempt may still arrive.
   */
  call(
    message: Wire.Message,
    id: string,
    isRepeat: boolean,
    isFirst = true
  ): Effect.Effect<Wire.Outcome, Wire.Repeat, Actors> {
    const handled = this.once(message, id, isRepeat || message.key !== undefined, isFirst)
    return this.inOrder().pipe(
      Effect.andThen(Changes.collect(handled, this.actors.commits.commit)),
      Effect.catch((error) => {
        this.known = undefined
        if (error.reason === "Conflict" && isFirst) return this.call(message, id, isRepeat, false)
        const isFinal = error._tag === "NotCommitted"
          ? error.reason === "TooLarge"
          : error.detail === "PermissionDenied"
        return isFinal ? Effect.die(new Error(error.message)) : Effect.fail(new Wire.Repeat({ message: error.message }))
      })
    )
  }

  /** A persisted message. Effect commits its transaction, and stores the defect of the last attempt. */
  send(message: Wire.Message, requestId: string, isAwaited: boolean): Effect.Effect<Wire.Outcome, never, Actors> {
    return Effect.gen({ self: this }, function*() {
      yield* this.inOrder()
      this.unconfirmed = this.actors.inbox.mailboxes.get(requestId)
      const handled = message.key === undefined ? this.handle(message) : this.once(message, requestId, true)
      const outcome = yield* savepoint(handled).pipe(
        Effect.sandbox,
        Effect.tapError((cause) =>
          Cause.hasInterrupts(cause)
            ? Effect.void
            : Effect.logWarning(`${message.name} of ${this.title} has died`, cause)
        ),
        Effect.retry({
          while: (cause) => !Cause.hasInterrupts(cause),
          times: this.behaviour.attemptsMax - 1,
          schedule: pauses
        }),
        Effect.catch(Effect.failCause),
        Effect.tap(({ isError, output }) =>
          isError === true && !isAwaited
            ? Effect.logWarning(`${message.name} of ${this.title} has failed, and no caller waits for it:`, output)
            : Effect.void
        )
      )
      // A defect is stored after the transaction, so its message stays unconfirmed until it has ended.
      ;(yield* Changes.current)!.onCommit.push(() => this.unconfirmed = undefined)
      return outcome
    })
  }

  private get title(): string {
    return `${this.address.entityType} ${JSON.stringify(this.address.entityId)}`
  }

  /**
   * After a failed commit, Effect replaces this activation and repeats the message, but only after a pause. Later messages must not
   * run meanwhile. If the commit has taken effect after all, the message ends and they go on.
   */
  private inOrder(): Effect.Effect<void> {
    return Effect.suspend(() => {
      if (this.unconfirmed === undefined) return Effect.void
      if (this.unconfirmed.state !== "done") return Effect.delay(this.inOrder(), Limits.redeliveryMillis)
      this.unconfirmed = this.known = undefined
      return Effect.void
    })
  }

  /** Handles a message unless its result is stored. With `isKept`, the result is stored also if nothing else is written. */
  private once(
    message: Wire.Message,
    id: string,
    isKept: boolean,
    isFirst = false
  ): Effect.Effect<Wire.Outcome, never, Actors> {
    return Effect.gen({ self: this }, function*() {
      const { layout } = this.actors.store
      const changes = (yield* Changes.current)!
      const key = layout.result(this.address, message.key === undefined ? `#${id}` : `=${message.key}`)
      const isBlind = isFirst && !isKept
      if (isBlind) changes.expected.set(key, 0)
      const stored = isBlind ? Option.none() : yield* Commit.get(key)
      if (Option.isSome(stored)) return Records.decode<Wire.Outcome>(stored)
      const outcome = yield* this.handle(message)
      if (!isKept && !changes.hasWrites) return outcome
      const value = Records.encode(outcome)
      if (value.length > Limits.recordBytesMax) return yield* Effect.die(replyTooLarge(value.length))
      const finished = layout.finished(
        message.key === undefined ? "replies" : "idempotencyKeys",
        yield* Clock.currentTimeMillis,
        id
      )
      changes.writes.set(key, value)
      changes.writes.set(
        finished,
        Records.encode({ keys: [key.slice(layout.prefix.length)] } satisfies Records.Finished)
      )
      return outcome
    })
  }

  /** Runs the handler. If it fails with an error of its call, that is the outcome, and its changes are dropped. */
  private handle({ input, name }: Wire.Message): Effect.Effect<Wire.Outcome> {
    return Effect.gen({ self: this }, function*() {
      yield* Effect.annotateCurrentSpan("dkv.actor.call", name)
      const codecs = this.behaviour.calls.get(name)
      if (codecs === undefined) return yield* Effect.die(new Error(`${this.title} has no call ${name} in this program`))
      const payload = yield* codecs.payload.decode(input)
      const { revision, state } = this.known ??= yield* this.read()
      const changes = (yield* Changes.current)!
      changes.expected.set(this.key, revision)
      this.draft = state
      this.change = "none"
      const result = yield* Effect.result(savepoint(Effect.suspend(() => this.handlers[name]!(payload))))
      if (Result.isFailure(result)) {
        if (result.failure instanceof ActorError) return yield* Effect.die(result.failure)
        return { isError: true, output: yield* codecs.error.encode(result.failure) }
      }
      yield* this.write(changes)
      return { output: yield* codecs.success.encode(result.success) }
    })
  }

  private write(changes: Changes.Changes): Effect.Effect<void> {
    const { change, draft: state } = this
    if (change === "none") return Effect.void
    return Effect.map(change === "set" ? this.behaviour.state.encode(state) : Effect.undefined, (value) => {
      changes.writes.set(this.key, value)
      changes.onCommit.push((revision) => this.known = { state, revision: value === undefined ? 0 : revision })
    })
  }

  private read(): Effect.Effect<{ readonly state: A; readonly revision: number }> {
    return Effect.flatMap(patiently(this.actors.store.client.get(this.key)), (found) => {
      const stored = Option.getOrUndefined(found)
      return Effect.map(this.behaviour.state.decode(stored), (state) => ({ state, revision: stored?.modRevision ?? 0 }))
    })
  }
}

const pauses = Schedule.min([
  Schedule.exponential(Limits.attemptPauseMillis),
  Schedule.spaced(Limits.attemptPauseMillisMax)
])

/** The changes of the effect are dropped if it fails. It is always within a transaction, so it never commits. */
const savepoint = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Changes.collect(effect, () => Effect.die(new Error("an actor has run outside of a transaction")))
