/**
 * An incarnation is a member under one id, on data that is not damaged: log, state, the raft node on them, and the
 * background tasks for its membership.
 */
import { Shipper } from "../archive/Shipper.ts"
import { KvReader } from "@dkv/kv"
import type { StateWatchStream } from "@dkv/kv"
import { LogStore, RaftNode, StateMachine, WitnessStateMachine } from "@dkv/raft"
import { PeerTransport } from "@dkv/transport"
import type { Control, PeerPort } from "@dkv/transport"
import { Context, Deferred, Effect, Fiber, Layer, Option, Queue, Stream } from "effect"
import type { Scope } from "effect"
import * as Damage from "../repair/Damage.ts"
import type { DkvError } from "../DkvError.ts"
import type { FullOptions } from "../config/MemberOptions.ts"
import * as FormerCluster from "../membership/FormerCluster.ts"
import * as Successor from "../membership/Successor.ts"
import * as Founding from "../membership/Founding.ts"
import type { Parts } from "../Parts.ts"
import type { MemberIdentity } from "../identity/MemberIdentity.ts"
import * as PeerDiscovery from "../membership/PeerDiscovery.ts"
import * as Relocation from "../membership/Relocation.ts"
import * as RemovalWatch from "../repair/RemovalWatch.ts"
import * as Admission from "../membership/Admission.ts"
import * as LeaderLog from "./LeaderLog.ts"
import * as MembershipLog from "./MembershipLog.ts"
import * as Rebuild from "../repair/Rebuild.ts"
import * as RestoreStart from "../backup/RestoreStart.ts"
import * as StateComparison from "../repair/StateComparison.ts"

export interface Incarnation {
  readonly node: RaftNode.RaftNode["Service"]
  readonly reader: KvReader["Service"]
  /** Never succeeds. Fails with the reason when the incarnation cannot continue. */
  readonly stopped: Effect.Effect<never, unknown>
}

/** Opens log and state and takes part in the cluster until the scope closes. */
export const open = Effect.fnUntraced(
  function*<E, R>(options: FullOptions, parts: Parts<E, R>, self: MemberIdentity): Effect.fn.Return<
    Incarnation,
    E | DkvError,
    R | Control.Control | PeerPort.PeerPort | Scope.Scope
  > {
    const record = self.record()
    const { memberId } = record
    const clusterId = Option.getOrElse(record.clusterId, () => "")
    const { electionTimeoutMillis, heartbeatMillis, keepLevel = false } = options
    const damage = yield* Queue.sliding<StateMachine.StateMachineError>(1)
    const { archive } = parts
    const shipper = archive === undefined || record.witness ? undefined : new Shipper()
    const raft = RaftNode.layer({
      pinnedIndex: shipper?.pinnedIndex,
      id: memberId,
      logStop: false,
      witness: record.witness,
      configuration: record.founding,
      electionTimeout: electionTimeoutMillis,
      heartbeatInterval: heartbeatMillis,
      repairState: Rebuild.addressesOf(self).length > 0,
      stateDamage: Queue.take(damage),
      eraseOther: parts.removeSetAside,
      keepLevel,
      ...options.logMaxBytes === undefined ? {} : { compactAfterBytes: options.logMaxBytes },
      ...options.logRetainEntries === undefined ? {} : { trailingEntries: options.logRetainEntries }
    }).pipe(
      Layer.provide(Layer.provide(PeerDiscovery.layer(self), PeerTransport.layer({ clusterId, memberId, keepLevel }))),
      Layer.provideMerge(recordLog(self, parts.log(record))),
      Layer.provideMerge(record.witness ? witnessState(parts) : parts.state)
    )
    // `Layer.fresh`, because the layers that an earlier incarnation was built from are closed and must not be reused.
    const context = yield* Layer.build(Layer.fresh(raft))
    const node = Context.get(context, RaftNode.RaftNode)
    const state = Context.get(context, KvReader)
    const unreadable = yield* Deferred.make<never, StateMachine.StateMachineError | LogStore.LogStoreError>()
    self.setNode(node, watched(Context.get(context, LogStore.LogStore), (error) => Deferred.fail(unreadable, error)))
    yield* Effect.addFinalizer(() => Effect.sync(() => self.setNode(undefined)))

    yield* Effect.forkScoped(Founding.send(self))
    yield* Effect.forkScoped(Relocation.announce(self, node))
    const isNew = !record.hasLog && Option.isNone(record.founding)
    yield* Effect.forkScoped(
      LeaderLog.run(node, electionTimeoutMillis, MembershipLog.make(isNew, (yield* node.status).configuration))
    )
    const removal = yield* Effect.forkScoped(RemovalWatch.run(self, node, electionTimeoutMillis))
    const pending = yield* Effect.forkScoped(Effect.andThen(Admission.admitPending(self, node), Effect.never))
    const restore = yield* Effect.forkScoped(Effect.andThen(RestoreStart.watch(self, node), Effect.never))
    const former = yield* Effect.forkScoped(FormerCluster.watch(self, node))
    const successor = yield* Effect.forkScoped(Successor.watch(self, node))
    const data = yield* Effect.forkScoped(parts.watchData?.(self.update((same) => same)) ?? Effect.never)
    /** The error of a read that may go on elsewhere, such as that of a backup. */
    const noteDamage = (error: StateMachine.StateMachineError) =>
      error.reason === "Corrupt" ? Queue.offer(damage, error) : Effect.void
    const shipping = shipper?.run({
      archive: archive!,
      node,
      log: self.log()!,
      reader: state,
      cluster: clusterId,
      formerClusters: record.formerClusters,
      name: options.name,
      version: options.version,
      onStateError: noteDamage
    }, self)
    const shipped = yield* Effect.forkScoped(shipping ?? Effect.never)
    const failures: ReadonlyArray<Effect.Effect<never, unknown>> = [
      node.stopped,
      Fiber.join(removal),
      Fiber.join(pending),
      Fiber.join(restore),
      Fiber.join(former),
      Fiber.join(successor),
      Fiber.join(data),
      Fiber.join(shipped),
      Deferred.await(unreadable)
    ]
    yield* Effect.logInfo(`${options.name} (member ${memberId}) runs in cluster ${clusterId}`)
    /** The error of a client's read. */
    const noteUnreadable = (error: StateMachine.StateMachineError) =>
      Effect.flatMap(
        node.status,
        (status) =>
          error.reason === "Corrupt" && !isReplayable(status)
            ? Queue.offer(damage, error)
            : Deferred.fail(unreadable, error)
      )
    const { backup, countSpace, transact, watch } = state
    if (!record.witness) {
      const compared = StateComparison.stateOf(state, noteDamage)
      self.setComparedState(compared)
      yield* Effect.addFinalizer(() => Effect.sync(() => self.setComparedState(undefined)))
      yield* Effect.forkScoped(StateComparison.run(self, node, compared))
    }
    return {
      node,
      reader: {
        ...state,
        read: (...asked) => Effect.tapError(state.read(...asked), noteUnreadable),
        ...transact === undefined ? {} : { transact: (all) => Effect.tapError(transact(all), noteUnreadable) },
        ...countSpace === undefined ? {} : { countSpace: Effect.tapError(countSpace, noteDamage) },
        ...backup === undefined ? {} : { backup: (about) => Stream.tapError(backup(about), noteDamage) },
        ...watch === undefined ? {} : { watch: (caller) => noting(watch(caller), noteDamage) }
      },
      stopped: Effect.raceAllFirst(failures)
    }
  }
)

