/** A workflow program as data. Both styles interpret it, the model reads it, and the shrinker makes it smaller. */
import type { Series } from "./Series.ts"

/** Some programs on one simulated cluster, and the faults of that cluster. */
export interface Scenario {
  /** It decides the delays of the network. */
  readonly seed: number
  readonly hasTwoRunners?: boolean | undefined
  /** The memory of a runner for waiting runs. */
  readonly cacheBytes?: number | undefined
  readonly faults: ReadonlyArray<Fault>
  readonly programs: ReadonlyArray<Program>
  readonly series?: ReadonlyArray<Series> | undefined
}

export const faultKinds = [
  "kill a runner",
  "crash a machine",
  "restart a runner",
  "join or leave",
  "kill all for an hour",
  "lack the workflows for an hour",
  "set the clocks ahead",
  "set the clocks back",
  "deploy",
  "roll back"
] as const

/** The runners begin with the older release of dkv. After the first of these faults, each runner that starts is a new one. */
export const versionChanges = ["a new runner joins", "upgrade a runner", "upgrade"] as const

/** After other crashes, a runner is back so soon that it keeps its shards. If no runner has that version, any one is killed. */
export const longKills = ["kill a new runner for seconds", "kill an older runner for seconds"] as const

export interface Fault {
  readonly kind: (typeof faultKinds | typeof versionChanges | typeof longKills)[number]
  readonly atMillis: number
}

export interface Program {
  /** Its place in the generated scenario. The keys of its runs and the names of its steps contain it. */
  readonly number: number
  readonly style: "async" | "effect"
  /** The payload of its first run has a field with a generated default. Only in the async style. */
  readonly hasDefault?: boolean | undefined
  /** Its first run has the default of `onError`, and the others have "fail". Only in the async style. */
  readonly pausesAtBug?: boolean | undefined
  /**
   * Its first run catches an interrupt, and takes a step. The operator interrupts it with this mode. With `late`, it first gives none,
   * and chooses `throw` for the paused run. Only in the async style.
   */
  readonly cleanup?: "throw" | "undo" | "late" | undefined
  /** Its first run is started by an `execute`, which waits for the result. */
  readonly isAwaited?: boolean | undefined
  /** Its runs take turns. A list has a wider limit with priorities before that. */
  readonly limit?: "one" | "list" | undefined
  /** The first run starts at this time. The others are started by a parent, or by an action. */
  readonly atMillis: number
  /** Each has one run. A run has only later ones as its children. */
  readonly scripts: ReadonlyArray<Script>
  readonly actions: ReadonlyArray<Action>
}

export interface Script {
  readonly body: Block
  /** How often the body ends with `continueWith`. */
  readonly continues: number
}

/** What a caller or an operator does. */
export interface Action {
  readonly kind: "start" | "emit" | "interrupt" | "kill" | "resume" | "restart" | "skip"
  readonly run: number
  readonly event?: EventName | undefined
  /** The caller sends its event three times, with one idempotency key. */
  readonly isRetried?: boolean | undefined
  /** The id of the step for `restart` and `skip`. */
  readonly step?: number | undefined
  /** The time counts from the first moment at which a body reaches this operation. Without it, from the start of the scenario. */
  readonly after?: number | undefined
  readonly atMillis: number
}

export type Block = ReadonlyArray<Op>

export type Op = Leaf | Group | Try | Branch | Loop | Detach | Compensated | Since | Label | Plain

/** An operation of dkv. */
export type Leaf = Step | Sleep | Wait | Emit | Message | Child | Simple

interface Numbered {
  /** Unique in its program, and the same in both releases. */
  readonly id: number
}

/** What the next release does with an operation. A moved one changes places with the one after it. */
export type Change =
  | "added"
  | "added with since"
  | "removed"
  | "removed with since"
  | "renamed"
  | "renamed with formerly"
  | "moved"

/** A step that breaks throws until its three attempts are used. One that asks for a pause throws once, with `retryAfter`. */
export type Trouble =
  | "declines"
  | "declines with a cause"
  | "throws once"
  | "asks for a pause"
  | "hangs once"
  | "breaks and pauses"
  | "breaks and fails"
  | "ends its process"

export interface Step extends Numbered {
  readonly kind: "step"
  readonly millis: number
  readonly trouble?: Trouble | undefined
  readonly undo?: "works" | "throws once" | "declines" | undefined
  /** Its result in the place of a receipt. The body uses a number as the size of its batches. */
  readonly value?: boolean | number | undefined
  /** Its work calls the actor, or sends to it from the callback of a library. */
  readonly inner?: "call" | "callback" | undefined
  /** It has the same name as other steps. */
  readonly isShared?: boolean | undefined
  /** The body reads the clock and draws random values, and gives them to its work. */
  readonly draws?: boolean | undefined
  readonly isLimited?: boolean | undefined

  readonly isInterruptible?: boolean | undefined
  /** It is within `Effect.uninterruptible`. */
  readonly isUninterruptible?: boolean | undefined
  /** What its work does at once when its signal is aborted. By default it goes on. */
  readonly onAbort?: "returns" | "throws" | undefined
  /** Each attempt appends to the stream of the run, or sets its label. */
  readonly appends?: boolean | undefined
  readonly labels?: boolean | undefined
  /** An `Activity`. */
  readonly isOwn?: boolean | undefined
  readonly change?: Change | undefined
  /** Set in the next release. */
  readonly isRenamed?: boolean | undefined
}

export interface Sleep extends Numbered {
  readonly kind: "sleep"
  readonly millis: number
  /** It gets the date of its end. */
  readonly isDate?: boolean | undefined
  /** A `DurableClock.sleep`. */
  readonly isOwn?: boolean | undefined
  /** An `Effect.sleep`, as in `Effect.timeout`. */
  readonly isTimeout?: boolean | undefined
  readonly change?: Change | undefined
  readonly isRenamed?: boolean | undefined
}

