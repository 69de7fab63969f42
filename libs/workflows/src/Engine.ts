/** Effect's `WorkflowEngine`. Within a run, its calls become steps of the journal. Elsewhere they are requests to the store. */
import * as Values from "./large/Values.ts"
import type { Start } from "./requests/StartBatches.ts"
import { type Cause, Context, Duration, Effect, Exit, Option, Result, Schedule, type Scope } from "effect"
import { ClusterSchema, type EntityId } from "effect/cluster"
import { type Activity, Workflow, WorkflowEngine } from "effect/workflow"
import * as Spans from "@dkv/shards/base/Spans"
import * as Limits from "@dkv/shards/base/Limits"
import * as Names from "@dkv/shards/base/Names"
import type { Subscribe } from "@dkv/shards/delivery/ReplyWatch"
import { patiently, persistently } from "@dkv/shards/base/Retries"
import * as Changes from "@dkv/shards/storage/Changes"
import { orPersistenceError } from "@dkv/shards/storage/Commits"
import type { Address } from "@dkv/shards/storage/Layout"
import { type Body, Current, type Definition, nothing } from "./body/Body.ts"
import * as RunIds from "./body/RunIds.ts"
import { Within } from "./body/Task.ts"
import { RepeatedRequests } from "./starts/RepeatedRequests.ts"
import * as Exits from "./journal/Exits.ts"
import * as Format from "./journal/Format.ts"
import * as RunRequests from "./requests/RunRequests.ts"
import type { Rule } from "./limits/LimitRules.ts"
import { TermsOf } from "./owner/Admission.ts"
import * as StartWithOptions from "./starts/StartWithOptions.ts"
import type * as OfferedStart from "./starts/OfferedStart.ts"
import * as Activities from "./steps/Activities.ts"
import * as Children from "./steps/Children.ts"
import * as Emitting from "./steps/Emitting.ts"
import { StoreOfRun } from "./steps/QueueOffers.ts"
import * as Steps from "./steps/Steps.ts"
import { inRun, match, once, read } from "./steps/ActorSteps.ts"
import * as WaitSteps from "./steps/WaitSteps.ts"
import { CallingUser } from "@dkv/shards/base/CallingUser"
import * as KeptFrames from "./body/KeptFrames.ts"
import * as Globals from "./turns/Globals.ts"
import * as AsyncContexts from "@dkv/shards/base/AsyncContexts"
import * as FirstPayload from "./requests/FirstPayload.ts"
import * as NextRun from "./starts/NextRun.ts"
import * as StartRequests from "./starts/StartRequests.ts"
import { begin, call, type Differs, type Ended, refuseOther } from "./starts/Execution.ts"

type Engine = WorkflowEngine.WorkflowEngine["Service"]

export interface Parts extends StartWithOptions.Parts, Omit<Children.Parts, "rerun"> {
  readonly start: Start
  readonly offer: OfferedStart.Offer
  readonly subscribe: Subscribe
  /** Gives a start its seed, by the secret that this process knows. */
  readonly stamp: (start: Format.Row) => Format.Row
  readonly register: (definition: Definition) => Effect.Effect<void, never, Scope.Scope>
}

type Execution = Parameters<Engine["execute"]>[1]

interface OwnParts extends Parts {
  readonly duplicates: RepeatedRequests<Ended>
}

