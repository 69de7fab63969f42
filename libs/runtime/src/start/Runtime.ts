/** Puts a runner, or a process that only calls, together from its parts. */
import * as StartBatches from "@dkv/workflows/requests/StartBatches"
import { Client } from "@dkv/client"
import { Address, Loopback } from "@dkv/protocol"
import { Clock, Context, Deferred, Effect, Layer, Option, References, type Scope } from "effect"
import {
  Entity,
  EntityId,
  MessageStorage,
  RunnerHealth,
  Runners,
  RunnerStorage,
  Sharding,
  ShardingConfig,
  Snowflake
} from "effect/cluster"
import { WorkflowEngine } from "effect/workflow"
import type { ActorsError } from "@dkv/shards/base/errors/ActorsError"
import { MemoryBudget, scaled } from "@dkv/shards/base/MemoryBudget"
import * as BackupTroubles from "../actors/BackupTroubles.ts"
import * as Registrar from "../actors/Registrar.ts"
import * as Router from "../actors/calls/Router.ts"
import * as CallServer from "../actors/calls/CallServer.ts"
import * as DeadRunners from "@dkv/shards/placement/failover/DeadRunners"
import * as Singletons from "../entities/Singletons.ts"
import * as Redelivery from "../actors/host/Redelivery.ts"
import * as Undelivered from "@dkv/workflows/requests/Undelivered"
import * as Host from "../actors/host/Host.ts"
import * as Inbox from "@dkv/shards/delivery/inbox/Inbox"
import * as UrgentRemoval from "@dkv/shards/storage/space/UrgentRemoval"
import * as WorkflowRetentions from "../retention/WorkflowRetentions.ts"
import * as Retention from "../retention/Retention.ts"
import * as RetentionClock from "@dkv/shards/base/time/RetentionClock"
import * as EntityStorage from "../entities/EntityStorage.ts"
import * as AbandonedStreams from "@dkv/shards/delivery/AbandonedStreams"
import * as ReplyWatch from "@dkv/shards/delivery/ReplyWatch"
import * as Metrics from "./Metrics.ts"
import * as WorkflowSecrets from "./WorkflowSecrets.ts"
import * as EntityRouting from "../entities/EntityRouting.ts"
import * as Rpc from "../entities/Rpc.ts"
import type { Handler, Transport } from "@dkv/shards/network/Transport"
import type { Checked } from "../Options.ts"
import * as Target from "@dkv/shards/delivery/relay/Target"
import { starting } from "@dkv/shards/base/Retries"
import * as ShardOwners from "@dkv/shards/placement/ShardOwners"
import * as Holds from "@dkv/shards/placement/Holds"
import * as Readiness from "@dkv/shards/placement/Readiness"
import * as Registry from "@dkv/shards/placement/Registry"
import * as Session from "@dkv/shards/placement/Session"
import * as ShardLocks from "@dkv/shards/placement/ShardLocks"
import * as Reserve from "@dkv/shards/storage/space/Reserve"
import * as Sender from "@dkv/shards/delivery/outbox/Sender"
import { Actors, type Parts, type Services } from "../actors/ActorsService.ts"
import * as Commits from "@dkv/shards/storage/Commits"
import * as FirstFields from "@dkv/shards/storage/encoding/FirstFields"
import * as Layout from "@dkv/shards/storage/Layout"
import { withRank } from "@dkv/shards/storage/space/Overdraft"
import { ranks } from "@dkv/shards/storage/space/Thresholds"
import * as SharedSettings from "@dkv/shards/storage/SharedSettings"
import type { Store } from "@dkv/shards/storage/Store"
import * as Warnings from "@dkv/shards/base/Warnings"
import * as Engine from "@dkv/workflows/Engine"
import * as Format from "@dkv/workflows/journal/Format"
import * as Deploys from "../schedules/Deploys.ts"
import * as ScheduleActor from "../schedules/ScheduleActor.ts"
import * as StoredSchedules from "../schedules/StoredSchedules.ts"
import * as Takeover from "../takeover/Takeover.ts"

