/** Runs the handler of one job, and collects all that its commit has to write. */
import type { Client } from "@dkv/client"
import { Effect, type Exit, Predicate, Result } from "effect"
import { ActorError } from "@dkv/shards/base/errors/ActorError"
import { IdempotencyError } from "@dkv/shards/base/errors/IdempotencyError"
import { Blocked } from "@dkv/shards/storage/encoding/Blocked"
import * as Codecs from "@dkv/shards/storage/encoding/Codecs"
import { conflictOf, type Final, type Outcome, titleOf } from "@dkv/shards/storage/encoding/Message"
import * as Limits from "@dkv/shards/base/Limits"
import * as FinalReplies from "../../retention/FinalReplies.ts"
import * as Reserve from "@dkv/shards/storage/space/Reserve"
import * as ClearedTimers from "@dkv/shards/delivery/outbox/ClearedTimers"
import * as NamedTimers from "@dkv/shards/delivery/outbox/NamedTimers"
import type { Sender } from "@dkv/shards/delivery/outbox/Sender"
import * as Changes from "@dkv/shards/storage/Changes"
import { Mistake } from "@dkv/shards/base/errors/Mistake"
import * as Records from "@dkv/shards/storage/Records"
import type { Instance } from "./Instance.ts"
import { type Call, type Job, resultKeysOf, resultNameOf, type Sent } from "./Job.ts"
import * as KeyedResults from "./KeyedResults.ts"
import * as DerivedKeys from "../DerivedKeys.ts"
import * as Writing from "@dkv/shards/streams/Writing"
import * as Spans from "@dkv/shards/base/Spans"
import * as FailedMessages from "./FailedMessages.ts"
import * as Format from "@dkv/workflows/journal/Format"

export interface Turn extends Changes.Size {
  readonly job: Job
  readonly changes: Changes.Changes
  /** An `Answer` as JSON. */
  readonly answer: string
  readonly needsReceipt: boolean
  readonly isAlone: boolean
  /** Lets the next handler see the state of this one. */
  readonly keep: (() => void) | undefined
}

export interface Setting extends Pick<Changes.Handler, "settled" | "onCall"> {
  readonly sender: Sender
  readonly instance: Instance
  readonly stateKey: string
  /** The monotonic clock. */
  readonly now: () => number
  /** What the store has at `resultKeysOf`. */
  readonly results: ReadonlyArray<Client.KeyValue | undefined>
}

export const run = (setting: Setting, job: Job): Effect.Effect<Turn, Blocked> => {
  if (!Spans.isNeeded(setting.instance.context)) return collect(setting, job)
  const { entityId, entityType } = setting.instance.address
  return Effect.withSpan(collect(setting, job), `${entityType}/${job._tag === "Call" ? "call" : "send"}`, {
    kind: "server",
    captureStackTrace: false,
    attributes: { "effect.cluster.entity.id": entityId, "dkv.actor.call": job.message.name },
    parent: job.trace && Spans.ofTrace(job.trace),
    root: job.trace === undefined
  })
}

/** It writes nothing, but waits for the commit: the defect may depend on a state that is not current. */
export const ofDefect = (job: Call, defect: unknown): Turn => {
  const answer: Final = { defect: Codecs.encodeDefectWithStack(defect), isMistake: defect instanceof Mistake }
  return turnOf(job, new Changes.Changes(), JSON.stringify(answer))
}

