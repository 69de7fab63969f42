/** What an operator sees: plain JSON. Times are milliseconds since 1970, from the clock of the process that wrote them. */
import type { Reply } from "effect/cluster"
import * as Calls from "@dkv/shards/storage/encoding/Message"
import type * as Records from "@dkv/shards/storage/Records"
import type * as Format from "@dkv/workflows/journal/Format"
import { millisOf } from "./AdminKeys.ts"

export interface Runner {
  readonly address: string
  /** False if another runner cannot reach it. It keeps its shards if some can, or if no other runner could take them. */
  readonly isHealthy: boolean
  /** It has a newer dkv than the runners that have the shards, and only calls until they have gone. */
  readonly isWaiting: boolean
  readonly groups: ReadonlyArray<string>
  readonly weight: number
  /** The number of shards that it holds. */
  readonly shards: number
}

export interface Shard {
  readonly name: string
  /** The address of a runner. */
  readonly owner: string | null
}

export interface State {
  readonly type: string
  /** In a list, an id above `Limits.namePartLengthMax` is `%%` and its hash. */
  readonly id: string
  readonly revision: number
  /** The time of its last change. An earlier release stores none. */
  readonly changedMillis?: number
  /** Null if the value is not one that an actor has written. Then `state` is its text. */
  readonly version: number | null
  readonly state: unknown
}

export interface Message {
  readonly type: string
  readonly id: string
  /** Only in a message to a run: its `idempotencyKey`. */
  readonly key?: string
  /** The id of the request. */
  readonly message: string
  readonly name: string
  readonly payload: unknown
  readonly sentMillis: number
  readonly dueMillis?: number
  /** The name of its timer. That repeats if it has `everyMillis` or `cron`. */
  readonly timer?: string
  readonly everyMillis?: number
  readonly cron?: string
  /** That of `cron`. */
  readonly timeZone?: string
}

export interface Failed extends Message {
  readonly failedMillis: number
  readonly defect: unknown
  /** It stands for so many failed ticks of a repeating timer, and is the last of them. */
  readonly ticks?: number
}

export type Status = Format.Status

/** How far a workflow or a step is. */
export interface Progress {
  readonly status: Status
  /** The time of its last result or suspension. */
  readonly stoppedMillis?: number
  readonly result?: unknown
  /** Its error, its defect, or the string "interrupted". It also says why a run is paused or blocked, or a step is tried again. */
  readonly error?: unknown
  /** Where the program has thrown that error, or that of the last failed attempt. A list leaves it out. */
  readonly stack?: string
}

export interface Workflow extends Progress {
  readonly name: string
  /** The execution id. */
  readonly id: string
  /** Its `idempotencyKey`. */
  readonly key?: string
  readonly payload: unknown
  readonly labels?: Readonly<Record<string, string>>
  /** The key of the limit that it, or one of its steps, waits for. */
  readonly waitsFor?: string
  /** A step that has failed at least three times, and is still tried. */
  readonly failing?: { readonly step: string; readonly attempts: number; readonly error: string }
  /** It has not finished, and a hold stops it. */
  readonly isHeld?: boolean
  readonly startedMillis: number
}

/** The runs that it covers accept starts and events, and begin no step. */
export interface Hold {
  /** That of the workflow. The hold of all runs and timers has none. */
  readonly name?: string
  readonly sinceMillis: number
  /** `dkv restore` has begun it. */
  readonly isRestore: boolean
}

export interface Step extends Progress {
  /** `step`, `activity`, `call`, `send`, `read`, `sleep`, `child`, `marker`, `limit`, `event` for a wait, or `deferred` for an event that has come. */
  readonly kind: string
  /** That of an activity ends with the number of its attempt. */
  readonly name: string
  readonly startedMillis: number
  readonly dueMillis?: number
  /** Those that have ended without a result. */
  readonly failedAttempts?: number
  /** Why the last of them has failed. */
  readonly lastFailure?: string
  /** The event of a wait, if that has another name. */
  readonly event?: string
  /** The key of the limit in which it has a place, or waits for one. */
  readonly limit?: string
  /** An attempt is running now. */
  readonly isWorking?: boolean
  /** That of the repeated event which this wait has taken. */
  readonly value?: unknown
}

/** A round before `continueWith`. */
export interface EarlierRound {
  readonly number: number
  readonly stoppedMillis: number
  readonly payload: unknown
  readonly steps: ReadonlyArray<Step>
  /** It had more than 64 KiB. So long values are cut, and its first steps may be missing. */
  readonly isAbridged?: boolean
}

export type Stuck = Records.Notice

export const messageOf = ({ deliverAt, envelope }: Records.Request): Message => {
  const { address, requestId } = envelope
  const { input, name, timer } = Calls.of(envelope)
  return {
    type: address.entityType,
    id: address.entityId,
    message: requestId,
    name,
    payload: input,
    sentMillis: millisOf(requestId),
    ...deliverAt !== undefined && { dueMillis: deliverAt },
    ...timer && { timer: timer.name },
    ...timer?.everyMillis !== undefined && { everyMillis: timer.everyMillis },
    ...timer?.cron && { cron: timer.cron[0], timeZone: timer.cron[1] }
  }
}

export type Exit = Reply.WithExitEncoded["exit"]

export type Cause = Extract<Exit, { readonly _tag: "Failure" }>["cause"]

export const defectOf = (exit: Exit): { readonly defect: unknown } | undefined =>
  exit._tag === "Failure" ? exit.cause.find((reason) => reason._tag === "Die") : undefined

export const errorOf = (cause: Cause): unknown => {
  const reason = cause.find((reason) => reason._tag !== "Interrupt")
  return reason === undefined ? "interrupted" : reason._tag === "Die" ? reason.defect : reason.error
}
