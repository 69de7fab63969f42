/**
 * The rules for a key that gets one run after another. A run is named by the id of the request that has begun it.
 *
 * A request takes effect at some moment between its begin and its end. So the rules compare only what does not overlap.
 */
import type { Chronicle, Moment, SeriesHistory, SeriesRequest, SeriesWork } from "../execution/History.ts"
import * as Names from "../language/Names.ts"
import { keyOf, titleOf } from "../language/Series.ts"
import { commitMillis } from "./Facts.ts"
import { breach, type Breaches } from "./Rules.ts"

export function* check(chronicle: Chronicle, history: SeriesHistory): Breaches {
  const key = new Key(chronicle, history)
  for (const part of [runs, reruns, replacements, carriedEvents, sides, endings]) {
    for (const { rule, text } of part(key)) yield breach(rule, `${keyOf(history.series)}: ${text}`)
  }
}

/** What the rules know about one series. */
class Key {
  readonly chronicle: Chronicle
  readonly history: SeriesHistory
  readonly runs: ReadonlyMap<number, ReadonlyArray<SeriesWork>>
  readonly starts: ReadonlyArray<SeriesRequest>
  readonly replacements: ReadonlyArray<SeriesRequest>
  /** A restart repeats steps, and gives events back. Two runs of one request have one name, so they look the same. */
  readonly isRestarted: boolean
  /** An operator or a parent may have ended a run before its first step. */
  readonly isStopped: boolean

  constructor(chronicle: Chronicle, history: SeriesHistory) {
    this.chronicle = chronicle
    this.history = history
    this.runs = Map.groupBy(history.works, ({ run }) => run)
    this.starts = this.accepted("start")
    this.replacements = this.starts.filter(({ ifExists }) => ifExists === "replace")
    this.isRestarted = this.accepted("restart").length > 0 ||
      this.replacements.some((start) => this.hasSecondRun(start))
    this.isStopped = this.accepted("interrupt", "kill").length > 0
  }

  accepted(...kinds: ReadonlyArray<SeriesRequest["kind"]>): Array<SeriesRequest> {
    return this.history.requests.filter(({ ended, kind }) => kinds.includes(kind) && ended?.isOk === true)
  }

  /** The event of a replacement begins another run if the first one has had older events before it. */
  hasSecondRun(start: SeriesRequest): boolean {
    const opens = this.runs.get(start.id)?.filter(({ name, round }) => name === "open" && round === 0)
    const count = new Set(opens?.map(({ key }) => key)).size
    return start.hasEvent === true && count >= 2 && count <= 2 + this.accepted("restart").length &&
      this.starts.some((other) => other !== start && !precedes(start, other))
  }

  /** Whether that run has worked before this moment. */
  hasBegun(run: number, { order }: Moment): boolean {
    return (this.runs.get(run)?.[0]!.order ?? Infinity) < order
  }

  notesOf({ id }: SeriesRequest): Array<SeriesWork> {
    return this.history.works.filter(({ event }) => event === id)
  }

  /** Whether another replacement may have taken effect after this request. That of a handler does so some time after its commit. */
  mayBeReplaced(request: SeriesRequest): boolean {
    return this.replacements.some((other) =>
      other !== request && (!precedes(other, request) || (other.from === "handler" && request.ifExists !== "replace"))
    )
  }

  get hasUnreadWarning(): boolean {
    return this.chronicle.log.some(({ text }) =>
      text.includes("unread") && Names.isIn(text, keyOf(this.history.series))
    )
  }

  /** Whether the commit after this work may have been late. */
  isDisturbed({ millis }: Moment, until: Moment): boolean {
    return until.millis < millis + this.history.series.stepMillis + commitMillis ||
      this.chronicle.disturbances.some(({ fromMillis, toMillis }) =>
        fromMillis <= millis + this.history.series.stepMillis + commitMillis && toMillis >= millis
      )
  }
}

const precedes = (one: SeriesRequest, other: SeriesRequest): boolean =>
  one.next?.id === other.id || (one.ended?.order ?? Infinity) < other.begun.order

