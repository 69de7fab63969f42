/**
 * How a run is stored (`docs/internals/actor-formats.md`). Its start, its events and its result are requests and replies, as Effect's cluster engine
 * writes them. So processes of layout 1 can start and await any run. All keys of a run share one prefix, and one read loads them.
 */
import * as Values from "../large/Values.ts"
import { Snowflake } from "effect/cluster"
import { type Address, type Entity, workflowTypes } from "@dkv/shards/storage/Layout"
import * as Records from "@dkv/shards/storage/Records"
import type * as Exits from "./Exits.ts"
import type { Index } from "@dkv/shards/streams/Format"
import type { Trace } from "@dkv/shards/storage/encoding/Message"

export type Kind = "activity" | "step" | "call" | "send" | "read" | "sleep" | "event" | "child" | "marker" | "limit"

/**
 * One step in the journal. It is stored when the body asks for it, and again with its result. The body gets each result in a _turn_, and
 * that commits with the entries for which the body has then asked.
 */
export interface Entry extends OlderFields {
  readonly kind: Kind
  readonly name: string
  /** A hash of the payload of a call or a message, or of the text of a step's function. */
  readonly digest?: string | undefined
  readonly startedAt: number
  /** The position of the turn that has asked for it. A replay must ask by then. */
  readonly turn?: number | undefined
  /** In the place of `turn`, which a restart removes: a replay may ask later. It is left out if the next result is its own. */
  readonly askedAfter?: number | undefined
  /** Missing while the step is open. */
  readonly exit?: Exits.Json | undefined
  readonly endedAt?: number | undefined
  /** The body gets its results in this order. One that it has not got has none. */
  readonly position?: number | undefined
  /** How many steps its turn has asked for. Without it, the turn is _loose_: a replay may ask for more. */
  readonly next?: number | undefined
  /** The random values that the program has drawn in its turn. */
  readonly draws?: number | undefined
  /** The time of its turn, unless that is `endedAt`. */
  readonly turnAt?: number | undefined
  /** That of the head at its turn, in a run with a seed. The random values of the turn come from it. */
  readonly generation?: number | undefined
  /** Of `seedStep`. */
  readonly seed?: string | undefined
  /** A replay need not take it. */
  readonly isOptional?: true | undefined
  /** Of the memo that begins the undoing: its turn has thrown the interrupt into the body. Of a later result: its turn has ended the body. */
  readonly isThrown?: true | undefined
  /** It runs although its run is interrupted. See `owner/CutCleanups.ts`. */
  readonly isSpared?: true | undefined
  /** Of a child: it has lost a race, and no code awaits it. */
  readonly hasLost?: true | undefined
  /** The body has stopped waiting for it, and it was cut off. */
  readonly isDropped?: true | undefined
  /** An operator has let the code pass it. */
  readonly isSkipped?: true | undefined
  /** It belongs to a compensation, or to another finalizer. */
  readonly isUndo?: true | undefined
  /** It has `isUndo`, but has come before the undoing. See `core/inner/Cleanup.ts`. */
  readonly isCleanup?: true | undefined
  /** The body never gets this result in a turn. It counts only for the undoing. */
  readonly isLate?: true | undefined
  /** The body has stopped it, and its work has returned nothing. */
  readonly isStopped?: true
  /** The end of a sleep or a wait, or the time of the next attempt. */
  readonly dueAt?: number | undefined
  /** `dueAt` is its first or second turn in a limit of rate. */
  readonly turns?: number | undefined
  /** The event that it waits for, if that has another name. */
  readonly event?: string
  /** It waits for an event that repeats. */
  readonly repeats?: true
  readonly taken?: Queued | undefined
  readonly attempts?: Attempts | undefined
  /** An attempt has appended to a stream, so the next one has to tell readers. */
  readonly hasAppended?: true | undefined
  /** The streams to which its attempts have appended. */
  readonly streams?: ReadonlyArray<Marker> | undefined
  /** Its place in a limit. */
  readonly ticket?: Ticket | undefined
  /** Of a memo: the finalizers of its step's attempt have not run, or not ended. See `core/inner/Reopening.ts`. */
  readonly unfinished?: "abandoned" | "cut" | undefined
  /** The key of the limit that it waits for. */
  readonly waitsFor?: string | undefined
  /** With `isLeft`, the run has stopped, and has spared the child for another one. */
  readonly child?: Reference & { readonly isLinked: boolean; readonly isLeft?: true }
}

