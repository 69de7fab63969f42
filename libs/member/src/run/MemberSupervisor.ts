/**
 * Keeps the services of a member available while its incarnations are replaced. Clients keep their connections, and a
 * program keeps the layer. Between two incarnations the member is fenced: it refuses every call, and refused calls
 * change nothing.
 *
 * The streams `leader` and `events` of `RaftNode` continue across incarnations, and events keep rising numbers.
 * `latency` starts again.
 */
import { KvReader, Space } from "@dkv/kv"
import { Configuration, MembershipError, MemberStopped, RaftError, RaftNode, StateMachine } from "@dkv/raft"
import type { Control, PeerPort } from "@dkv/transport"
import { Cause, Context, Deferred, Effect, Exit, Layer, Option, PubSub, Scope, Stream } from "effect"
import * as Damage from "../repair/Damage.ts"
import type { DkvError } from "../DkvError.ts"
import type { FullOptions } from "../config/MemberOptions.ts"
import * as Incarnation from "./Incarnation.ts"
import * as MemberNames from "../control/MemberNames.ts"
import * as Limits from "../Limits.ts"
import type { Parts } from "../Parts.ts"
import * as Rebuild from "../repair/Rebuild.ts"
import * as RemovalWatch from "../repair/RemovalWatch.ts"
import type { MemberIdentity } from "../identity/MemberIdentity.ts"

type Attempt =
  | { readonly _tag: "Running"; readonly incarnation: Incarnation.Incarnation; readonly scope: Scope.Closeable }
  | { readonly _tag: "Damaged"; readonly damage: Damage.Damage }

/** Fails if the first incarnation cannot be opened, unless the reason is damage. */
export const layer = <E, R>(options: FullOptions, parts: Parts<E, R>, self: MemberIdentity): Layer.Layer<
  RaftNode.RaftNode | KvReader,
  E | DkvError,
  R | Control.Control | PeerPort.PeerPort
> => Layer.effectContext(make(options, parts, self))