function* runs(key: Key): Breaches {
  const { history: { works }, isRestarted, replacements, runs } = key
  for (const [run, own] of runs) {
    if (replacements.some((start) => start.id === run && key.hasSecondRun(start))) continue
    const other = works.find((work) => work.run !== run && work.order > own[0]!.order && work.order < own.at(-1)!.order)
    const keys = new Set(own.filter(({ name, round }) => name === "open" && round === 0).map(({ key }) => key))
    if (keys.size > 1 && !isRestarted) yield breach("startOnce", `the request ${run} has begun ${keys.size} runs`)
    else if (other !== undefined) yield breach("oneRun", `the run ${other.run} has worked within the run ${run}`)
  }
}

function* reruns(key: Key): Breaches {
  const { history: { works }, isRestarted, isStopped, runs, starts } = key
  for (const start of isRestarted ? [] : starts.filter(({ ifExists }) => ifExists !== "replace")) {
    const { begun, ended, from, hasEvent, id, ifExists } = start
    // The owner judges the request of a handler a moment after its commit.
    const worksOn = [...runs].find(([run, own]) =>
      run !== id && own[0]!.order < begun.order && own.at(-1)!.order > ended!.order &&
      (from !== "handler" || !key.isDisturbed(ended!, own.at(-1)!))
    )
    if (!hasEvent && runs.has(id) && worksOn !== undefined) {
      yield breach("rerun", `the ${titleOf(start)} has begun a run, although the run ${worksOn[0]} had not finished`)
    }
    const last = works.at(-1)
    const isIdle = last === undefined || (last.order < begun.order && !key.isDisturbed(last, begun))
    if (ifExists === "rerun" && isIdle && !isStopped) yield breach("rerun", `no run has followed the ${titleOf(start)}`)
  }
}

function* replacements(key: Key): Breaches {
  const { history: { requests, series: { ending } }, isRestarted, isStopped, replacements, runs } = key
  if (isRestarted || isStopped) return
  for (const start of replacements) {
    if (!runs.has(start.id) && !key.mayBeReplaced(start)) yield breach("replace", `the ${titleOf(start)} has no run`)
    // A newer replacement comes first. Only an event may still begin a run after it.
    const newer = replacements.find((other) => precedes(start, other) && runs.has(other.id))
    if (
      !start.hasEvent && newer !== undefined && runs.has(start.id) && key.hasBegun(newer.id, runs.get(start.id)![0]!)
    ) {
      yield breach("replace", `the ${titleOf(start)} has run after the ${titleOf(newer)}`)
    }
  }
  for (const [run, own] of runs) {
    const last = own.at(-1)!
    const isUndone = last.name === "undo"
    const request = requests.find(({ id }) => id === run)!
    if (!isUndone && last.name !== "close") {
      yield breach("replace", `the run ${run} has neither closed nor undone its step`)
    }
    if (isUndone && ending !== "fails" && !key.mayBeReplaced(request)) {
      yield breach("replace", `the run ${run} was undone, although no replacement came after its start`)
    }
    // The interrupt is stored when a replacement outside of a handler returns.
    const ignored = replacements.find(({ begun, ended, from, id }) =>
      id !== run && from !== "handler" && key.hasBegun(run, begun) &&
      own.some((work) => work.name === "close" && work.order > ended!.order && !key.isDisturbed(ended!, work))
    )
    if (ignored !== undefined) yield breach("replace", `the run ${run} has gone on after the ${titleOf(ignored)}`)
  }
  for (const { begun, ended, from, id, kind } of requests) {
    const run = Number(/run (\d+)/.exec(ended?.text ?? "")?.[1])
    if (kind !== "execute" || ended === undefined) continue
    const execute = requests.find((request) => request.id === id)!
    const earlier = replacements.filter((start) => precedes(start, execute) && start.id !== run)
    const passed = earlier.find((start) => key.hasBegun(run, start.begun))
    if (passed !== undefined) {
      yield breach("newRun", `the execute ${id} has got the result of the run ${run}, after the ${titleOf(passed)}`)
    }
    if (Number.isNaN(run) && !key.mayBeReplaced(execute)) {
      yield breach("newRun", `the execute ${id} of a ${from} at ${begun.millis} ms has failed: ${ended.text}`)
    }
  }
}