/** Only the layouts 1 to 4 have written these. `OlderEntries.ts` reads them. */
export interface OlderFields {
  /** What the body has read just before a plain timer. */
  readonly readings?: Readings | undefined
  /** An optional wait has its single event, and the body has not got that. */
  readonly isUnused?: true | undefined
  /** New code has put it before recorded steps. */
  readonly isAdded?: true | undefined
  /** The body has got this result only after the steps beside it had ended, unless it has `isInOrder`. */
  readonly isHeld?: true | undefined
  readonly isInOrder?: true | undefined
  /** It has ended beside a held result. With 0, the body has never got it. */
  readonly stopsAfter?: number | undefined
  /** Its late result has led to so many compensations. */
  readonly compensations?: number | undefined
  /** Of `orderStep`: for each finalizer, the position of the result before it. That of a step with an undo is negative. */
  readonly order?: ReadonlyArray<readonly [origin: number, isLate: boolean]> | undefined
  /** A sleep within a step. */
  readonly isInner?: true | undefined
  /** How the body has failed when it got this result first. */
  readonly failure?: Exits.Json | undefined
}

export interface Readings {
  /** The key of the last result before the timer, or an empty string. `index` counts the timers since then. */
  readonly after: string
  readonly index: number
  readonly time?: readonly [last: number, reads: number]
}

/** The attempts that have ended without a result. */
export interface Attempts {
  readonly count: number
  readonly error?: string
  readonly stack?: string | undefined
  /** The idempotency key of the first attempt. */
  readonly key: string
  /** The former name that this key has come from. Entries of streams show it. */
  readonly firstName?: string | undefined
  /** The time and the count at which the present series began. A pause ends a series. */
  readonly series?: readonly [since: number, count: number] | undefined
  /** Those that were made after the run had stopped waiting for the step. */
  readonly late?: number
  /** None of them has had an effect. */
  readonly hasNoEffect?: true | undefined
  /** A further one has begun. */
  readonly isRunning?: true | undefined
  /** Those of the present series that have ended with their process, or with its lease. */
  readonly lost?: number | undefined
}

/** What a step appends to a stream if only its failed attempts have. `keep` is missing for all entries. */
export interface Marker {
  readonly name: string
  readonly json: string
  readonly keep?: number | undefined
}

export interface Ticket {
  readonly key: string
  readonly id: string
  /** Those for the earlier limits of a list. */
  readonly before?: ReadonlyArray<Ticket>
  /** Its last limit has only a rate, so it holds no place there after its turn. */
  readonly isRateOnly?: true | undefined
}

export const statuses = ["running", "suspended", "paused", "blocked", "completed", "failed"] as const
export type Status = (typeof statuses)[number]

/** What the owner stores about a run besides its steps. A run that never waits has none. */
export interface Head {
  /** The run is listed under this status. */
  readonly status: Status
  readonly since?: number
  readonly reason?: string | undefined
  /** That of the defect that blocks it. */
  readonly stack?: string | undefined
  /** See `Failing.ts`. It counts only while the run has that label. */
  readonly failing?: Failing | undefined
  /** The keys of the first steps that it waits for. */
  readonly waits?: ReadonlyArray<string> | undefined
  /** The run has paused, because it cannot undo these steps. A resume adds them to `excused`. */
  readonly unreached?: ReadonlyArray<string> | undefined
  readonly excused?: ReadonlyArray<string> | undefined
  /** The last position when a breach has paused the run. Its fix may add steps to the turns up to that. */
  readonly breachedAt?: number | undefined
  /** Of layouts 3 and 4. Only for operators, and only while it is running. */
  readonly open?: Open | undefined
  /** It was suspended after a crash, before its replay had come to the steps that may have begun without an entry. */
  readonly isInDoubt?: true | undefined
  /** The key of its only timer, without the prefix of the application. */
  readonly alarm?: string | undefined
  /** It grows when steps are dropped, so that they get new idempotency keys. */
  readonly generation?: number
  /** That of the newest round in `Rounds.ts`. */
  readonly keptGeneration?: number
  /** The repeated events that earlier rounds have waited for. An operator sends them without their definitions. */
  readonly repeated?: ReadonlyArray<string>
  /** An operator has dropped steps of its present round. So it may come to a child again that its journal lacks. */
  readonly isRestarted?: true | undefined
  /** Its finalizers have begun after a failure or an interrupt, so it cannot succeed any more. */
  readonly undoing?: { readonly hasCompensations: boolean; readonly failure?: Exits.Json | undefined } | undefined
  readonly labels?: Labels | undefined
  /** That of its first pass in this generation, if a tracer has sampled it. */
  readonly span?: Trace & { readonly generation?: number | undefined }
}

