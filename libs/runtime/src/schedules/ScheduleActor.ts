/**
 * The actor that starts the runs of one schedule. Each runner has it. The starts, the progress and the next timer are one commit, so a
 * crash leaves no gap and no repeat. It has no state besides the key of its schedule, so a surplus message does no harm.
 */
import { Clock, type Context, Effect, Option, Schema } from "effect"
import { Rpc } from "effect/rpc"
import * as Limits from "@dkv/shards/base/Limits"
import { afterDefects, patiently, untilAnswered } from "@dkv/shards/base/Retries"
import * as NamedTimers from "@dkv/shards/delivery/outbox/NamedTimers"
import type { Sender } from "@dkv/shards/delivery/outbox/Sender"
import * as Troubles from "@dkv/shards/delivery/outbox/Troubles"
import type { Holds } from "@dkv/shards/placement/Holds"
import * as Changes from "@dkv/shards/storage/Changes"
import * as Codecs from "@dkv/shards/storage/encoding/Codecs"
import * as State from "@dkv/shards/storage/encoding/State"
import { type Address, workflowTypes } from "@dkv/shards/storage/Layout"
import * as Records from "@dkv/shards/storage/Records"
import type { Store } from "@dkv/shards/storage/Store"
import * as RunIds from "@dkv/workflows/body/RunIds"
import * as FirstPayload from "@dkv/workflows/requests/FirstPayload"
import * as Format from "@dkv/workflows/journal/Format"
import * as RunRequests from "@dkv/workflows/requests/RunRequests"
import * as StartRequests from "@dkv/workflows/starts/StartRequests"
import type { Behaviour } from "../actors/host/Instance.ts"
import { type Definition, executionIdOf } from "./Definition.ts"
import type { Deploys } from "./Deploys.ts"
import * as Lateness from "./Lateness.ts"
import { confirmRemoval, type Last, type Progress } from "./Progress.ts"
import * as Starts from "./Starts.ts"
import { type Stored, type } from "./StoredSchedules.ts"
import * as Timing from "./Timing.ts"

export interface Parts extends RunRequests.Access, Deploys {
  readonly sender: Sender
  readonly holds: Holds
  readonly addressOf: (run: Format.Reference) => Address
  /** Gives a start its seed. */
  readonly stamp: (start: Format.Row) => Format.Row
}

export const behaviour = (parts: Parts, context: Context.Context<never>): Behaviour => {
  parts.holds.listen(parts.review)
  return {
    name: type,
    state: State.make<unknown>(type, { state: Schema.Null, initial: null }),
    calls: new Map([["tick", Codecs.ofCall(Rpc.make("tick", { payload: Schema.Int }))]]),
    build: ({ address }) => ({ tick: (waitedMillis) => tick(parts, address, waitedMillis as number) }),
    context: RunIds.inOrder(context),
    retry: afterDefects(undefined, undefined),
    hasDeadLetters: false,
    timeoutMillis: Infinity,
    // A thousand schedules that wait must cost nothing.
    idleMillis: Limits.tickMillis,
    runsAhead: false
  }
}

const timer = "next"