export const make = (given: Parts): Engine => {
  const parts: OwnParts = { ...given, duplicates: new RepeatedRequests((ended) => hasSuccessor(given, ended)) }
  const { commits, duplicates, store } = parts
  /** A token does not name the shard group of its run. */
  const known = new Map<string, Workflow.Any>()
  const addressOf = (workflowName: string, executionId: string): Address => {
    const workflow = known.get(workflowName)
    const shardGroup = workflow &&
      Context.get(workflow.annotations, ClusterSchema.ShardGroup)(executionId as EntityId.EntityId)
    return parts.addressOf({ workflowName, executionId, shardGroup: shardGroup ?? null })
  }
  const entityOf = ({ _tag }: Workflow.Any, executionId: string) => Format.entityOf({ workflowName: _tag, executionId })
  const command = (workflow: Workflow.Any, executionId: string, name: string): Effect.Effect<void> =>
    commits.whileOwner(RunRequests.command(parts, entityOf(workflow, executionId), name)).pipe(
      Effect.retry({ times: 3, schedule: Schedule.exponential(Limits.retryMillis) }),
      Effect.orDie,
      Effect.asVoid
    )

  const rerun: Children.Parts["rerun"] = (start) =>
    StartRequests.send(parts, start, { ifExists: "rerun", event: undefined }).pipe(
      Effect.catchTag("Refused", Effect.die),
      Effect.andThen(NextRun.advance(parts, start.envelope.address, [start.envelope.requestId]))
    )

  const execute = Effect.fnUntraced(function*(workflow: Workflow.Any, options: Execution) {
    const { detached = false, discard = false, executionId, payload } = options
    if (detached && !discard) return yield* Effect.die(`${workflow._tag}.execute: detached requires discard`)
    known.set(workflow._tag, workflow)
    const [fiber, transaction] = [yield* Effect.fiber, yield* Changes.current]
    const given = fiber.getRef(StartWithOptions.Current)
    const isRequest = given !== undefined && StartWithOptions.isRequest(given)
    // A fiber that has outlasted its run or its step starts no child. Nor does a request, whose run may begin much later.
    const body = isRequest || fiber.getRef(Current)?.outcome?._tag === "Finished" ||
        fiber.getRef(Within)?.step.entry.exit !== undefined
      ? undefined
      : fiber.getRef(Current)
    const parent = body && Format.referenceOf(body.state.journal.start!.envelope.address)
    if (!discard && parent?.workflowName === workflow._tag && parent.executionId === executionId) {
      return yield* Effect.die(`${workflow._tag}.execute: execution "${executionId}" cannot await itself`)
    }
    const encoded = yield* Exits.codecOf(workflow.payloadSchema).encode(payload)
    // A payload without a schema may come from a visitor, who must not make another run its parent.
    const { [Format.parentField]: _, ...own } = { ...encoded as Record<string, unknown> }
    const fields = { ...parent && { [Format.parentField]: discard ? { ...parent, detached: true } : parent } }
    // A child gets its id when it starts, because the clock of a turn stands still.
    const { envelope } = Format.row(
      body === undefined || transaction ? parts.nextId() : "0",
      addressOf(workflow._tag, executionId),
      "run",
      "",
      fields
    )
    const span = Spans.toPassOn(fiber.context)

    const written = fiber.getRef(FirstPayload.Given) ?? FirstPayload.withoutDefaults(workflow.payloadSchema.fields, own)
    const wholeKey = String(workflow.idempotencyKey(payload))
    if (!wholeKey.isWellFormed() && !hasChild(body, envelope.address, !discard)) {
      return yield* Effect.die(Names.illFormedKey(workflow._tag, wholeKey))
    }
    const ownKey = wholeKey.slice(0, Limits.namePartLengthMax)
    const start = Format.withPayload({
      envelope: { ...envelope, ...span && AsyncContexts.as(AsyncContexts.other, () => Spans.traceOf(span)) },
      key: "",
      ownKey,
      digest: FirstPayload.digestOf(own, written),
      isUndo: body?.state.isUndoing || body?.state.journal.start!.isUndo,
      caller: fiber.getRef(CallingUser)
    }, own)
    const differs: Differs = (found) => given?.mayDiffer !== true && FirstPayload.differs(found, start, written)
    if (isRequest) return yield* Effect.as(StartWithOptions.request(parts, parts.stamp(start), given), executionId)
    if (body !== undefined && transaction === undefined) {
      const name = Format.childNameOf(Format.referenceOf(envelope.address))
      if (!discard) Steps.checkNotHeld(body, { kind: "child", name }, rulesOf(workflow, payload))
      const heldKeys = discard ? [] : [...new Set(Steps.heldKeys(body.state.journal))]
      const result = yield* Children.perform({ ...parts, rerun }, body, {
        schemas: workflow,
        start: heldKeys.length === 0 ? start : { ...start, heldKeys },
        isAwaited: !discard,
        isLinked: !detached,
        mayDiffer: given?.mayDiffer === true,
        differs
      })
      return discard ? executionId : result
    }
    const stamped = parts.stamp(start)
    if (discard) {
      const plain: Effect.Effect<unknown, unknown> = transaction === undefined
        ? Effect.flatMap(begin(parts, stamped), (found) => refuseOther(found, start, differs))
        : RunRequests.start(parts, stamped, given?.mayDiffer === true ? undefined : FirstPayload.shapeOf(own, written))
      const key = given?.idempotencyKey
      const repeat = Effect.flatMap(
        orPersistenceError(RunRequests.find(store, envelope.address)),
        (found) =>
          transaction !== undefined && found !== undefined && differs(found)
            ? Effect.asVoid(plain)
            : refuseOther(found, start, differs)
      )
      yield* Effect.orDie(key === undefined ? plain : StartWithOptions.unlessRepeated(parts, start, key, plain, repeat))
      return executionId
    }
    if (transaction !== undefined) return yield* Effect.die(waitsInTransaction(workflow))
    const { suspendedRetrySchedule: schedule } = options
    const wait = call(parts, stamped, differs, schedule)
    const { exit, run } = yield* schedule === undefined
      ? duplicates.share(`${workflow._tag}/${executionId}/${given?.mayDiffer ?? start.digest}`, wait)
      : wait
    if (exit.large !== undefined) yield* patiently(Values.load(store, run.address, [exit.large]))
    return yield* Effect.flatten(Effect.orDie(Exits.decode(workflow, exit)))
  })

  const poll = Effect.fnUntraced(function*(workflow: Workflow.Any, executionId: string) {
    known.set(workflow._tag, workflow)
    const stored = orPersistenceError(commits.whileOwner(RunRequests.resultOf(store, entityOf(workflow, executionId))))
    const result = yield* read(
      `the result of ${workflow._tag} ${executionId}`,
      Effect.map(stored, (result) => result === undefined ? null : JSON.stringify(result)),
      (text) => Effect.succeed(text === null ? undefined : JSON.parse(text) as Format.Result)
    )
    if (result === undefined) return Option.none()
    if (result._tag === "Complete") {
      return Option.some(new Workflow.Complete({ exit: yield* Exits.decode(workflow, result.exit) }))
    }
    const exit = result.cause ? yield* Exits.decode(nothing, { _tag: "Failure", cause: result.cause }) : Exit.void
    const cause = Exit.isFailure(exit) ? exit.cause as Cause.Cause<never> : undefined
    return Option.some(new Workflow.Suspended({ cause, ...result.failed === true && { failed: true } }))
  }, Effect.orDie)

  const deferredDone = Effect.fnUntraced(
    function*(deferred: WaitSteps.Event, options: Parameters<Engine["deferredDone"]>[1]) {
      const { deferredName: name, executionId, workflowName } = options
      const [address, given] = [addressOf(workflowName, executionId), yield* Exits.encode(deferred, options.exit)]
      // A worker would repeat its job in vain, so the run gets the refusal.
      const exit = name.startsWith(Format.jobPrefix) ? Exits.limited(given, "a job") : given
      // A replay compares the digests of events, and a stack changes with each deploy.
      yield* Emitting.send(parts, address, deferred, { name, exit: Exits.withStack(exit, undefined) })
    }
  )

  const engine = {
    register: (workflow: Workflow.Any, body: Definition["body"]) =>
      Effect.flatMap(Effect.context(), (services) => {
        known.set(workflow._tag, workflow)
        KeptFrames.probe()
        Globals.patch()
        return parts.register({
          workflow,
          body,
          context: RunIds.inOrder(services).pipe(
            Context.add(WorkflowEngine.WorkflowEngine, engine),
            Context.add(StoreOfRun, store)
          )
        })
      }),
    execute: (...given: Parameters<typeof execute>) =>
      match(() => execute(...given), (body) => body.guard(() => execute(...given))),
    poll,
    deferredDone,
    deferredResult,
    scheduleClock,
    interrupt: (workflow, executionId) =>
      asStep(`interrupt ${workflow._tag}/${executionId}`, command(workflow, executionId, Format.control.interrupt)),
    interruptUnsafe: (workflow, executionId) =>
      asStep(
        `interrupt ${workflow._tag}/${executionId}`,
        Effect.andThen(
          command(workflow, executionId, Format.control.interrupt),
          command(workflow, executionId, Format.control.interruptNow)
        )
      ),
    resume: (workflow, executionId) =>
      asStep(
        `resume ${workflow._tag}/${executionId}`,
        Effect.asVoid(persistently("resume a workflow")(RunRequests.resume(parts, entityOf(workflow, executionId))))
      ),
    activityExecute: (activity: Activity.Any & Exits.Schemas, attempt: number) =>
      inRun((body) =>
        Effect.map(Activities.perform(body, activity, attempt), (exit) => new Workflow.Complete({ exit }))
      )
  } satisfies
    & Record<keyof Engine, unknown>
    & Pick<Engine, "interrupt" | "interruptUnsafe" | "resume"> as unknown as Engine
  return engine
}

