/** Starts a run from outside of any run, and waits for its result. */
import { Context, Effect, Fiber, Option, Pull, Schedule } from "effect"
import { Entity } from "effect/cluster"
import { untilAnswered } from "@dkv/shards/base/Retries"
import type { Subscribe, Subscription } from "@dkv/shards/delivery/ReplyWatch"
import { orPersistenceError, persistenceError } from "@dkv/shards/storage/Commits"
import * as Reserve from "@dkv/shards/storage/space/Reserve"
import type * as Exits from "../journal/Exits.ts"
import * as FirstPayload from "../requests/FirstPayload.ts"
import * as Format from "../journal/Format.ts"
import * as RunRequests from "../requests/RunRequests.ts"
import * as ShortRuns from "../short/ShortRuns.ts"
import type { Start } from "../requests/StartBatches.ts"
import type { RepeatedRequests } from "./RepeatedRequests.ts"
import * as OfferedStart from "./OfferedStart.ts"
import { InWorker } from "@dkv/shards/storage/space/Overdraft"
import type { ClientError } from "@dkv/client"

export interface Parts extends RunRequests.Access {
  readonly reserve: Reserve.Reserve
  readonly start: Start
  readonly offer: OfferedStart.Offer
  readonly subscribe: Subscribe
  readonly duplicates: RepeatedRequests<Ended>
}

/** A result, and the start of the run that has given it. */
export interface Ended {
  readonly exit: Exits.Json
  readonly run: Pick<Format.Row["envelope"], "address" | "requestId">
}

export type Differs = (found: RunRequests.Found) => boolean

/** A run that is being replaced no longer has its key. */
export const refuseOther = (
  found: RunRequests.Found | undefined,
  start: Format.Row,
  differs: Differs
): Effect.Effect<void> =>
  found !== undefined && !found.isReplaced && differs(found) ? Effect.die(FirstPayload.refusal(start)) : Effect.void

/** Starts a run through its inbox. Returns the one that was there before, if any. */
export const begin = Effect.fnUntraced(function*(parts: Parts, start: Format.Row) {
  const hasSpace = yield* hasSpaceFor(parts, start)
  if (hasSpace && start.large === undefined && !(yield* isInHandler)) {
    if (yield* parts.start(start)) return undefined
    const found = yield* lookUp(parts, start)
    if (found !== undefined) return isOwn(found, start) ? undefined : found
  }
  while (!hasSpace || !(yield* RunRequests.start(parts, start))) {
    const found = yield* RunRequests.find(parts.store, start.envelope.address)
    if (found !== undefined) return found
    if (!hasSpace) {
      const message = `${Format.titleOf(start)} was not started: ${yield* parts.reserve.explain}`
      return yield* persistenceError(new Reserve.NoRoom({ message }))
    }
  }
  return undefined
}, orPersistenceError)

/** Starts a run, and waits for its end. The schedule only limits the wait for a suspended run. */
export const call = Effect.fnUntraced(
  function*(parts: Parts, start: Format.Row, differs: Differs, schedule: Schedule.Schedule<unknown> | undefined) {
    let replies = yield* parts.subscribe(start.envelope.requestId)
    const isOffered = start.large === undefined && (yield* hasSpaceFor(parts, start)) && !(yield* isInHandler)
    const reply = isOffered ? yield* OfferedStart.send(parts.offer, start) : "declined"
    if (typeof reply === "object") return { exit: reply, run: start.envelope }
    let found = reply === "exists" || reply === "unknown" ? yield* lookUp(parts, start) : undefined
    const own = reply === "unknown" && !isOwn(found, start) ? yield* lookBack(parts, start, replies) : undefined
    if (own?.result !== undefined) return { exit: own.result.exit, run: start.envelope }
    if (own !== undefined) found = undefined
    else if (reply !== "started") found ??= yield* begin(parts, start)
    while (found?.isReplaced === true && !isOwn(found, start)) {
      yield* untilAnswered(RunRequests.awaitReplacement(parts.store, found.start))
      found = yield* begin(parts, start)
    }
    if (!isOwn(found, start)) yield* refuseOther(found, start, differs)
    const awaited = found?.start ?? start
    const run = awaited.envelope
    if (found?.result?._tag === "Complete") return { exit: found.result.exit, run }
    if (found !== undefined && !isOwn(found, start)) yield* (replies = yield* parts.subscribe(run.requestId)).read
    if (found?.start.isDirect === true) {
      const changed = (yield* untilAnswered(ShortRuns.awaitChange(parts.store, found))) ??
        (yield* stillStored(parts, awaited)).start
      if (changed.result !== undefined) return { exit: changed.result.exit, run }
    }
    return { exit: yield* awaitReply(parts, awaited, replies, schedule), run }
  },
  Effect.scoped,
  orPersistenceError,
  Effect.orDie
)

const awaitReply = Effect.fnUntraced(function*(
  parts: Parts,
  start: Format.Row,
  { nextOrGap }: Subscription,
  schedule: Schedule.Schedule<unknown> | undefined
) {
  let exhausted: Fiber.Fiber<never> | undefined
  while (true) {
    const news = yield* exhausted === undefined ? nextOrGap : Effect.raceFirst(nextOrGap, Fiber.join(exhausted))
    const result = news === undefined ? (yield* stillStored(parts, start)).result : Format.resultOf(news)
    if (result?._tag === "Complete") return result.exit
    if (schedule === undefined || news === undefined) continue
    const message = `${Format.nameOf(start.envelope.address)}.execute: suspendedRetrySchedule exhausted`
    exhausted ??= yield* Effect.flatMap(Schedule.toStepWithSleep(schedule), (step) => Effect.forever(step(undefined)))
      .pipe(Pull.catchDone(() => Effect.die(message)), Effect.forkScoped)
  }
})

const hasSpaceFor = ({ reserve }: Parts, start: Format.Row): Effect.Effect<boolean> =>
  reserve.forNewWork(2 * JSON.stringify(start).length + (start.large?.bytes ?? 0))

/** The commit of a handler needs the fence of its shard, and its rank in a full store. */
const isInHandler: Effect.Effect<boolean> = Effect.withFiber((fiber) =>
  Effect.succeed(fiber.getRef(InWorker) || Option.isSome(Context.getOption(fiber.context, Entity.CurrentAddress)))
)

const isOwn = (found: RunRequests.Found | undefined, { envelope }: Format.Row): boolean =>
  found?.start.envelope.requestId === envelope.requestId

const lookUp = ({ duplicates, store }: Parts, { envelope }: Format.Row) =>
  duplicates.lookUp(RunRequests.find(store, envelope.address))

const lookBack = (
  { duplicates, store }: Parts,
  start: Format.Row,
  { revision }: Subscription
): Effect.Effect<Format.Row | undefined, ClientError> =>
  Effect.catchTag(duplicates.lookUp(ShortRuns.lookBack(store, start, revision)), "Compacted", () => gone(start))

const stillStored = (parts: Parts, start: Format.Row) =>
  Effect.flatMap(
    untilAnswered(lookUp(parts, start)),
    (found) => isOwn(found, start) ? Effect.succeed(found!) : gone(start)
  )

const gone = (start: Format.Row): Effect.Effect<never> =>
  Effect.die(new Error(
    `${Format.titleOf(start)} is no longer in the store. A restore has undone its start, or it has finished ` +
      "and was removed during an outage. Check its effects before you start it again"
  ))