/** A step that has failed several times, and is still tried. */
export interface Failing extends Pick<Entry, "kind" | "name"> {
  readonly attempts: number
  readonly error: string
}

/** The first steps that were open `at` a time. See `OpenSteps.ts`. */
export interface Open {
  readonly at: number
  readonly keys: ReadonlyArray<string>
  /** The waits among them that the journal lacks. */
  readonly unstored: ReadonlyArray<Entry>
}

export interface Labels {
  readonly values: Readonly<Record<string, string>>
  /** They are listed under this status. A runner of layout 2 changes only that of the head. */
  readonly status: Status
  /** It has a number once the program has changed a label. */
  readonly position?: number | undefined
}

/** Any key of a run. */
export interface Row extends Records.Request {
  readonly entry?: Entry
  /** In a chunk. See `Chunks.ts`. */
  readonly entries?: ReadonlyArray<Entry>
  readonly head?: Head
  readonly output?: Index
  readonly round?: Round
  /** In an unread event, and in the message that brings it. */
  readonly queued?: Queued
  /** In the start: the `idempotencyKey` of the workflow. A caller of layout 1 leaves it out. */
  readonly ownKey?: string
  /** In the start: its payload, if that is large. The envelope then has only the parent. */
  readonly large?: Values.Reference | undefined
  /** In the start: that of its first payload. See `requests/FirstPayload.ts`. */
  readonly digest?: string | undefined
  /** In the start: the user for whom it was started. */
  readonly caller?: string | undefined
  /** In the start: its idempotency keys and its random values come from this. See `requests/Seeds.ts`. */
  readonly seed?: string | undefined
  /** In the start, unless it is that of a child: the mod revision of the secret that `seed` comes from, or 0 without one. */
  readonly secretRevision?: number | undefined
  /** In the start of a child: the key of the step that has started it. Without a seed, its idempotency keys come from this. */
  readonly origin?: string | undefined
  /** In the start of a child that is part of an undo. It may go on in a full store. */
  readonly isUndo?: true | undefined
  /** In the start of an awaited child: the keys of the limits that its ancestors hold. */
  readonly heldKeys?: ReadonlyArray<string> | undefined
  /** In an event: the time of its sender. That in its id may be later, because ids never go back. */
  readonly sentAt?: number | undefined
  /** In the lock of a run: the lease of its holder, or 0 if that has cut its steps off. */
  readonly lease?: number
  /** In the start: its caller has listed it as running. */
  readonly isListed?: true | undefined
  /** In a direct start, while only its line shows that it is running. See `short/ShortRuns.ts`. */
  readonly isDirect?: true | undefined
  /** In the start of a short run: its result, and the id that a reply would have. */
  readonly result?: { readonly id: string; readonly exit: Exits.Json } | undefined
  /** In the start of a finished run: its steps, and the generation that they belong to. See `Folded.ts`. */
  readonly steps?: string | ReadonlyArray<unknown> | undefined
  readonly generation?: number | undefined
  /** In the start of a run that has taken the place of another: about the revision of that. Its key is older. */
  readonly replacedAt?: number | undefined
  /** In such a start: the ids of earlier starts whose events it has taken over. */
  readonly inherited?: ReadonlyArray<string> | undefined
  /** In the first message of a start: the run had no other key then. */
  readonly isFirstKey?: true | undefined
  /** In the message of a direct start that was recovered: a step may have begun that has no entry. See `SharedJournal.ts`. */
  readonly isInDoubt?: true | undefined
}

/** A round before `continueWith`. See `Rounds.ts`. */
export interface Round {
  readonly number: number
  readonly stoppedAt: number
  readonly payload: unknown
  readonly steps: NonNullable<Row["steps"]>
  /** Long values are cut, and the first steps may be missing. */
  readonly isAbridged?: true | undefined
}