/** In a body, a command is a step. Older layouts have not recorded it, so it has taken place in each turn of theirs. */
const asStep = (title: string, command: Effect.Effect<void>): Effect.Effect<void> =>
  match(() => command, (body) => {
    const { journal, turn } = body.state
    const name = body.numbered("send", title)
    const isOlder = turn.kind !== "new" && turn.entry.turn === undefined && !journal.entries.has(`send/${name}`)
    return isOlder ? Effect.void : once(body, { name }, command, "plain")
  })

const hasChild = (body: Body | undefined, child: Address, isAwaited: boolean): boolean =>
  body?.state.journal.entries.has(`child/${Format.childNameOf(Format.referenceOf(child), isAwaited)}`) === true

/** A caller may have come after a start has replaced this run, and must then wait for the next one. In doubt, it looks for itself. */
const hasSuccessor = ({ store }: Parts, { run }: Ended): Effect.Effect<boolean> =>
  Effect.matchCause(RunRequests.find(store, run.address), {
    onSuccess: (found) => found !== undefined && (found.isReplaced || found.start.envelope.requestId !== run.requestId),
    onFailure: () => true
  })

/** The limits of a run. One whose payload gives no valid ones is blocked by its own runner. */
const rulesOf = (workflow: Workflow.Any, payload: unknown): ReadonlyArray<Rule> =>
  Result.getOrElse(Result.try(() => Context.get(workflow.annotations, TermsOf)?.(payload).rules ?? []), () => [])

