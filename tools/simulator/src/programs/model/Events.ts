/** The rules for single events. Source: `events.md`. */
import type { Visit } from "../execution/History.ts"
import * as Names from "../language/Names.ts"
import type { EventName } from "../language/Program.ts"
import { abandonmentOf, ancestorsOf, byAddress, commitMillis, type Facts, jumps, titleOf } from "./Facts.ts"
import { lateMillis } from "./Results.ts"
import { breach, type Breaches } from "./Rules.ts"

/** An event that dkv has accepted. Each has another value. */
interface Emitted {
  readonly value: string
  readonly millis: number
}

export function* check(run: Facts): Breaches {
  for (const event of ["Paid", "Sent"] as const) {
    const waits = run.visits.filter(({ op }) => op.kind === "wait" && op.event === event)
    yield* values(run, event, waits)
    if (run.restarts > 0 || run.isReported(Names.event(run.history.program.number, event))) continue
    const lost = emitted(run, event).filter(({ value }) =>
      !waits.some((wait) => valueOf(wait) === value && isUsed(wait))
    )
    for (const wait of byAddress(waits)) {
      const missed = lost.find(({ millis }) => hasMissed(run, wait, millis))
      if (missed !== undefined) yield breach("eventLost", `${titleOf(wait[0]!)} has not got the event ${missed.value}`)
    }
  }
}

export const valueOf = ({ ended, path }: Visit): string | undefined =>
  ended?.isOk ? ended.text.slice(path.length + 1) : undefined

export const isFor = (run: Facts, event: EventName) => ({ op }: Visit): boolean =>
  op.kind === "emit" && op.run === run.index && op.event === event

const emitted = (run: Facts, event: EventName): Array<Emitted> => [
  ...run.accepted("emit").filter(({ action }) => action.event === event).map(({ ended, value }) => ({
    value,
    millis: ended.millis
  })),
  // A body goes on after a refusal.
  ...byAddress(run.hasUndelivered ? [] : run.family.flatMap(({ seen }) => seen).filter(isFor(run, event))).map((
    [first]
  ) => ({
    value: first!.address,
    millis: first!.ended.millis
  }))
]

/** A wait that has lost its race, and has nothing after it, gives its value to no code. */
const isUsed = (wait: Visit): boolean => {
  if (wait.parent?.op.kind === "race" && wait.parent.op.isUntil) return true
  const loser = ancestorsOf(wait).find(({ ended }) => ended !== undefined && ended.order < wait.ended!.order)
  if (loser === undefined || ancestorsOf(wait).some(({ op }) => op.kind === "detach")) return true
  return wait.pass.visits.some((visit) => visit.begun.order > wait.ended!.order && ancestorsOf(visit).includes(loser))
}

function* values(run: Facts, event: EventName, waits: ReadonlyArray<Visit>): Breaches {
  const sent = [
    ...run.history.requests.filter(({ action }) => action.run === run.index && action.event === event).map((
      { value }
    ) => value),
    ...run.family.flatMap(({ visits }) => visits).filter(isFor(run, event)).map(({ address }) => address)
  ]
  const seen = run.seen.filter((visit) => waits.includes(visit) && visit.ended.isOk)
  for (const wait of seen.filter((each) => valueOf(each) !== "timeout")) {
    const value = valueOf(wait)!
    if (!sent.includes(value)) yield breach("result", `${titleOf(wait)} has given ${value}, which was not sent`)
    if (run.family.some(({ restarts }) => restarts > 0)) continue
    for (const other of seen) {
      const isLater = other.pass === wait.pass && other.begun.order > wait.ended.order
      if (
        other.pass.round === wait.pass.round && valueOf(other) !== value && (isLater || valueOf(other) !== "timeout")
      ) {
        yield breach(
          "eventOnce",
          `${titleOf(wait)} has given ${value}, but ${titleOf(other)} has given ${valueOf(other)}`
        )
      }
      if (other.pass.round > wait.pass.round && valueOf(other) === value && abandonmentOf(wait) === undefined) {
        yield breach("eventOnce", `${titleOf(wait)} and ${titleOf(other)} have both got ${value}`)
      }
    }
  }
}

/** Whether a wait has been open long after an event was accepted, and has got no event. */
export const hasMissed = (run: Facts, visits: ReadonlyArray<Visit>, acceptedMillis: number): boolean => {
  const { address, begun, op } = visits[0]!
  if (op.kind !== "wait" || visits.some((visit) => ![undefined, "timeout"].includes(valueOf(visit)))) return false
  const timeout = run.seen.find((visit) => visit.address === address)
  if (timeout !== undefined) {
    const deadline = begun.millis + (op.timeoutMillis ?? 0)
    return acceptedMillis < deadline - commitMillis &&
      !run.has(jumps, begun.millis - commitMillis, timeout.ended.millis)
  }
  const from = Math.max(begun.millis, acceptedMillis)
  const abandoned = Math.min(...visits.map((visit) => abandonmentOf(visit)?.millis ?? Infinity))
  if (abandoned < Infinity) {
    return Math.min(abandoned, run.stopMillis) > from + lateMillis && !run.mayBeLate(from, abandoned)
  }
  return Object.values(run.history.inspections).some(({ at, runs }) =>
    at.millis > from + lateMillis && runs[run.index]?.status === "suspended" &&
    run.accepted("interrupt").every(({ begun }) => begun.order > at.order) &&
    run.awaitedAt(at.order).some((visit) => visit.address === address)
  )
}