function* carriedEvents(key: Key): Breaches {
  const { history: { seen }, isRestarted, isStopped, runs, starts } = key
  const carrying = starts.filter(({ hasEvent }) => hasEvent)
  for (const start of carrying) {
    const title = `the event of the ${titleOf(start)}`
    const notes = key.notesOf(start)
    const mayHaveRun = runs.has(start.id) || isStopped || key.mayBeReplaced(start)
    // A kill may come after the commit of the wait, and before the body has got the event.
    const mayBeInJournal = runs.has(start.id) && key.accepted("kill").length > 0
    if (!seen.has(start.id) && !mayBeInJournal && !(mayHaveRun && key.hasUnreadWarning)) {
      yield breach("carried", `${title} is lost`)
    }
    if (isRestarted || notes.length === 0) continue
    if (new Set(notes.map(({ key }) => key)).size > 1) yield breach("carried", `${title} was taken twice`)
    if (!key.mayBeReplaced(start) && start.ifExists !== "replace" && runs.has(start.id) && notes[0]!.run !== start.id) {
      yield breach("carried", `${title} was taken by the run ${notes[0]!.run}, but that start has begun its own`)
    }
    const later = carrying.find((other) =>
      precedes(start, other) && (key.notesOf(other)[0]?.order ?? Infinity) < notes[0]!.order
    )
    if (later !== undefined) yield breach("carried", `${title} was taken after that of the ${titleOf(later)}`)
  }
}

function* sides(key: Key): Breaches {
  const { history: { requests, seen, series, works }, isRestarted, replacements } = key
  for (const { event, run } of isRestarted ? [] : works.filter(({ event }) => event !== undefined)) {
    const sender = requests.find(({ id }) => id === event)!
    const passed = replacements.find((start) =>
      (start === sender || precedes(start, sender)) && start.id !== run && key.hasBegun(run, start.begun)
    )
    if (passed !== undefined) {
      yield breach("sides", `the run ${run} has taken the event ${event}, but the ${titleOf(passed)} replaces that run`)
    }
    // An event that comes before any run waits for the first one.
    const start = requests.find(({ id }) => id === run)!
    const hadRun = works[0]!.run !== run && works[0]!.order < sender.begun.order
    if (
      sender.kind === "emit" && hadRun && precedes(sender, start) && !series.isBrief &&
      key.accepted("purge").length === 0
    ) {
      yield breach("sides", `the run ${run} has taken the event ${event}, which was sent before its start`)
    }
  }
  // The first wait of a run finds an event that has followed its start at once.
  for (const start of series.takes === 0 || isRestarted ? [] : replacements) {
    const emit = key.accepted("emit").find(({ id }) => id === start.next?.id)
    // A newer replacement has come first. The run is then only that of the carried event, and the old run has reported the other.
    const isLate = start.hasEvent === true && key.mayBeReplaced(start) && key.hasUnreadWarning
    const isMissed = emit !== undefined && !seen.has(emit.id) && !isLate &&
      works.some((work) =>
        work.run === start.id && work.name === "note" && work.event === undefined &&
        work.millis - series.timeoutMillis > emit.ended!.millis && !key.isDisturbed(emit.ended!, work)
      )
    if (isMissed) yield breach("sides", `the event ${emit.id} has not reached the run of the ${titleOf(start)}`)
  }
}

function* endings({ history: { keys, requests, series, status } }: Key): Breaches {
  for (const request of requests) {
    if (request.ended === undefined) yield breach("settled", `the ${titleOf(request)} has no answer`)
    else if (request.kind === "start" && !request.ended.isOk) {
      yield breach("settled", `the ${titleOf(request)} has failed: ${request.ended.text}`)
    }
  }
  if (status !== undefined && status !== "completed" && status !== "failed") {
    yield breach("settled", `its run is ${status}`)
  }
  // An event for a key without a run waits for 30 days.
  const mayWait = (key: string): boolean =>
    requests.some(({ kind }) => kind === "emit") && /\/(?:Queued|head)\//.test(key) &&
    series.takes === 0
  const left = keys.filter((key) =>
    (series.isBrief || status === undefined || key.includes("/start/")) && !mayWait(key) && !key.includes("Undelivered")
  )
  if (left.length > 0) yield breach("leftover", `the store still has ${left.join(", ")}`)
}