/** What the removal of a finished run needs, besides the key of this record. */
export interface Ended {
  /** The execution id. */
  readonly id: string
  /** That of the workflow, if the key has only its hash. */
  readonly name?: string | undefined
  readonly hasFailed?: true | undefined
  readonly hasParents?: true | undefined
  /** It has failed or has used events, so more of them may come. */
  readonly mayGetEvents?: true | undefined
  readonly labels?: Labels["values"] | undefined
  /** The id of its streams. */
  readonly output?: string | undefined
  /** Its start has the result. */
  readonly isShort?: true | undefined
  /** One commit cannot delete all its keys. */
  readonly isLarge?: true | undefined
  /** That of its result, unless this record was written with it. */
  readonly revision?: number | undefined
}

/** The same for all runs of a shared list. `list` is the beginning of its key, without the prefix of the application. */
export interface EndedTogether extends Pick<Ended, "name"> {
  readonly list: string
}

/** The payload of an event. */
export interface Event {
  readonly name: string
  readonly exit: Exits.Json
  /** In the result of a race of layouts 2 to 4: the numbers that its branches have given to each name, by `keyOf`. */
  readonly numbers?: Readonly<Record<string, ReadonlyArray<Range>>> | undefined
}

export type Range = readonly [first: number, last: number]

/** One of the events that repeat. */
export interface Queued extends Pick<Event, "name" | "exit"> {
  readonly id: string
  readonly bytes: number
  readonly sentAt: number
  /** That of its first commit. It keeps its place by this when a restart puts it back. */
  readonly revision?: number
  /** The id of the start that has carried it. See `starts/StartRequests.ts`. */
  readonly start?: string | undefined
}

/** The result of a run whose key has another run now. It stays for some minutes, for those who have followed it. */
export interface Replaced extends Records.Replies {
  readonly replaced?: { readonly labels: Labels | undefined; readonly output: Index | undefined }
}

/** These two sort before all other tags of a run, in this order. So a read can leave their keys out. */
export const roundTag = "Past"
export const queuedTag = "Queued"

/** With a row of this tag, the seed of the start does not count. */
export const unseededTag = "unseeded"

/** The names of the events that are for the engine. */
export const control = {
  interrupt: "Workflow/InterruptSignal",
  interruptNow: "dkv/InterruptNow",
  /** An operator has chosen this `InterruptMode` after the interrupt. The value of that may be one too. */
  throw: "dkv/Throw",
  undo: "dkv/Undo",
  kill: "dkv/Kill",
  restart: "dkv/Restart",
  skip: "dkv/Skip",
  /** `Head.undoing` in layout 1. */
  compensating: "dkv/Compensating"
} as const

/** `throw`: an async body gets the interrupt as an error, before its undos run. `undo`: only those run. */
export const interruptModes = ["throw", "undo"] as const

export type InterruptMode = (typeof interruptModes)[number]

/** Whether a step with this key undoes another one, or is part of a compensation. */
export const isUndoKey = (key: string): boolean => /^\w+\/undo:? /.test(key)

/** The beginnings of those keys in `Head.unreached` that stand for no missing undo. */
export const excuses = { unstored: "unstored ", doubt: "doubt " } as const

export const isControl = (name: string): boolean => Object.values<string>(control).includes(name)

/** The `from` of a restart that drops no step. An older runner finds no such step, and drops none either. */
export const afterAllSteps = "dkv/AfterAllSteps"

/** The value of the event `restart`. Without `from`, all steps go. With a payload, the run itself has asked to continue. */
export interface Restart {
  readonly from?: string | undefined
  /** The run had undone nothing when the operator asked. */
  readonly isBeforeUndoing?: true | undefined
  readonly payload?: object
  /** The events that have ended a wait, but that the body has not used. They stay. */
  readonly untaken?: ReadonlyArray<string> | undefined
}

/** The value of the event `kill`, if it has one. */
export interface Kill {
  /** The execution ids of the children that the operator kills too. They get no interrupt, which would undo their steps. */
  readonly spared: ReadonlyArray<string>
}

export type Result =
  | { readonly _tag: "Complete"; readonly exit: Exits.Json }
  | {
    readonly _tag: "Suspended"
    readonly cause?: Exits.CauseJson | null | undefined
    readonly failed?: boolean | null
  }

export interface Reference {
  readonly workflowName: string
  readonly executionId: string
  readonly shardGroup?: string | null
}

/** In layout 1, an entity of this type has the sleeps of a run. */
export const clockType = "Workflow/-/DurableClock"
export const clockPrefix = "DurableClock/"

