/**
 * What the rules know about one run.
 *
 * A result counts as stored unless a runner has crashed right after it.
 */
import type { Workflows } from "@dkv/hosting"
import type { Chronicle, Disturbance, Ending, History, Pass, Request, Visit, Work } from "../execution/History.ts"
import * as Names from "../language/Names.ts"
import { type Action, changeOf, longKills, type Op, opsOf, type Script, isMistake } from "../language/Program.ts"
import * as Mistakes from "./Mistakes.ts"

export type Seen = Visit & { readonly ended: Ending }

type Kinds = ReadonlyArray<Disturbance["kind"]>

const outages: Kinds = ["kill all for an hour", "lack the workflows for an hour"]
export const crashes: Kinds = [
  "kill a runner",
  ...longKills,
  "crash a machine",
  "a step ends its process",
  ...outages
]
export const stops: Kinds = [
  "restart a runner",
  "join or leave",
  "deploy",
  "roll back",
  "upgrade a runner",
  "upgrade"
]
export const jumps: Kinds = ["set the clocks ahead", "set the clocks back"]

/** After these, a run may be late at any later time. The simulation does not move a timer when its clock jumps. */
const delays: Kinds = ["a step ends its process", ...jumps]

/** A commit takes less. */
export const commitMillis = 500

export class Facts {
  readonly chronicle: Chronicle
  readonly history: History
  readonly index: number
  /** The facts of all runs of its program, with these. */
  readonly family: ReadonlyArray<Facts>
  readonly key: string
  readonly script: Script
  readonly ops: ReadonlyArray<Op>
  readonly isAsync: boolean
  readonly passes: ReadonlyArray<Pass>

  readonly realPasses: ReadonlyArray<Pass>
  /** Of all passes, the earliest first. */
  readonly visits: ReadonlyArray<Visit>
  /** The stored results that its passes have got, the earliest first. */
  readonly seen: ReadonlyArray<Seen>
  /** Without undos. */
  readonly works: ReadonlyArray<Work>
  readonly undos: ReadonlyArray<Work>
  readonly lastRound: number
  /** At the end of the scenario. */
  readonly final: Workflows.Details | undefined
  readonly restarts: number

  constructor(chronicle: Chronicle, history: History, index: number, family: ReadonlyArray<Facts>) {
    const { program } = history
    const works = history.works.filter(({ visit }) => visit.pass.run === index)
    this.chronicle = chronicle
    this.history = history
    this.index = index
    this.family = family
    this.key = Names.run(program.number, index)
    this.script = program.scripts[index]!
    this.ops = opsOf(this.script.body)
    this.isAsync = program.style === "async"
    this.passes = history.passes.filter(({ run }) => run === index)
    this.works = works.filter(({ undoes }) => undoes === undefined)
    this.undos = works.filter(({ undoes }) => undoes !== undefined)
    this.lastRound = Math.max(0, ...this.passes.map(({ round }) => round))
    this.final = history.inspections.interrupted?.runs[index]
    this.restarts = this.accepted("restart").length

    this.visits = this.passes.flatMap(({ visits }) => visits).sort((one, other) => one.begun.order - other.begun.order)
    this.realPasses = this.passes.filter((pass) => (!pass.isOlder && !this.triesGuard(pass)) || this.isReal(pass))
    this.seen = this.realPasses.flatMap(({ visits }) => visits)
      .filter((visit): visit is Seen => visit.ended !== undefined)
      .filter(({ ended }) => !this.has(crashes, ended.millis, ended.millis + commitMillis))
      .sort((one, other) => one.ended.order - other.ended.order)
  }

  /** The requests to this run that dkv has accepted. */
  accepted(...kinds: ReadonlyArray<Action["kind"]>): Array<Request & { readonly ended: Ending }> {
    return this.history.requests.filter((request): request is Request & { ended: Ending } =>
      request.action.run === this.index && kinds.includes(request.action.kind) && request.ended?.isOk === true
    )
  }

  /** Whether such a disturbance overlaps this time. */
  has(kinds: Kinds, fromMillis = 0, toMillis = Infinity): boolean {
    return this.chronicle.disturbances.some((each) =>
      kinds.includes(each.kind) && each.fromMillis <= toMillis && each.toMillis >= fromMillis
    )
  }

  /** Whether the run may have stood still within this time. */
  mayBeLate(fromMillis: number, toMillis: number): boolean {
    const mayBlock = this.family.some((run) => run.hasChanges) && this.has(["deploy"], 0, toMillis)
    const isDelayed = this.has(delays, 0, toMillis) || this.has(outages, fromMillis, toMillis)
    return mayBlock || isDelayed || this.family.some((run) => run.mayPause)
  }

  get hasChanges(): boolean {
    return this.ops.some((op) => changeOf(op) !== undefined)
  }

  /** Whether its workflow pauses at a bug, and its body has one. */
  get pausesAtBug(): boolean {
    return this.index === 0 && this.history.program.pausesAtBug === true &&
      this.ops.some(({ kind }) => kind === "throw")
  }

  /** The reasons for which a mistake in its code may pause it. */
  get mistakes(): Array<RegExp> {
    const needsMode = this.index === 0 && this.history.program.cleanup === "late"
    return [...this.ops.flatMap((op) => Mistakes.reasonsOf(op, this.isAsync)), ...needsMode ? [/onInterrupt/] : []]
  }

  /** Whether a mistake has paused it. That has dropped a turn. */
  get hasBreach(): boolean {
    return this.chronicle.log.some(({ text }) => text.includes(`"${this.key}" is paused`) && text.includes("its body "))
  }

  /** Whether its code has changed by the fix of a mistake. */
  get isMended(): boolean {
    return this.history.pauses.length > 0 && this.ops.some(isMistake)
  }