/** The sleeps that a run has scheduled, by the names of their deferreds. `DurableClock.sleep` awaits that next. */
const clocks = new WeakMap<Body, Map<string, number>>()

const scheduleClock: Engine["scheduleClock"] = (_, { clock }) =>
  inRun((body) =>
    Effect.sync(() =>
      void clocks.set(
        body,
        (clocks.get(body) ?? new Map()).set(clock.deferred.name, Duration.toMillis(clock.duration))
      )
    )
  )

const deferredResult = (
  deferred: WaitSteps.Event
): Effect.Effect<Option.Option<Exits.Any>, never, WorkflowEngine.WorkflowInstance> =>
  inRun(Effect.fnUntraced(function*(body) {
    const { name } = deferred
    const instance = yield* WorkflowEngine.WorkflowInstance
    const isBody = (yield* Within) === undefined
    const [millis, stored] = [clocks.get(body)?.get(name), body.state.journal.events.get(name)]
    if (millis !== undefined) {
      return Option.some(Exit.succeed(yield* Activities.sleep(body, name.slice(Format.clockPrefix.length), millis)))
    }
    if (WaitSteps.repeats(deferred)) {
      Steps.check("wait", name, yield* Effect.context())
      return yield* WaitSteps.next(body, deferred)
    }
    if (instance.awaitedDeferreds.has(name)) {
      return yield* WaitSteps.event(
        body,
        deferred,
        isBody && instance.activityState === body.instance.activityState
          ? { name: body.numbered("event", name) }
          : { name: `${name} (inner)` }
      )
    }
    // A race only looks whether it has been decided. A replay of the body takes its turns again, and so gets the same winner.
    if (stored === undefined) return Option.none()
    if (!Format.isRace(name)) return Option.some(yield* body.decode({ ...deferred, kind: "event" }, stored.exit))
    const { cursor, journal: { entries }, numbering } = body.state
    const isReplayed = isBody && entries.has(`send/${name}`) && entries.get(`send/${name}`)!.isOptional !== true
    if (isReplayed && !cursor.taken.has(`send/${name}`)) return Option.none()
    // Older layouts skip a race that has ended.
    for (const [key, ranges] of Object.entries(stored.numbers ?? {})) numbering.skip(key, ranges)
    return yield* WaitSteps.event(body, deferred, { isOwn: true, isOptional: !isReplayed })
  }))

const waitsInTransaction = ({ _tag }: Workflow.Any): Error =>
  new Error(
    `a handler with a transaction waits for the workflow ${_tag}, but that starts only after the handler has ended: start it with { discard: true }`
  )