/** @param waitedMillis the last pause of its wait for a runner that declares it, or 0 */
const tick = Effect.fnUntraced(function*(parts: Parts, address: Address, waitedMillis: number) {
  const { holds, sender, store } = parts
  const changes = (yield* Changes.current)!
  const wake = (deliverAt: number | undefined, input = 0): Effect.Effect<void> =>
    deliverAt === undefined
      ? NamedTimers.cancel(sender, changes, address, timer)
      : NamedTimers.set(sender, changes, {
        address,
        deliverAt,
        message: { name: "tick", input, timer: { name: timer } }
      })
  const key = store.layout.schedule(address.entityId)
  const stored = Option.getOrUndefined(
    Option.map(yield* changes.read(store.client, key), (value) => Records.decode<Stored>({ value }))
  )
  if (stored === undefined) return yield* wake(undefined)
  const save = (progress: Progress): void => {
    if (progress !== stored.progress) changes.writes.set(key, Records.encode({ ...stored, progress } satisfies Stored))
  }
  const { definition, last, mayReturn, removedAt } = stored.progress
  // The time comes first: a run that works after it has also worked at it.
  const now = Math.floor(yield* Clock.currentTimeMillis)
  if (removedAt !== undefined) {
    // A script ends soon. A program that stays up without the schedule, and past one of its times, has removed it on purpose.
    const certainAt = Timing.nextOf(definition.timing)(Math.max(removedAt, parts.startedAt) + Limits.registerMillis)
    if (mayReturn && now >= certainAt) save(confirmRemoval(stored.progress))
    return yield* wake(mayReturn && now < certainAt ? certainAt : undefined)
  }
  // A hold is an outage. Its release wakes the schedule, through `review`.
  if (holds.isHeld(workflowTypes + definition.workflow)) return yield* wake(Timing.nextOf(definition.timing)(now))
  const status = last === undefined || definition.overlap === "allow" ? undefined : yield* unfinished(store, last)
  const runs = workflowTypes + (last ?? definition).workflow
  const situation = {
    now,
    isWorking: status !== undefined,
    heldUntil: holds.isHeld(runs) ? now : holds.releasedAt(runs)
  }
  // After an outage, this timer fires before the new code has declared that the schedule is gone.
  const isDeclared = parts.isDeclared(stored.progress)
  const millis = Math.min(Math.max(2 * waitedMillis, Limits.schedulePollMillisMin), Limits.scheduleLateMillis)
  const { progress: chosen, starts, wakeAt } = isDeclared
    ? Starts.choose(stored.progress, situation)
    : { progress: stored.progress, starts: [], wakeAt: now + millis }
  for (const one of starts) yield* start(parts, definition, one)
  // In a full store, the tick then waits for space as any handler that sends.
  changes.handler!.hasSent = starts.length > 0
  const awaitsDeploy = (!isDeclared || status === "blocked") && parts.isDisputed(chosen)
  const progress = awaitsDeploy ? Lateness.excuse(chosen) : Lateness.note(stored.progress, chosen, situation)
  if (progress.isLate && !stored.progress.isLate) yield* report(sender, changes, address, progress, now)
  save(progress)
  yield* wake(Lateness.wakeAt(progress, wakeAt, now), isDeclared ? 0 : millis)
})

const report = (
  sender: Sender,
  changes: Changes.Changes,
  address: Address,
  progress: Progress,
  now: number
): Effect.Effect<void> => {
  const title = `the schedule ${progress.name} is late`
  const error = Lateness.reasonOf(progress, now)!
  Troubles.report(sender, changes, address, {
    key: sender.nextId(),
    kind: "schedule",
    status: "blocked",
    name: progress.name,
    id: progress.last?.key ?? "",
    title,
    error,
    stack: undefined,
    isDeclared: false,
    sinceMillis: progress.behindSince ?? now
  })
  return Effect.logWarning(`${title}. ${error}`)
}

/**
 * The status of a run, unless it has finished. A forced start is first a request. That is read first, because the commit that deletes it
 * begins the run.
 */
const unfinished = Effect.fnUntraced(
  function*(store: Store, { key, workflow }: Last): Effect.fn.Return<Format.Status | undefined> {
    const run = Format.entityOf({ workflowName: workflow, executionId: yield* executionIdOf(workflow, key) })
    const requests = yield* patiently(
      store.client.page({ prefix: store.layout.startRequests(run), limit: 1, keysOnly: true })
    )
    if (requests.kvs.length > 0) return "running"
    const found = yield* patiently(RunRequests.find(store, run))
    return found === undefined || found.result?._tag === "Complete"
      ? undefined
      : Format.statusOf(found.result, found.head)
  }
)

/** The key and the payload follow from the time alone, so a repeat after a restore gets the same seed. */
const start = Effect.fnUntraced(function*(
  parts: Parts,
  { group, payload, workflow }: Definition,
  { due, isForced, key }: Starts.Start
) {
  const executionId = yield* executionIdOf(workflow, key)
  const address = parts.addressOf({ workflowName: workflow, executionId, shardGroup: group })
  const fields = { ...payload, key, due }
  const row = parts.stamp({
    ...Format.row(parts.nextId(), address, "run", "", fields),
    ownKey: key,
    digest: FirstPayload.digestOf(fields, fields)
  })
  if (isForced) yield* untilAnswered(StartRequests.send(parts, row, { ifExists: "rerun", event: undefined }))
  else yield* RunRequests.start(parts, row)
}, Effect.orDie)