  get hasFailedUndo(): boolean {
    return this.undos.some(({ ended }) => ended?.how === "declined") ||
      this.visits.some(({ ended, isUndo }) => isUndo && ended?.isOk === false)
  }

  get mayPause(): boolean {
    return this.pausesAtBug || this.mistakes.length > 0 || this.hasFailedUndo ||
      this.works.some(({ step }) => step.trouble === "breaks and pauses" || step.trouble === "ends its process") ||
      this.visits.some(({ op }) => op.kind === "step" && op.isInterruptible === true && op.undo !== undefined) ||
      this.chronicle.log.some(({ text }) => this.isOfUnknownStep(text))
  }

  /** Whether this is a pause at an interrupt, for a step whose attempt has failed or may have been lost. */
  isOfUnknownStep(text: string): boolean {
    return text.includes(`"${this.key}" is paused`) && text.includes("has no result after its last attempt") &&
      this.stopMillis < Infinity &&
      (this.has(crashes) || this.works.some(({ ended }) => ended?.how !== "returned" && ended?.how !== "declined"))
  }

  /** From this time on, an operator or a parent may have stopped the run. */
  get stopMillis(): number {
    const requests = this.family.flatMap((run) => run.accepted("interrupt", "kill", "restart"))
    const parents = this.index === 0
      ? []
      : this.family.flatMap(({ visits }) => visits).filter(({ op }) => op.kind === "execute")
    return Math.min(...[...requests, ...parents].map(({ begun }) => begun.millis))
  }

  /** Whether a warning or an error has one of these names. */
  isReported(...names: ReadonlyArray<string | undefined>): boolean {
    return this.chronicle.log.some(({ text }) =>
      !advice.test(text) &&
      names.some((name) => name !== undefined && Names.isIn(text, name))
    )
  }

  /** Whether an event for this run is listed as failed. */
  get hasUndelivered(): boolean {
    const names = [this.key, this.final?.id ?? this.key]
    return this.chronicle.log.some(({ text }) =>
      text.includes("dkv/Undelivered") && names.some((name) => Names.isIn(text, name))
    )
  }

  firstVisit({ address }: Visit): Visit {
    return this.visits.find((visit) => visit.address === address)!
  }

  /** The operations that the body has awaited at a moment, in the pass that was active last. */
  awaitedAt(order: number): Array<Visit> {
    const activity = (pass: Pass): number => {
      const orders = [pass, ...pass.visits].flatMap(({ begun, ended }) => [begun.order, ended?.order ?? 0])
      return Math.max(0, ...orders.filter((each) => each < order))
    }
    const pass = this.passes.toSorted((one, other) => activity(one) - activity(other)).at(-1)
    const isOpen = ({ begun, ended }: Visit | Pass) => begun.order < order && (ended?.order ?? Infinity) > order
    // Effect also begins a finalizer when the run leaves the memory. The code before it is still open then.
    const isLeaving = ({ op, parent }: Visit, all: ReadonlyArray<Visit>): boolean =>
      parent?.op.kind === "try" && parent.op.otherwise.includes(op) &&
      all.some((other) => other.parent === parent && other.op !== op)
    const open = (pass?.visits ?? []).filter((visit) => [visit, ...ancestorsOf(visit), visit.pass].every(isOpen))
      .filter((visit, _, all) => !isLeaving(visit, all))
    return open.filter((visit) => !open.some(({ parent }) => parent === visit))
  }

  /** A blocked run is replayed with other answers of its guards. */
  private triesGuard(pass: Pass): boolean {
    const before = this.passes[this.passes.indexOf(pass) - 1]
    return before?.release === "next" && before.round === pass.round &&
      pass.visits.some(({ op }) => op.kind === "since") &&
      Object.values(this.history.inspections).some(({ runs }) => runs[this.index]?.status === "blocked")
  }

  /** Whether a pass has surely counted. The older release also runs bodies with results that it has made up. */
  private isReal(pass: Pass): boolean {
    const { ended, round } = pass
    const all = this.passes.filter((other) => other.round === round)
    const result = this.final?.status === "completed" ? this.final.result as ReadonlyArray<string> : undefined
    return pass === all[0] || this.history.works.some(({ visit }) => visit.pass === pass) ||
      (pass === all.at(-1) && ended?.isOk === true && (round < this.lastRound || result?.join(" ") === ended.text))
  }
}

export const familyOf = (chronicle: Chronicle, history: History): ReadonlyArray<Facts> => {
  const family: Array<Facts> = []
  for (const index of history.program.scripts.keys()) family.push(new Facts(chronicle, history, index, family))
  return family
}

export const ancestorsOf = ({ parent }: Visit): Array<Visit> =>
  parent === undefined ? [] : [parent, ...ancestorsOf(parent)]

/** Whether other code runs beside it, which may stop waiting for it. */
export const isInParallel = (visit: Visit): boolean =>
  ancestorsOf(visit).some(({ op }) => ["all", "race", "any", "detach"].includes(op.kind))

/** The moment at which the body has stopped waiting for an operation that had no result yet. */
export const abandonmentOf = (visit: Visit): Ending | undefined =>
  [...ancestorsOf(visit), visit.pass].map(({ ended }) => ended).find((ended) =>
    ended !== undefined && ended.order < (visit.ended?.order ?? Infinity)
  )

export const byAddress = <A extends Visit | Work>(items: ReadonlyArray<A>): Array<Array<A>> => [
  ...Map.groupBy(items, (item) => "visit" in item ? item.visit.address : item.address).values()
]

export const titleOf = ({ address, op }: Visit): string => `the ${op.kind} ${address}`

/** These lines report no loss, so they excuse none. */
const advice = /is paused|without a compensation|waits in turn/