/** Only `Note` repeats. */
export type EventName = "Paid" | "Sent" | "Note"

export interface Wait extends Numbered {
  readonly kind: "wait"
  readonly event: EventName
  readonly timeoutMillis?: number | undefined
  /** It takes only events for which `isMatch` holds. */
  readonly hasMatch?: boolean | undefined
  /** A `DurableDeferred.await`. */
  readonly isOwn?: boolean | undefined
}

export interface Emit extends Numbered {
  readonly kind: "emit"
  readonly event: EventName
  readonly run: number
}

export interface Message extends Numbered {
  readonly kind: "call" | "send"
}

export interface Child extends Numbered {
  readonly kind: "execute" | "start"
  readonly run: number
}

export interface Simple extends Numbered {
  readonly kind: "append" | "uuid"
}

export interface Label extends Numbered {
  readonly kind: "label"
}

export interface Group extends Numbered {
  readonly kind: "all" | "race" | "any"
  readonly lanes: ReadonlyArray<Block>
  /** A `race` of a step and a wait or a sleep, written as the option `until` of that step. */
  readonly isUntil?: boolean | undefined
  /** An `any` that is a `DurableDeferred.raceAll`. */
  readonly isOwn?: boolean | undefined
}

export interface Try extends Numbered {
  readonly kind: "try"
  readonly body: Block
  readonly otherwise: Block
  /** `otherwise` cleans up after any end of `body`, and catches nothing. */
  readonly isFinally?: boolean | undefined
}

/** If its test is added, the first release has only `otherwise`. */
export interface Branch extends Numbered {
  readonly kind: "branch"
  readonly test: Step
  readonly body: Block
  readonly otherwise: Block
}

export interface Loop extends Numbered {
  readonly kind: "loop"
  readonly times: number
  readonly body: Block
}

/** The body starts it, and does not await it. */
export interface Detach extends Numbered {
  readonly kind: "detach"
  readonly body: Block
}

export interface Compensated extends Numbered {
  readonly kind: "compensated"
  readonly work: Step | Message | Child
  readonly compensation: Block
  /** In Effect: the result of the step must first pass a check. */
  readonly isChecked?: boolean | undefined
  /** In Effect: the step has a fiber of its own, as under a timeout. */
  readonly isForked?: boolean | undefined
  /** A mistake: a promise lies between the work and its compensation. */
  readonly hasGap?: boolean | undefined
}

/** Only a release has it. */
export interface Since extends Numbered {
  readonly kind: "since"
  readonly body: Block
  readonly otherwise: Block
}

/** Plain code: an expected error, a defect, and a promise that never ends. The other three are mistakes. */
export interface Plain extends Numbered {
  readonly kind: "fail" | "throw" | "never" | "busy" | "fetch" | "bytes"
  readonly millis?: number | undefined
}

export const blocksOf = (op: Op): ReadonlyArray<Block> => {
  if ("lanes" in op) return op.lanes
  if (op.kind === "compensated") return [[op.work], op.compensation]
  if (op.kind === "branch") return [[op.test], op.body, op.otherwise]
  if ("otherwise" in op) return [op.body, op.otherwise]
  return "body" in op ? [op.body] : []
}

/** Replaces each block of an operation, but not a test or compensated work. */
export const mapBlocks = (op: Op, map: (block: Block) => Block): Op => {
  if ("lanes" in op) return { ...op, lanes: op.lanes.map(map) }
  if (op.kind === "compensated") return { ...op, compensation: map(op.compensation) }
  if ("otherwise" in op) return { ...op, body: map(op.body), otherwise: map(op.otherwise) }
  return "body" in op ? { ...op, body: map(op.body) } : op
}

export const hasOlderRunner = ({ faults }: Scenario): boolean =>
  faults.some(({ kind }) => versionChanges.some((change) => change === kind))

/** At any depth, in the order of the source. */
export const opsOf = (block: Block): Array<Op> => block.flatMap((op) => [op, ...blocksOf(op).flatMap(opsOf)])

export const allOps = ({ scripts }: Program): Array<Op> => scripts.flatMap(({ body }) => opsOf(body))

export const changeOf = (op: Op): Change | undefined => "change" in op ? op.change : undefined

export const isLeaf = (op: Op): op is Leaf =>
  ["step", "sleep", "wait", "emit", "call", "send", "execute", "start", "append", "uuid"].includes(op.kind)

/** The program is mended once an operator has seen one of its runs paused. */
export const isMistake = (op: Op): boolean =>
  ["busy", "fetch", "bytes"].includes(op.kind) || (op.kind === "compensated" && op.hasGap === true)

export const appends = (op: Op): boolean => op.kind === "append" || (op.kind === "step" && op.appends === true)

export const labels = (op: Op): boolean => op.kind === "label" || (op.kind === "step" && op.labels === true)

export const isMatch = (value: unknown): boolean => /[02468]$/.test(String(value))

export const mayTake = (op: Op, value: string): boolean => op.kind !== "wait" || !op.hasMatch || isMatch(value)

/** The same as `bareWaitOf`, for a step that would pause its run. */
export const bareStepOf = ([op, ...others]: Block): Step | undefined =>
  op?.kind === "step" && op.trouble === "breaks and pauses" && op.undo === undefined && others.length === 0
    ? op
    : undefined

/** The wait of a lane that has nothing else, if any. A race gets it without an async function around it. */
export const bareWaitOf = ([op, ...others]: Block): Wait | undefined =>
  op?.kind === "wait" && others.length === 0 ? op : undefined
