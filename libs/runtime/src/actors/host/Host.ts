/**
 * Runs the actors and workflows of the shards that this runner holds. It gets all messages that are not for an entity of `Sharding`, so one of an
 * unknown type waits here.
 *
 * One fiber steps the actors that have had an event, in their order. It pauses after a few milliseconds, so that the process renews
 * its lease also under a backlog.
 *
 * A call waits in the same queues as all other work: for its state, for the CPU, and for its commit. So a backlog stays in the
 * inbox while those queues are long. Work that waits for anything else is in none of them, and keeps nothing out.
 */
import { Monotonic, Signal } from "@dkv/protocol"
import { Context, Duration, Effect, Fiber, FiberHandle, FiberSet, Scheduler, Scope } from "effect"
import type { ShardingConfig } from "effect/cluster"
import type { Inbox } from "@dkv/shards/delivery/inbox/Inbox"
import * as Limits from "@dkv/shards/base/Limits"
import type { Holds } from "@dkv/shards/placement/Holds"
import type { Session } from "@dkv/shards/placement/Session"
import type { HeldLock } from "@dkv/shards/placement/ShardLocks"
import type { Sender } from "@dkv/shards/delivery/outbox/Sender"
import { type Commits, type Fences, isHeld } from "@dkv/shards/storage/Commits"
import { type Address, shardOf } from "@dkv/shards/storage/Layout"
import * as RuntimeClock from "@dkv/shards/base/time/RuntimeClock"
import * as Format from "@dkv/workflows/journal/Format"
import { ResidentRuns } from "@dkv/workflows/owner/ResidentRuns"
import type { Definition } from "@dkv/workflows/body/Body"
import * as Limiter from "@dkv/workflows/limits/Limiter"
import { type Activation, moved, type Shard, type Shared } from "./Activation.ts"
import * as GroupCommit from "@dkv/shards/storage/GroupCommit"
import { JournalSlots } from "@dkv/shards/storage/JournalSlots"
import { YoungRuns } from "@dkv/workflows/owner/YoungRuns"
import * as DirectStarts from "@dkv/workflows/owner/DirectStarts"
import * as BlockedInboxes from "./BlockedInboxes.ts"
import * as Handover from "./Handover.ts"
import type { Behaviour } from "./Instance.ts"
import { type Call, putOff, type Stall } from "./Job.ts"
import * as ReadBatches from "./ReadBatches.ts"
import { StuckJobs } from "./StuckJobs.ts"
import * as HandlerScheduler from "./HandlerScheduler.ts"
import { ResidentActors } from "./ResidentActors.ts"
import * as PoisonMessages from "./PoisonMessages.ts"

export interface Host {
  /** Runs a type of actor until the scope closes. If the whole runner stops then, its shards close first. */
  readonly register: (
    behaviour: Behaviour,
    isStopping: Effect.Effect<boolean>
  ) => Effect.Effect<void, never, Scope.Scope>
  /** The same for a workflow. */
  readonly registerWorkflow: (
    definition: Definition,
    isStopping: Effect.Effect<boolean>
  ) => Effect.Effect<void, never, Scope.Scope>
  /** Gives a registered type of actor other code, or none. Running handlers go on. */
  readonly replace: (name: string, behaviour: Behaviour | undefined) => void
  readonly runs: Pick<ResidentRuns, "blocked" | "counts" | "replace" | "size">
  /** Whether the messages of a type come here. */
  readonly takes: (type: string) => boolean
  /** Leaves the messages of a type to `Sharding`, unless it is an actor. */
  readonly leave: (type: string) => Effect.Effect<void>
  readonly call: (call: Call) => void
  readonly open: (lock: HeldLock) => Effect.Effect<void>
  /** Waits until a shard can move. Returns whether no suspect of an earlier crash is left. */
  readonly close: (shard: string) => Effect.Effect<boolean>
  /** Gives waiting messages to their actors. */
  readonly admit: () => void
  readonly trouble: () => string | undefined
  readonly residents: () => number
  readonly count: (status: Stall["status"]) => number
}

export interface Parts {
  readonly sender: Sender
  readonly commits: Commits
  readonly fences: Fences
  readonly holds: Holds
  readonly inbox: Inbox
  readonly session: Session
  readonly addressOf: (run: Format.Reference) => Address
  readonly layout1Until: () => number
  readonly workflowCacheBytes: number
  readonly workingRunsMax: number
  readonly config: ShardingConfig.ShardingConfig["Service"]
}