export { Actors, type Services }

/** Effect's two stores, without `Sharding`. */
export const makeStores = Effect.fnUntraced(
  function*(
    { keepsLayout = false, leaseMillis, memoryShare, prefix, runner, sharding }: Checked,
    addressOf: Host.Parts["addressOf"],
    clock?: RetentionClock.RetentionClock
  ) {
    const plain: Store = { client: yield* Client.Client, layout: new Layout.Layout(prefix), clock }
    const ownTimes = yield* WorkflowRetentions.make(withRank(plain, ranks.control))
    const { idle, store } = yield* UrgentRemoval.relieve(
      plain,
      runner && ((now) => Retention.removeDue(plain, runner.retention, ownTimes, now))
    )
    // For the small keys of the runtime itself. The data of users goes through `commits`, which gives each commit its rank.
    const control = withRank(store, ranks.control)
    const generator = yield* Snowflake.Generator
    const { secret } = yield* starting(SharedSettings.agree(control, sharding.shardsPerGroup, keepsLayout))
    const session = yield* Effect.tapError(starting(Session.make(control, leaseMillis, generator)), () => idle)
    const owners = yield* ShardOwners.make(store)
    const takeover = runner && (yield* Takeover.start(control, session, owners))
    const locks = takeover &&
      (yield* ShardLocks.make(control, takeover, owners.views.locks, Address.format(runner.address)))
    const fences = locks ?? ShardLocks.none
    const commits = yield* Metrics.ofCommits(Commits.make(store, fences))
    const budget = scaled(yield* MemoryBudget, memoryShare)
    const holds = runner === undefined ? Holds.none : yield* Holds.make(store)
    const inbox = yield* Effect.provideService(Inbox.make(store, commits, fences, holds), MemoryBudget, budget)
    yield* Metrics.ofSession(session)
    yield* Metrics.ofMailboxes(inbox.mailboxes)
    const sender = Sender.make(control, session, owners, yield* Reserve.make(store), generator)
    const host = yield* Host.make({
      sender,
      commits,
      fences,
      holds,
      inbox,
      session,
      addressOf,
      layout1Until: takeover?.layout1Until ?? (() => 0),
      config: sharding,
      workflowCacheBytes: runner?.workflowCacheBytes ?? 0,
      workingRunsMax: runner?.workingRunsMax ?? Infinity
    })
    yield* Metrics.ofHost(host)
    const runners = Registry.make(control, session, owners.views, takeover, locks, {
      open: (lock) => Effect.andThen(host.open(lock), inbox.open(lock)),
      close: host.close
    })
    return {
      sender,
      host,
      holds,
      ownTimes,
      ready: Readiness.wait(owners, session, takeover, locks, sharding),
      store,
      secret,
      session,
      fences,
      commits,
      inbox,
      runners,
      takeover,
      messages: yield* EntityStorage.make(store, commits, inbox, sender)
    }
  }
)