const collect = Effect.fnUntraced(function*(setting: Setting, job: Job): Effect.fn.Return<Turn, Blocked> {
  const { instance: { address }, sender, settled } = setting
  const changes = new Changes.Changes(undefined, {
    address,
    caller: job.message.caller,
    dueMillis: job._tag === "Sent" ? job.entry.record.deliverAt : undefined,
    source: () => KeyedResults.sourceOf(sender.store.layout, address, job, setting.now()),
    isRetried: job.message.hasFailed,
    settled,
    usesOtherKeys: false,
    hasFailed: false,
    fiber: undefined,
    hasSent: false,
    onCall: setting.onCall
  })
  const end = (answer: string, keep?: Turn["keep"]): Turn => {
    if (job._tag === "Sent") finish(sender, changes, job, answer)
    return turnOf(job, changes, answer, keep)
  }
  const fail = (sent: Sent, defect: unknown, isDeclared = false): Effect.Effect<Turn, Blocked> =>
    Effect.map(FailedMessages.add(sender, changes, sent, defect, isDeclared), () => turnOf(sent, changes, ""))
  if (job._tag === "Sent") {
    if (job.message.timer !== undefined && !(yield* NamedTimers.fire(sender, changes, job.entry.record, job.message))) {
      return end("")
    }
    if (job.verdict !== undefined) return yield* fail(job, job.verdict.defect)
  }
  const found = { keys: resultKeysOf(sender.store.layout, address, job), stored: setting.results }
  const result = KeyedResults.expect(changes, job, found)
  if (job._tag === "Sent" && result !== undefined) {
    const outcome = JSON.parse(result) as Outcome
    const conflict = conflictOf(address, job.message, outcome)
    if (conflict !== undefined) {
      return yield* Effect.tap(fail(job, new IdempotencyError(conflict)), Effect.logWarning(conflict))
    }
    if (job.message.hasFailed !== true || outcome.isError !== true) return end(result)
  } else if (result !== undefined) return end(result)

  const { error, keep, outcome } = yield* handle(setting, job, changes)
  const { alias, fingerprint, isAwaited, key, name, step } = job.message
  const isUnchanged = key !== undefined && job._tag === "Call" && !changes.hasWrites &&
    !DerivedKeys.hasCommitted(changes.handler!)
  const isKept = key !== undefined && !(isUnchanged && alias !== undefined)
  const answer = JSON.stringify(
    !isKept || fingerprint === undefined ? outcome : { ...outcome, of: { name, fingerprint } }
  )
  const bytes = Buffer.byteLength(answer)
  // A call of a run that only reads may run again, and the journal has room for its large reply.
  const hasResult = isKept && !(isUnchanged && step !== undefined && bytes > Limits.recordBytesMax)
  const isStored = hasResult || (job._tag === "Call" ? changes.hasWrites : isAwaited === true)
  const bytesMax = isStored ? Limits.recordBytesMax : Limits.callBytesMax
  if (bytes > bytesMax) {
    return yield* Effect.die(new Mistake(`the reply has ${bytes} bytes, and the limit is ${bytesMax}: return less`))
  }
  if (hasResult) yield* KeyedResults.write(sender, changes, job, found, answer)
  if (job._tag === "Sent" && outcome.isError === true && job.message.isAwaited !== true) {
    const line = `${titleOf(address, job.message)} has failed, and is set aside:`
    return yield* Effect.tap(fail(job, error, true), Effect.logWarning(line, outcome.output))
  }
  const turn = end(answer, keep)
  const excess = Changes.excessOf({ parts: turn.parts - partsOfGroupCommit + 1, bytes: turn.bytes })
  if (excess !== undefined) return yield* Effect.die(new Mistake(excess))
  if (!changes.handler!.hasSent || isUndo(job) || (yield* hasSpace(setting, turn))) return turn
  return job._tag === "Sent"
    ? yield* new Blocked({ message: Reserve.refusal })
    : turnOf(job, new Changes.Changes(), JSON.stringify({ refused: Reserve.refusal }))
})

/** A run that is interrupted to free space needs its compensations. */
const isUndo = ({ message: { step } }: Job): boolean => step !== undefined && Format.isUndoKey(step[2])

/** A turn that frees as much as it writes always has space. */
const hasSpace = (
  { instance, sender: { reserve }, stateKey }: Setting,
  { changes: { writes }, job }: Turn
): Effect.Effect<boolean> => {
  let growth = writes.has(stateKey) ? -instance.bytes : 0
  for (const value of writes.values()) growth += value?.length ?? 0
  if (job._tag === "Sent") growth -= job.entry.bytes - Limits.messageOverheadBytes
  if (growth <= 0) return Effect.succeed(true)
  const bytes = growth + writes.size * Limits.keyOverheadBytes
  return job._tag === "Sent" ? reserve.forBacklog(bytes) : reserve.forNewWork(bytes)
}