/** The topic of a wake-up that lets the owner look at the requests for a start begins with this. The id of one may follow. */
export const startPrefix = "dkv/Start/"
/** The same for a wake-up that pauses a run, because its body has gone on after it has left. The reason follows. */
export const strayPrefix = "dkv/Stray/"
/** The topic of a wake-up that ends the backoff of each step. */
export const retryTopic = "dkv/Retry"
/** The name of the call by which `execute` gives a start to the owner of its run. */
export const directStart = "dkv/DirectStart"
export const timerPrefix = "timer of "
/** The names of the events that decide a `DurableDeferred.raceAll`. */
export const racePrefix = "raceAll/"

/** The names of Effect's durable queues begin like this, and so do the events with the results of their jobs. */
export const jobPrefix = "DurableQueue/"
export const isRace = (name: string): boolean => name.startsWith(racePrefix)
/** The step that has the generated fields of a payload. */
export const payloadStep = { kind: "read", name: "payload" } as const
/** The entry that has the ticket of a whole run. */
export const limitStep = { kind: "limit", name: "run" } as const
export const parentField = "~effect/cluster/ClusterWorkflowEngine/payloadParentKey"

export const keyOf = ({ kind, name }: Pick<Entry, "kind" | "name">): string => `${kind}/${name}`

/** An entry that only the engine reads. It is a marker, because no version lets those decide how far a replay has come. */
export const memo = (
  name: string,
  startedAt: number,
  fields: Pick<Entry, "child" | "position" | "seed" | "unfinished">
): Entry => ({
  kind: "marker",
  name: memoPrefix + name,
  startedAt,
  isOptional: true,
  exit: { _tag: "Success", value: null },
  ...fields
})

export const memoKeyOf = (name: string): string => keyOf({ kind: "marker", name: memoPrefix + name })

export const isMemo = ({ kind, name }: Entry): boolean => kind === "marker" && name.startsWith(memoPrefix)

const memoPrefix = "dkv/"

/** Whether a step has failed, and waits for the time of its next attempt. A turn in a limit of rate does not count. */
export const isInBackoff = ({ attempts, dueAt, exit, turns }: Entry): boolean =>
  exit === undefined && attempts?.error !== undefined && attempts.isRunning !== true && dueAt !== undefined &&
  turns === undefined

/** Whether this is a wait that a single event has ended. */
export const hasEvent = ({ exit, kind, taken }: Entry): boolean =>
  kind === "event" && taken === undefined && exit?._tag === "Success" && exit.value === true

/** The names of the events that are known to repeat. A deploy may change that, so the last wait for each counts. */
export const repeatedOf = (head: Head | undefined, entries: ReadonlyArray<Entry>): Array<string> => {
  const names = new Set(head?.repeated)
  const waits = entries.filter(({ kind }) => kind === "event").sort((one, other) => one.startedAt - other.startedAt)
  for (const { event, name, repeats } of waits) {
    if (repeats) names.add(event ?? name)
    else names.delete(event ?? name)
  }
  return [...names]
}

export const childNameOf = ({ executionId, workflowName }: Reference, isAwaited = true): string =>
  `${workflowName}/${executionId}${isAwaited ? "" : "/start"}`

/** Whether an entity is a run, or has its sleeps. */
export const isPart = ({ entityType }: Pick<Entity, "entityType">): boolean => entityType.startsWith(workflowTypes)

export const isStart = ({ address, tag }: Pick<Records.Request["envelope"], "address" | "tag">): boolean =>
  tag === "run" && isPart(address) && address.entityType !== clockType

export const entityOf = ({ executionId, workflowName }: Reference): Entity => ({
  entityType: workflowTypes + workflowName,
  entityId: executionId
})

export const nameOf = ({ entityType }: Entity): string => entityType.slice(workflowTypes.length)

export const referenceOf = (address: Address): Reference => ({
  workflowName: nameOf(address),
  executionId: address.entityId,
  ...address.shardId.group !== "default" && { shardGroup: address.shardId.group }
})

export const titleOf = ({ envelope: { address }, ownKey }: Row): string =>
  `the workflow ${nameOf(address)} ${JSON.stringify(ownKey ?? address.entityId)}`

/** The position of the last result before the body has asked for this step. */
export const askedAfterOf = ({ askedAfter, position = Infinity, turn }: Entry): number =>
  turn ?? askedAfter ?? position - 1