const make = Effect.fnUntraced(function*<E, R>(options: FullOptions, parts: Parts<E, R>, self: MemberIdentity) {
  const scope = yield* Effect.scope
  const stopped = yield* Deferred.make<never, MemberStopped>()
  const leader = yield* PubSub.sliding<Option.Option<string>>({ capacity: 1, replay: 1 })
  const events = yield* PubSub.sliding<RaftNode.Event>(Limits.eventsMax)
  const names = yield* MemberNames.Current
  let current: Incarnation.Incarnation | undefined
  let last: RaftNode.Status | undefined
  let eventsBefore = 0
  let ended: string | undefined

  const attempt: Effect.Effect<Attempt, E | DkvError, R | Control.Control | PeerPort.PeerPort> = Effect.gen(
    function*() {
      const { diverged, rebuild } = self.record()
      if (diverged !== undefined) return { _tag: "Damaged", damage: { ...noted(diverged), isDiverged: true } }
      if (Option.isSome(rebuild)) return { _tag: "Damaged", damage: noted(rebuild.value.reason) }
      const inner = yield* Scope.fork(scope)
      const exit = yield* Effect.exit(Scope.provide(Incarnation.open(options, parts, self), inner))
      if (Exit.isSuccess(exit)) return { _tag: "Running", incarnation: exit.value, scope: inner }
      const damage = Damage.of(Cause.squash(exit.cause))
      if (damage !== undefined) yield* Rebuild.note(self, damage)
      yield* Scope.close(inner, exit)
      return damage === undefined ? yield* Effect.failCause(exit.cause) : { _tag: "Damaged", damage }
    }
  )

  /** Serves until there is damage, and returns the damage. */
  const serve = Effect.fnUntraced(function*({ incarnation, scope: inner }: Extract<Attempt, { _tag: "Running" }>) {
    yield* Effect.forkIn(Stream.runForEach(incarnation.node.leader, (known) => PubSub.publish(leader, known)), inner)
    const before = eventsBefore
    yield* Effect.forkIn(
      Stream.runForEach(incarnation.node.events, (event) => {
        eventsBefore = before + event.number
        return PubSub.publish(events, { ...event, number: eventsBefore })
      }),
      inner
    )
    const error = yield* Effect.flip(incarnation.stopped)
    const damage = error === RemovalWatch.returning ? noted(Rebuild.removal) : Damage.of(error)
    if (damage === undefined) return yield* Effect.fail(error)
    yield* Rebuild.note(self, damage)
    last = yield* incarnation.node.status
    current = undefined
    self.setFenced(damage.message)
    yield* Scope.close(inner, Exit.void)
    yield* PubSub.publish(leader, Option.none())
    return damage
  })

  let running: Scope.Closeable | undefined
  const enter = (attempt: Attempt): void => {
    current = attempt._tag === "Running" ? attempt.incarnation : undefined
    running = attempt._tag === "Running" ? attempt.scope : undefined
    self.setFenced(attempt._tag === "Running" ? undefined : attempt.damage.message)
  }

  /** Stops answering clients and other members first, because closing may hang on a failed disk. */
  const stop = Effect.fnUntraced(function*(reason: MemberStopped) {
    if (current !== undefined) last = yield* current.node.status
    current = undefined
    ended = reason.message
    yield* Effect.logWithLevel(reason.reason === "Removed" ? "Info" : "Error")(
      `${options.name} has stopped: ${reason.message}`
    )
    self.setNode(undefined)
    yield* PubSub.publish(leader, Option.none())
    yield* Deferred.fail(stopped, reason)
    if (running !== undefined) yield* Scope.close(running, Exit.void)
  }, Effect.uninterruptible)

  const first = yield* attempt
  enter(first)
  yield* Effect.gen(function*() {
    let present = first
    let isMended = false
    while (true) {
      if (present._tag === "Running") isMended = false
      const damage = present._tag === "Running" ? yield* serve(present) : present.damage
      const configuration = last?.configuration ?? (yield* Rebuild.configurationOf(self, parts))
      if (!isMended && (yield* Rebuild.replaceState(self, parts, { damage, configuration }))) isMended = true
      else isMended = yield* Rebuild.run(self, parts, { damage, isMended, configuration })
      present = yield* attempt
      enter(present)
    }
  }).pipe(
    Effect.catchCause((cause) => {
      if (Cause.hasInterruptsOnly(cause)) return Effect.void
      const error = Cause.squash(cause)
      // A program prints this message itself, as its last line.
      const message = names.replaceIds(error instanceof Error ? error.message : String(error))
      const isKept = error instanceof MemberStopped && (error.message === message || error.reason !== undefined)
      return stop(isKept ? error : new MemberStopped({ message, cause: error }))
    }),
    Effect.forkIn(scope)
  )

  const why = () =>
    ended === undefined
      ? `${options.name} is fenced: ${self.fenced() ?? "it starts again"}`
      : `${options.name} has stopped: ${ended}`
  // Each run of an effect uses the present incarnation, because a program may create an effect once and run it again
  // after a rebuild.
  const asking = <A>(ask: (node: RaftNode.RaftNode["Service"]) => Effect.Effect<A, RaftError>) =>
    Effect.suspend(() =>
      current === undefined ? Effect.fail(new RaftError({ reason: "Stopped", message: why() })) : ask(current.node)
    )
  const changing = <A>(ask: (node: RaftNode.RaftNode["Service"]) => Effect.Effect<A, MembershipError>) =>
    Effect.suspend(() =>
      current === undefined
        ? Effect.fail(new MembershipError({ reason: "Stopped", message: why() }))
        : ask(current.node)
    )
  const node: RaftNode.RaftNode["Service"] = {
    get id() {
      return self.record().memberId
    },
    propose: (commands, callOptions) => asking((node) => node.propose(commands, callOptions)),
    proposeEach: (commands, callOptions) => asking((node) => node.proposeEach(commands, callOptions)),
    openSession: (callOptions) => asking((node) => node.openSession(callOptions)),
    configuration: (callOptions) => asking((node) => node.configuration(callOptions)),
    readBarrier: (callOptions) => asking((node) => node.readBarrier(callOptions)),
    changeMembership: (change, callOptions) => changing((node) => node.changeMembership(change, callOptions)),
    transferLeadership: (to, callOptions) => changing((node) => node.transferLeadership(to, callOptions)),
    erase: asking((node) => node.erase!),
    status: Effect.suspend(() =>
      current === undefined ? Effect.succeed(fencedStatus(self.record().memberId, last)) : current.node.status
    ),
    gauges: Effect.suspend(() => current === undefined ? Effect.succeed([]) : current.node.gauges),
    leader: Stream.fromPubSub(leader),
    events: Stream.fromPubSub(events),
    latency: Effect.suspend(() => current === undefined ? Effect.succeed(RaftNode.noLatency) : current.node.latency),
    stopped: Deferred.await(stopped)
  }
  const unreadable = Effect.suspend(() =>
    Effect.fail(new StateMachine.StateMachineError({ reason: "Io", message: why() }))
  )
  // With all optional parts, so that a new one cannot be forgotten here.
  const reader: Required<KvReader["Service"]> = {
    read: (...asked) => Effect.suspend(() => current === undefined ? unreadable : current.reader.read(...asked)),
    transact: (transactions) => Effect.suspend(() => current?.reader.transact?.(transactions) ?? unreadable),
    prefetch: (keys) => Effect.suspend(() => current?.reader.prefetch?.(keys) ?? Effect.void),
    prefetchValues: (keys) => Effect.suspend(() => current?.reader.prefetchValues?.(keys) ?? Effect.void),
    revision: Effect.suspend(() => current === undefined ? Effect.succeed(0) : current.reader.revision),
    // Without a state there is nothing to compact.
    history: Effect.suspend(() =>
      current?.reader.history ?? Effect.succeed({ millis: 0, revisions: 0, compactedRevision: 0 })
    ),
    space: Effect.suspend(() => current?.reader.space ?? Effect.succeed({ ...Space.initial, revision: 0 })),
    hold: (oldest) => Effect.suspend(() => current?.reader.hold?.(oldest) ?? Effect.void),
    diskBytes: () => current?.reader.diskBytes?.(),
    countSpace: Effect.suspend(() => current?.reader.countSpace ?? unreadable),
    freeSpace: (rewrites) => Effect.suspend(() => current?.reader.freeSpace?.(rewrites) ?? unreadable),
    leases: () => current?.reader.leases?.(),
    access: () => current?.reader.access?.(),
    watch: (caller) => current?.reader.watch?.(caller),
    watchProgress: Effect.suspend(() => current?.reader.watchProgress ?? Effect.void),
    backup: (about) => Stream.suspend(() => current?.reader.backup?.(about) ?? Stream.fromEffect(unreadable))
  }
  return Context.make(RaftNode.RaftNode, node).pipe(Context.add(KvReader, reader))
})

/** The reason for a rebuild that the record has already. */
const noted = (message: string): Damage.Damage => ({ message, isLog: false, isState: false, isHidden: false })

/** The status of a fenced member: its last known positions, and no part in the cluster. */
const fencedStatus = (id: string, last: RaftNode.Status | undefined): RaftNode.Status => ({
  id,
  role: "Learner",
  term: last?.term ?? 0,
  leader: Option.none(),
  commitIndex: last?.commitIndex ?? 0,
  appliedIndex: last?.appliedIndex ?? 0,
  lastIndex: last?.lastIndex ?? 0,
  previousIndex: last?.previousIndex ?? 0,
  configuration: last?.configuration ?? Configuration.empty,
  copies: 0,
  peers: [],
  hasLease: false,
  removed: false
})