/** If the handler fails with an error of its call, that is the outcome, and its changes are dropped. */
const handle = Effect.fnUntraced(function*(
  { instance, sender, stateKey }: Setting,
  { _tag, message }: Job,
  changes: Changes.Changes
): Effect.fn.Return<{ readonly outcome: Outcome; readonly keep?: Turn["keep"]; readonly error?: unknown }, Blocked> {
  const { address, behaviour: { calls, timeoutMillis } } = instance
  const payload = yield* Codecs.payloadOf(calls, message)
  const codecs = calls.get(message.name)!
  const handlers = yield* instance.begin()
  const handler = Effect.withFiber((fiber): Effect.Effect<unknown, unknown> => {
    changes.handler!.fiber = fiber
    const returned = handlers[message.name]?.(payload)
    return Effect.isEffect(returned)
      ? Effect.onInterrupt(returned as Effect.Effect<unknown>, () => Effect.sync(() => instance.isAbandoned = true))
      : Effect.die(noEffect(titleOf(address, message), returned))
  })
  const limited = timeoutMillis === Infinity ? handler : Effect.timeoutOrElse(handler, {
    duration: timeoutMillis,
    orElse: () =>
      Effect.die(new Error(`${titleOf(address, message)} has not ended within its timeout of ${timeoutMillis} ms`))
  })
  const own = new Changes.Changes(changes)
  const close = ({ _tag }: Exit.Exit<unknown, unknown>) => Effect.sync(() => {
    own.isOpen = false
    own.handler!.hasFailed = _tag === "Failure"
  })
  const result = yield* Effect.result(
    Effect.onExit(Effect.provideService(Effect.scoped(limited), Changes.Current, own), close)
  )
  if (Result.isFailure(result)) {
    if (result.failure instanceof ActorError) return yield* Effect.die(result.failure)
    const output = yield* Effect.catchDefect(
      codecs.error.encode(result.failure),
      (cause) =>
        Effect.die(
          new Error(
            `${titleOf(address, message)} has failed with an error that its call does not declare: ${
              String(result.failure)
            }`,
            { cause }
          )
        )
    )
    return { outcome: { isError: true, output }, error: result.failure }
  }
  own.moveTo(changes)
  if (instance.isCleared || changes.appended !== undefined) {
    yield* Writing.ofHandler(sender, changes, address, instance.isCleared)
  }
  const { timersSinceClear } = changes.handler!
  if (timersSinceClear !== undefined) yield* ClearedTimers.cancel(sender, changes, address, timersSinceClear)
  const { isChanged, keep, text } = yield* instance.end()
  if (isChanged) changes.writes.set(stateKey, text === undefined ? undefined : Buffer.from(text))
  // Another attempt would repeat the work of the handler, and have the same result.
  const isUnread = _tag === "Sent" && message.isAwaited !== true &&
    (message.key === undefined || message.alias !== undefined)
  const output = isUnread ? null : yield* Effect.catchDefect(
    codecs.success.encode(result.success),
    (defect) => Effect.die(defect instanceof Error ? new Mistake(defect.message) : defect)
  )
  return { outcome: { output }, keep }
})

/** Takes a sent message out of its inbox. It leaves nothing behind, unless its sender waits for the reply. */
const finish = ({ nextId, store: { layout } }: Sender, changes: Changes.Changes, job: Sent, answer: string): void => {
  const { entry: { created, key, record }, message } = job
  const { requestId } = record.envelope
  changes.created.set(key, created)
  changes.writes.set(key, undefined)
  if (message.isAwaited === true) {
    const exit = { _tag: "Success", value: JSON.parse(answer) } as const
    FinalReplies.write(layout, changes, record, { _tag: "WithExit", id: nextId(), requestId, exit })
  } else if (record.isSingle !== true) changes.writes.set(layout.request(Records.nameOf(record)), undefined)
}

/** The conditions on the lock, the state, the connection and its slot. */
const partsOfGroupCommit = 4

const turnOf = (job: Job, changes: Changes.Changes, answer: string, keep?: Turn["keep"]): Turn => {
  const needsReceipt = job._tag === "Call" && changes.hasWrites && resultNameOf(job) === undefined
  const isAlone = changes.handler?.usesOtherKeys === true || changes.keyed.size > 0
  const { bytes, parts } = changes.size
  const receiptBytes = needsReceipt ? Buffer.byteLength(answer) : 0
  return {
    job,
    changes,
    answer,
    needsReceipt,
    isAlone,
    keep,
    parts: parts + partsOfGroupCommit,
    bytes: bytes + receiptBytes
  }
}

const noEffect = (title: string, returned: unknown): Error => {
  if (!Predicate.isPromise(returned)) {
    return new Error(`the handler for ${title} is missing, or has returned no Effect: return one, such as Effect.void`)
  }
  // The error below reports the mistake. A rejection would also end the process.
  returned.catch(() => {})
  return new Error(`the handler for ${title} has returned a promise, and no Effect: wrap it in Effect.promise`)
}