/** The same entry for a replay that may ask for other steps. Its turn keeps its time, and so its random values. */
export const loosened = ({ draws: _draws, next: _next, turn, ...entry }: Entry): Entry =>
  turn === undefined || turn + 1 === entry.position ? entry : { ...entry, askedAfter: turn }

/** The same entry without its result. */
export const reopened = (
  { draws: _1, endedAt: _2, exit: _3, next: _4, position: _5, taken: _6, turnAt: _7, ...entry }: Entry
): Entry => entry

/** Whether it is one of Effect's plain timers, whose name is only its length. */
export const isTimer = ({ kind, name }: Pick<Entry, "kind" | "name">): boolean =>
  kind === "sleep" && name.replace(/^undo: /, "").startsWith(timerPrefix)

/** False for steps that have worked side by side. A body may ask for those in any order. */
export const hasFollowed = ({ startedAt }: Entry, earlier: Entry): boolean => startedAt >= (earlier.endedAt ?? Infinity)

export const firstParentOf = ({ envelope }: Row): (Reference & { readonly detached?: boolean | null }) | undefined =>
  (envelope.payload as { readonly [parentField]?: Reference | null })[parentField] ?? undefined

/** A large one must be loaded. */
export const payloadOf = ({ envelope, large }: Row): object => {
  if (large !== undefined) return Values.valueOf(large) as object
  const { [parentField]: _, ...payload } = envelope.payload as Record<string, unknown>
  return payload
}

/** The same start with this payload, in the form in which it is stored. */
export const withPayload = (start: Row, payload: object): Row => {
  const [large, parent] = [Values.pack(payload), firstParentOf(start)]
  const fields = { ...large === undefined && payload, ...parent && { [parentField]: parent } }
  return { ...start, envelope: { ...start.envelope, payload: fields }, large }
}

/** The large values of a step. */
export const largeOf = ({ exit, taken }: Entry): Array<Values.Reference> =>
  exit?.large === undefined && taken?.exit.large === undefined ? [] : [exit?.large ?? taken!.exit.large!]

/** The large value of a row that is an event, or a message that brings one. */
export const largeEventOf = ({ envelope: { payload, tag }, queued }: Row): Values.Reference | undefined =>
  (queued ?? (tag === "deferred" ? payload as Event : undefined))?.exit?.large

export const timeOf = (id: string): number => Snowflake.timestamp(Snowflake.Snowflake(id))

export const row = (
  requestId: string,
  address: Address,
  tag: string,
  key: string | undefined,
  payload: unknown
): Row => ({
  envelope: { _tag: "Request", requestId, address, tag, payload, headers: {} },
  key
})

export const resultOf = (replies: Records.Replies | undefined): Result | undefined => {
  const exit = replies && Records.exitOf(replies)?.exit
  return exit?._tag === "Failure" ? { _tag: "Complete", exit } : exit?.value as Result | undefined
}

/** The result of a run with its id, from its reply or from its start. */
export const endOf = (
  start: Row | undefined,
  replies: Records.Replies | undefined
): { readonly result: Result | undefined; readonly replyId: string | undefined } =>
  start?.result === undefined
    ? { result: resultOf(replies), replyId: replies && Records.exitOf(replies)?.id }
    : { result: { _tag: "Complete", exit: start.result.exit }, replyId: start.result.id }

export const replyTo = (request: Row, id: string, value: unknown): Uint8Array => {
  const name = Records.nameOf(request)
  const reply = { _tag: "WithExit", id, requestId: name.requestId, exit: { _tag: "Success", value } } as const
  return Records.encode({ ...name, replies: [reply] } satisfies Records.Replies)
}

/** The result decides, because a `resume` and a runner of layout 1 do not change the head. */
export const statusOf = (result: Result | undefined, head: Head | undefined): Status => {
  if (result === undefined) return head?.status === "blocked" ? "blocked" : "running"
  if (result._tag === "Suspended") return head?.status === "paused" ? "paused" : "suspended"
  return result.exit._tag === "Success" ? "completed" : "failed"
}

/** Layouts 3 and 4 have stored the order of the compensations in it. */
export const orderStep: Entry = memo("order", 0, {})

/** In a run whose start has no seed, the random values of the body come from this. It is stored at the first draw. */
export const seedStep: Entry = memo("seed", 0, {})

/** The names of the memos for the turns that no result opens: the first one, and those that begin the finalizers. */
export const turnMemos = { start: "start", undo: "undo", finish: "finish" } as const