/** The same stream of watches, which reports damage that it finds. */
const noting = (
  stream: StateWatchStream | undefined,
  noteDamage: (error: StateMachine.StateMachineError) => Effect.Effect<unknown>
): StateWatchStream | undefined =>
  stream && {
    begin: (watch) => stream.begin(watch),
    end: (id) => stream.end(id),
    close: () => stream.close(),
    requestProgress: stream.requestProgress?.bind(stream),
    denialsHold: () => stream.denialsHold?.() ?? true,
    next: Effect.tapError(stream.next, noteDamage)
  }

/** Whether the state can be rebuilt from the log: for the only member of a cluster, while the log has all entries. */
const isReplayable = ({ configuration, previousIndex }: RaftNode.Status): boolean =>
  previousIndex === 0 && configuration.members.length === 1

/**
 * Reads for other members go to the disk and may find damage that this member has not found itself. Any other failure
 * concerns that read alone. A failed test of the disk counts like a failed write.
 */
const watched = (
  log: LogStore.LogStore["Service"],
  onUnreadable: (error: LogStore.LogStoreError) => Effect.Effect<unknown>
): LogStore.LogStore["Service"] => ({
  ...log,
  ...log.check !== undefined && { check: Effect.tapError(log.check, onUnreadable) },
  read: (from, to, bytesMax) =>
    Effect.tapError(
      log.read(from, to, bytesMax),
      (error) => Damage.of(error) === undefined ? Effect.void : onUnreadable(error)
    )
})

/** What a witness has in place of a state. */
const witnessState = <E, R>(parts: Parts<E, R>) =>
  Layer.merge(
    Layer.provide(WitnessStateMachine.layer, parts.snapshots),
    Layer.succeed(KvReader, {
      read: () =>
        Effect.fail(new StateMachine.StateMachineError({ reason: "Io", message: "a witness has nothing to read" })),
      revision: Effect.succeed(0)
    })
  )

/** Records that the log exists before raft can write to it. From then on, a missing log means lost data. */
const recordLog = <E, R>(self: MemberIdentity, log: Layer.Layer<LogStore.LogStore, E, R>) =>
  Layer.effect(
    LogStore.LogStore,
    Effect.gen(function*() {
      const context = yield* Layer.build(log)
      if (!self.record().hasLog) yield* self.update((record) => ({ ...record, hasLog: true }))
      return Context.get(context, LogStore.LogStore)
    })
  )
