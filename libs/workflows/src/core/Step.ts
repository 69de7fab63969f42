/** One durable operation of a body, such as a step, a call, a sleep or a child. */
import * as Format from "../journal/Format.ts"
import type { Rule } from "../limits/LimitRules.ts"

/** What a body asks for. With `wait`, the core finds its result. Otherwise an attempt outside the core does. */
export interface Request {
  readonly kind: Format.Kind
  readonly name: string
  /** Its idempotency key and its id in streams come from this name, because a crash may have hidden an attempt under it. */
  readonly firstName?: string | undefined
  /** That of the payload of a call or a message, or of the text of a function. It goes into the entry. */
  readonly digest?: string | undefined
  /** A replay need not take it, and may ask for it in any turn. */
  readonly isOptional?: boolean | undefined
  /** A message with this topic wakes it: the name of an event, or the id of a child. */
  readonly topic?: string | undefined
  readonly wait?: Wait | undefined
  /** Only the attempts of a step with a policy count. Other work has its effect in the commit of its result. */
  readonly policy?: Policy | undefined
  /** Its work goes on when the body stops waiting for it, because it may have to be undone. */
  readonly outlastsBody?: boolean | undefined
  /** Whether all code has gone on without it. An async function cannot drop a loser, and may await it again. */
  readonly hasLost?: (() => boolean) | undefined
  /** It runs also while its run stops. */
  readonly isAlwaysWanted?: boolean | undefined
}

export interface Wait {
  /** `Infinity` for an event without a timeout. */
  readonly millis: number
  /** It takes the next event of its name. */
  readonly repeats?: boolean | undefined
  /** It takes only the events for which this is true. It gives the same answer for each event, and never throws. */
  readonly matches?: ((event: Pick<Format.Event, "exit">) => boolean) | undefined
  /** The date at which a sleep ends. */
  readonly until?: number | undefined
  /** A short plain timer. It goes on while its run stops, so a timeout still ends its work. */
  readonly isBrief?: boolean | undefined
}

export interface Policy {
  readonly attemptsMax: number
  readonly forMillis: number
  readonly delayMillis: number
  readonly delayMillisMax: number
  readonly atEnd: "pause" | "fail"
  readonly limit?: ReadonlyArray<Rule> | undefined
  /** A run that ends aborts it, and does not wait for its result. */
  readonly isInterruptible?: boolean | undefined
}

/** What the result of an interrupted wait may still lead to. See `LateResults.ts`. */
export interface Compensation {
  /** A `withCompensation` encloses the step. Otherwise one may only follow it. */
  readonly isAround: boolean
  /** Whether one in another fiber will never get the result. It is asked when the body is over. */
  readonly isUnreached: () => boolean
}

/** Why a run needs an operator. */
export interface Pause {
  readonly status: "paused" | "suspended"
  readonly error: unknown
  /** That of the failed attempt, if `error` only tells of it. */
  readonly stack?: string | undefined
  /** The body has done what no replay can repeat. */
  readonly isBreach?: true
  /** See `Format.Head`. */
  readonly unreached?: ReadonlyArray<string>
}

/**
 * - `new`: it has no result, and has not started in this pass.
 * - `working`: an attempt runs, or the step asks for its turn in a limit.
 * - `storing`: its result is being committed.
 * - `waiting`: for a time or a message.
 * - `paused`: for an operator.
 * - `parked`: it does nothing more in this pass.
 * - `ready`: the body can have its result. A wait gets that only then.
 * - `done`: the body has its result, or has stopped waiting for it.
 */
export type StepState = "new" | "working" | "storing" | "waiting" | "paused" | "parked" | "ready" | "done"

export const titleOf = ({ request: { kind, name } }: Step): string => `the ${kind} "${name}"`

/** A run that stops lets its open steps end. It does not wait for a sleep or an event, except for a short timer in a finalizer. */
export const mustEnd = ({ isProtected, request }: Step): boolean => request.wait === undefined || isProtected

/** A read, and an event of a run for itself, take place also after a failure. */
export const runsWhileStopping = ({ isAlwaysWanted, kind }: Request): boolean =>
  kind === "read" || (kind === "send" && isAlwaysWanted === true)

/** The wait for a job of a durable queue. */
export const isJob = ({ kind, name }: Request): boolean => kind === "event" && name.startsWith(Format.jobPrefix)

/** Whether it has an effect. A step with an undo of its own counts only `withUndo`. */
export const mayNeedCompensation = (request: Request, withUndo = false): boolean =>
  request.wait === undefined
    ? request.kind !== "read" && (withUndo || !(request.kind === "step" && request.outlastsBody))
    : isJob(request)

/** Mutable, owned by the core. */
export class Step {
  readonly request: Request
  readonly key: string
  /** The step whose attempt has asked for this one. An activity of Effect may wait for a child, for example. */
  readonly parent: Step | undefined
  /** The open steps within its present attempt. */
  inner: Set<Step> | undefined
  state: StepState = "done"
  entry: Format.Entry
  isAwaited = false
  /** See `Detours.ts`. */
  isAdded = false
  /** Its result is only in memory. */
  isUnsaved = false
  /** The time at which it has become `ready`. */
  readyAt = 0
  /** How far a hold has moved that time. It keeps the order of the deadlines that one hold has moved. */
  heldMillis = 0
  /** Its event was there before the wait began. */
  hasEarlyEvent = false
  /** The body has got its result before. */
  isRepeat = false
  /** Set when Effect has interrupted the wait for it. */
  compensation: Compensation | undefined
  /** A finalizer, or another uninterruptible part of the body, waits for it. */
  isProtected = false
  /** An attempt may have run at an owner that has crashed. */
  isInDoubt = false
  /** A message has come for it while it was working, so its next wait ends at once. */
  isWoken = false
  /** Effect's suspension has ended the wait for it, within another step. See `inner/Suspension.ts`. */
  isSuspended = false
  /** Its attempt has such waits. With `over`, one of them could end. */
  suspension: "open" | "over" | undefined
  /** Its attempt has got the result of a step that it may have to undo. */
  hasInnerEffects = false
  /** Its attempt has learnt that its child is interrupted. A further one would learn the same. */
  hasInterruptedChild = false
  /** Its attempt runs only for its finalizers. See `inner/Reopening.ts`. */
  isReopened = false
  /** Its pass no longer waits for its cleanup, which may still end. */
  isOverdue = false
  /** It gets no further attempt, because the body has stopped it, or because the run ends. */
  abortedBy: "body" | "run" | undefined
  /** That of its request, or the id of its ticket. */
  topic: string | undefined
  wakeAt: number | undefined
  pause: Pause | undefined
  /** The commits of its result that have failed in a row, because a key had changed. */
  conflicts = 0

  constructor(request: Request, entry: Format.Entry, parent: Step | undefined) {
    this.request = request
    this.key = Format.keyOf(request)
    this.entry = entry
    this.parent = parent
  }

  /** An attempt that only waits for steps within it does not count. */
  get isWorking(): boolean {
    if (this.state !== "working") return this.state === "storing"
    const awaited = this.inner?.values().filter(({ isAwaited }) => isAwaited).toArray() ?? []
    return awaited.length === 0 || awaited.some(({ isWorking }) => isWorking)
  }
}

/** Steps of one family share a warning. It is the name without a number, the length of a timer, or the id of a receiver. */
export const familyOf = ({ request: { digest, kind, name } }: Step): string =>
  name.replace(digest === undefined || kind === "step" ? /#\d+$|(?<=^timer of ).*/ : /#\d+$|(?<=\/).*\//g, "")