export const make = Effect.fnUntraced(function*(
  {
    addressOf,
    commits,
    config,
    fences,
    holds,
    inbox,
    layout1Until,
    sender,
    session,
    workflowCacheBytes,
    workingRunsMax
  }: Parts
): Effect.fn.Return<Host, never, Scope.Scope> {
  const { mailboxes } = inbox
  const [now, fork] = [yield* Monotonic.reader, yield* FiberSet.makeRuntime<never>()]
  const [behaviours, entities] = [new Map<string, Behaviour>(), new Set<string>()]
  const shards = new Map<string, Shard & { closing?: Fiber.Fiber<boolean> }>()
  const [ready, woken, used] = [new Set<Activation>(), new Signal(), new Signal()]
  const wake = (activation: Activation): void => void (ready.add(activation).size === 1 && woken.raise())
  let hasCapacity = false
  let isHeldBack = false
  const onCapacity = (): void => {
    hasCapacity = true
    woken.raise()
  }
  const onProgress = (): void => void (isHeldBack && onCapacity())
  const scheduler = HandlerScheduler.make(yield* Scheduler.Scheduler, now, onProgress)
  const journalSlots = new JournalSlots({ ...sender, fence: session.fence, fork })
  const youngRuns = new YoungRuns(sender, journalSlots, fork)
  yield* youngRuns.start()
  const groupCommit = yield* GroupCommit.make(sender.store, commits, fences, journalSlots, {
    isWorking: () => ready.size + scheduler.size() > 0,
    onTake: onProgress
  })
  const loads = yield* ReadBatches.make(sender.store)
  const shared: Shared = {
    sender,
    commits,
    groupCommit,
    load: loads.load,
    suspects: PoisonMessages.make(sender.store, { fork, now, wake }),
    mailboxes,
    behaviours,
    shardsPerGroup: config.shardsPerGroup,
    now,
    fork,
    wake
  }
  const residents = new ResidentActors(shared, limitOf(config.maxResidentEntities))
  const notices = new StuckJobs(shared, session)
  const takes = (type: string): boolean => !entities.has(type)
  const ofType = (type: string): Array<Activation> =>
    [...residents.all].filter(({ address }) => address.entityType === type)

  const access = { store: sender.store, commits, nextId: sender.nextId }
  const runs = new ResidentRuns({
    ...access,
    sender,
    groupCommit,
    youngRuns,
    fences,
    holds,
    session,
    mailboxes,
    addressOf,
    layout1Until,
    fork,
    pacing: scheduler,
    admitSuspect: shared.suspects.admitRun,
    limiter: yield* Limiter.make(access, (lock) => isHeld(fences, lock)),
    places: () => Math.min(limitOf(config.maxResidentEntities), workingRunsMax),
    cacheBytes: workflowCacheBytes,
    timeout: config.entityTerminationTimeout,
    onCapacity
  })

  /** When each lane was last served. All share the loads of journals, and a backlog that always came first would take each free one. */
  const turns = new WeakMap<object, number>()
  let turn = 0
  const admit = (): void => {
    const lanes = mailboxes.unclaimed.filter(({ size }) => size > 0)
      .sort((one, other) => (turns.get(one) ?? 0) - (turns.get(other) ?? 0))
    const capacity = Limits.queuedMax - ready.size - loads.size() - scheduler.size() - groupCommit.size()
    isHeldBack = false
    for (const lane of lanes) {
      let left = Math.ceil(capacity / lanes.length)
      for (const entry of lane) {
        const { mailbox, record: { envelope: { address } } } = entry
        const shard = shards.get(mailbox.shard.name)
        if (shard === undefined || !takes(address.entityType)) continue
        if (left-- <= 0) {
          isHeldBack = true
          break
        }
        const isRun = Format.isPart(address) && !behaviours.has(address.entityType)
        if (isRun ? !runs.admit(entry) : !residents.hasPlace) break
        if (!isRun) residents.attach(residents.use(shard, address), mailbox)
        turns.set(lane, ++turn)
      }
    }
  }

  const slice = Effect.sync(() => {
    const end = now() + Limits.sliceMillis
    let steps = 0
    hasCapacity = false
    for (const activation of ready) {
      const time = now()
      if (time > end || steps++ === Limits.sliceStepsMax) break
      ready.delete(activation)
      residents.step(activation, time)
    }
    residents.evictIdle()
    admit()
    if (mailboxes.size + mailboxes.behind.size > 0) inbox.readOn()
    used.raise()
  })
  const next = Effect.suspend(() =>
    ready.size === 0 && !hasCapacity ? woken.wait : Effect.andThen(Effect.yieldNow, slice)
  )
  yield* Effect.forkScoped(Effect.forever(next, { disableYield: true }))

  const publishing = yield* FiberHandle.make()
  const tick = Effect.gen(function*() {
    if (residents.all.size === 0 && notices.isEmpty) yield* used.wait
    const due = now() + Limits.tickMillis
    yield* Effect.sleep(Limits.tickMillis)
    const time = now()
    residents.adapt(time - due)
    admit()
    residents.removeIdle(time, Duration.toMillis(Duration.fromInputUnsafe(config.entityMaxIdleTime)))
    for (const { jobs } of residents.all) jobs.expire(time)
    yield* notices.collect(residents.all)
    if (!notices.isEmpty) yield* FiberHandle.run(publishing, notices.publish(), { onlyIfMissing: true })
  })
  yield* Effect.forkScoped(Effect.forever(tick))

  const close: Host["close"] = Effect.fnUntraced(function*(name) {
    const shard = shards.get(name)
    if (shard === undefined) return false
    // The actors go on while the steps of workflows end, because those may call them.
    const closed = yield* Fiber.await(
      shard.closing ??= fork(
        Effect.tap(
          runs.close(name, () => inbox.hasWaitingRuns(name)),
          Handover.closeShard(shared, shard, config.entityTerminationTimeout)
        )
      )
    )
    return closed._tag === "Success" && closed.value &&
      ![...shard.activations.values()].some(({ jobs }) => jobs.head?.isSuspect === true)
  })

  // A step may call the actors of any shard.
  const closeAll = Effect.andThen(
    Effect.suspend(() => runs.closeAll()),
    Effect.suspend(() => Effect.forEach([...shards.keys()], close, { concurrency: "unbounded" }))
  )

  const registerWorkflow: Host["registerWorkflow"] = (definition, isStopping) =>
    Effect.suspend(() =>
      runs.register(definition)
        ? Effect.addFinalizer(() =>
          RuntimeClock.unskipped(Effect.andThen(Effect.when(closeAll, isStopping), runs.unregister(definition)))
        )
        : Effect.die(twice(`workflows ${definition.workflow._tag}`))
    )

  const replace: Host["replace"] = (name, behaviour) => {
    if (behaviour === undefined) return void behaviours.delete(name)
    behaviours.set(name, { ...behaviour, context: Context.add(behaviour.context, Scheduler.Scheduler, scheduler) })
    for (const { jobs } of ofType(name)) jobs.release()
  }

  const register: Host["register"] = Effect.fnUntraced(function*(behaviour, isStopping) {
    const { name } = behaviour
    if (behaviours.has(name)) return yield* Effect.die(twice(`actors ${name}`))
    replace(name, behaviour)
    yield* Effect.addFinalizer(Effect.fnUntraced(function*() {
      yield* Effect.when(closeAll, isStopping)
      behaviours.delete(name)
      yield* Handover.stop(ofType(name).filter(({ shard }) => shard.state === "open"), config.entityTerminationTimeout)
    }, RuntimeClock.unskipped))
  })

  const open: Host["open"] = (lock) =>
    Effect.suspend(() => {
      if (shards.get(lock.shard)?.lock === lock) return Effect.void
      const shard: Shard = { lock, activations: new Map(), state: "open" }
      shards.set(lock.shard, shard)
      return Effect.andThen(
        runs.open(lock),
        Scope.addFinalizer(
          lock.scope,
          Effect.sync(() => {
            shard.state = "lost"
            if (shards.get(lock.shard) === shard) shards.delete(lock.shard)
            for (const activation of shard.activations.values()) {
              activation.interrupt()
              wake(activation)
            }
          })
        )
      )
    })

  const startDirectly = DirectStarts.make({
    groupCommit,
    inbox,
    layout: sender.store.layout,
    onCapacity,
    runs,
    youngRuns
  })

  const call: Host["call"] = (call) => {
    if (call.message.name === Format.directStart && Format.isPart(call.address)) return startDirectly(call)
    if (call.message.name === BlockedInboxes.question) return BlockedInboxes.answer(shared, call)
    const shard = shards.get(shardOf(call.address))
    const feed = shard && inbox.feedOf(shard.lock.shard)
    if (shard === undefined || feed === undefined) return putOff(call, moved)
    const activation = residents.use(shard, call.address)
    const { address, instance, jobs } = activation
    // An actor that has not run here yet may have a message that its last owner has retried or paused.
    if (instance === undefined && jobs.mailbox === undefined && takes(address.entityType) && !Format.isPart(address)) {
      const mailbox = feed.find(sender.store.layout.mailbox(address))
      if (mailbox !== undefined) residents.attach(activation, mailbox)
    }
    if (jobs.calls.length < limitOf(config.entityMailboxCapacity)) jobs.add(call, shard.lock.revision)
    else putOff(call, `${jobs.calls.length} other calls wait for the actor`)
  }

  const leave: Host["leave"] = (type) =>
    Effect.gen(function*() {
      if (behaviours.has(type)) return
      entities.add(type)
      yield* runs.drop(type)
      for (const activation of ofType(type)) {
        residents.detach(activation)
        wake(activation)
      }
      inbox.arrived.raise()
    })

  return {
    register,
    registerWorkflow,
    replace,
    runs,
    takes,
    leave,
    call,
    open,
    close,
    admit,
    trouble: groupCommit.trouble,
    residents: () => residents.all.size,
    count: (status) => notices.count(status)
  }
})

const twice = (types: string): Error => new Error(`this runner has two ${types}: give each its own name`)

const limitOf = (limit: number | "unbounded"): number => limit === "unbounded" ? Infinity : limit