export const make = Effect.fnUntraced(function*(
  options: Checked,
  transport: Transport
): Effect.fn.Return<Context.Context<Services>, ActorsError, Client.Client | Scope.Scope> {
  // `Sharding` gets its generator of ids from a layer. With a map of its own, it shares that with this runner and no other.
  const [layers, scope] = [yield* Layer.makeMemoMap, yield* Effect.scope]
  const build = <A, E>(layer: Layer.Layer<A, E>) => Layer.buildWithMemoMap(layer, layers, scope)
  // It is released last, so the steps that a runner finishes during its stop are not interrupted.
  const closed = Deferred.await(yield* Effect.acquireRelease(Deferred.make<never>(), Deferred.interrupt))
  const clock = yield* RetentionClock.make
  const ids = yield* Effect.provideServiceEffect(
    build(Snowflake.layerGenerator),
    Clock.Clock,
    RetentionClock.forIds(clock)
  )
  const base = Context.add(ids, ShardingConfig.ShardingConfig, options.sharding)
  const addressOf = (run: Format.Reference): Layout.Address => {
    const { group, id } = own.getShardId(EntityId.make(run.executionId), run.shardGroup ?? "default")
    return { shardId: { group, id }, ...Format.entityOf(run) }
  }
  const stores = yield* Effect.provideContext(makeStores(options, addressOf, clock), base)
  const { commits, fences, host, inbox, messages, ownTimes, ready, runners, secret, sender, session, store, takeover } =
    stores
  inbox.share(host)
  const access = { store, commits, nextId: sender.nextId }
  const calls = CallServer.make(sender.store, host, options.leaseMillis, inbox.mailboxes.budget.heldCallBytesMax)
  const subscribe = yield* ReplyWatch.make(store)
  // The port must close after `Sharding` has stopped. Otherwise a runner that stops in order would be evicted.
  const server = options.runner && (yield* Rpc.listen(transport, options.runner.listen, secret, calls))
  const routing = yield* Effect.provideContext(
    EntityRouting.make(messages, subscribe),
    Context.add(base, Runners.RpcClientProtocol, Rpc.clientProtocol(transport, secret))
  )
  const shared = Context.add(Context.make(MessageStorage.MessageStorage, messages), Runners.Runners, routing)
  const below = Context.add(Context.merge(base, shared), RunnerStorage.RunnerStorage, runners)
  const withWarnings = yield* Warnings.forSharding
  const health = Layer.succeed(RunnerHealth.RunnerHealth, Registry.health(store, sender.owners.views.runners))
  const waiting = Registry.waitingForChanges(runners, sender.owners.views.runners, takeover, options.sharding)
  const forSharding = Context.add(below, RunnerStorage.RunnerStorage, waiting)
  const built = yield* withWarnings(
    build(Layer.provide(Sharding.layer, [Layer.succeedContext(forSharding), health]))
  )
  const own: Sharding.Sharding["Service"] = Context.get(built, Sharding.Sharding)
  const sharding = Sharding.Sharding.of({
    ...own,
    registerEntity: (entity, handlers, more) =>
      Effect.andThen(withWarnings(own.registerEntity(entity, handlers, more)), host.leave(entity.type)),
    activeEntityCount: Effect.map(own.activeEntityCount, (count) => count + host.residents() + host.runs.size),
    registerSingleton: Singletons.register(own, store, session, fences)
  })
  let isReached: (() => boolean) | undefined
  if (options.runner !== undefined) {
    yield* Effect.forkScoped(Effect.forever(Effect.andThen(inbox.arrived.wait, sharding.pollStorage)))
    yield* Effect.forkScoped(AbandonedStreams.endAbandoned(inbox, session, messages, sharding))
    yield* build(Layer.provide(server!, Layer.succeedContext(Context.merge(shared, built))))
    isReached = yield* DeadRunners.start(sender.store, session, { transport, secret, own: options.runner.address })
    const shardGroup = options.sharding.availableShardGroups.toSorted()[0]
    yield* Effect.forkScoped(BackupTroubles.watch(stores, shardGroup!))
    const tasks = [
      Retention.run(sender.store, commits, options.runner.retention, ownTimes),
      Metrics.ofStore(store),
      Metrics.ofUsage(store)
    ]
    yield* sharding.registerSingleton("dkv/retention", Effect.all(tasks, { concurrency: "unbounded", discard: true }), {
      shardGroup
    })
  }
  const router = yield* Router.make(sender, yield* connector(options, transport, secret, calls))
  const firstFields = yield* starting(FirstFields.load(sender.store))
  const secrets = yield* WorkflowSecrets.make(store)
  const around = yield* Effect.context()
  const contextFor = (services: Context.Context<never>): Context.Context<never> =>
    Context.mergeAll(around, below, services).pipe(
      Context.add(Entity.CurrentRunnerAddress, Option.getOrThrow(options.sharding.runnerAddress)),
      Context.add(References.CurrentLogAnnotations, {})
    )
  const { assignedShardGroups, availableShardGroups } = options.sharding
  const schedules = takeover && (yield* Deploys.make({
    store: sender.store,
    permit: takeover,
    nextId: sender.nextId,
    groups: assignedShardGroups,
    shardOf: (name) => {
      const { group, id } = own.getShardId(EntityId.make(name), availableShardGroups.toSorted()[0]!)
      return { group, id }
    }
  }))
  if (schedules !== undefined) {
    const context = contextFor(Context.empty())
    const parts = { ...access, ...schedules, sender, holds: stores.holds, addressOf, stamp: secrets.stamp }
    host.replace(Undelivered.type, Redelivery.behaviour(access, context))
    host.replace(StoredSchedules.type, ScheduleActor.behaviour(parts, context))
  }
  /** `Sharding` begins to hand its shards over when the scope of an entity closes. That comes first, so the shards of a type move in order. */
  const handOverAtClose = (type: string) => own.registerEntity(Entity.make(`dkv/${type}`, []), Effect.succeed({}))
  const register: Parts["register"] = Effect.fnUntraced(function*(behaviour) {
    if (options.runner === undefined) return
    const { name } = behaviour
    yield* firstFields.note(name, yield* behaviour.state.fields)
    const code = { ...behaviour, context: contextFor(behaviour.context) }
    yield* Registrar.register({
      title: `the actor ${name}`,
      start: Effect.andThen(
        host.register(code, own.isShutdown),
        handOverAtClose(`Actor/${name}`)
      ),
      replace: () => host.replace(name, code),
      remove: () => host.replace(name, undefined)
    })
  })
  const registerWorkflow: Engine.Parts["register"] = Effect.fnUntraced(function*(definition) {
    if (options.runner === undefined) return
    yield* ownTimes.announce(definition.workflow, options.runner.retention.workflows)
    const name = definition.workflow._tag
    yield* secrets.provide(name, takeover!)
    const code = { ...definition, context: contextFor(definition.context) }
    yield* Registrar.register({
      title: `the workflow ${name}`,
      start: Effect.andThen(
        host.registerWorkflow(code, own.isShutdown),
        handOverAtClose(`Workflow/${name}`)
      ),
      replace: () => host.runs.replace(name, code),
      remove: () => host.runs.replace(name, undefined)
    })
  })
  const engine = Engine.make({
    ...access,
    addressOf,
    keptMillisOf: (name) => ownTimes.millisOf(name, options.runner?.retention.workflows ?? Infinity),
    subscribe,
    offer: router.offer,
    stamp: secrets.stamp,
    withWarnings,
    start: yield* StartBatches.make(store),
    reserve: sender.reserve,
    register: registerWorkflow
  })
  return shared.pipe(
    Context.add(WorkflowEngine.WorkflowEngine, engine),
    Context.add(Sharding.Sharding, sharding),
    Context.add(FirstFields.Current, firstFields),
    Context.add(Deploys.Current, schedules),
    Context.add(Actors, {
      store,
      commits,
      inbox,
      session,
      sharding,
      sender,
      router,
      register,
      ready: Effect.raceFirst(ready, closed),
      closed,
      isReady: () => Readiness.isReady(sender.owners, session, isReached),
      isRunner: options.runner !== undefined,
      exposed: yield* Target.local(store),
      sentTo: new Map()
    })
  )
}, Warnings.limited)

/** A runner calls its own actors without the network, because it may not reach its own address. */
const connector = Effect.fnUntraced(
  function*({ runner }: Checked, transport: Transport, secret: string, calls: Handler) {
    const [local, own] = [Loopback.make(), runner && Address.format(runner.address)]
    if (own !== undefined) yield* local.serve(own, calls)
    return (address: string) =>
      address === own ? Effect.succeed(local.connect(own)) : transport.connect(Address.parse(address)!, secret)
  }
)
