/** The rules for the event that repeats. Source: `events.md`, "Events that repeat". */
import { isFinished, type Moment, type Visit } from "../execution/History.ts"
import * as Names from "../language/Names.ts"
import { bareWaitOf, mayTake } from "../language/Program.ts"
import { hasMissed, isFor, valueOf } from "./Events.ts"
import { ancestorsOf, byAddress, type Facts, titleOf, jumps, commitMillis, crashes } from "./Facts.ts"
import { breach, type Breaches } from "./Rules.ts"

/** Its commit lies between its two moments. */
interface Sent {
  readonly value: string
  readonly begun: Moment
  /** Undefined if it may not be stored. */
  readonly accepted: Moment | undefined
}

export function* check(run: Facts): Breaches {
  if (run.final === undefined) return
  const sent = sentTo(run)
  const waits = run.visits.filter(({ op }) => op.kind === "wait" && op.event === "Note")
  const unread = run.final.unread?.first.map(({ value }) => value) ?? []
  const recorded = run.final.steps.flatMap(({ kind, value }) => kind === "event" ? value ?? [] : [])
  const takers = waits.filter((wait) => sent.some(({ value }) => value === valueOf(wait)))
    .sort((one, other) => one.ended!.order - other.ended!.order)
  // A crash has come before the commit of its turn, and the next pass has not taken the event again.
  const isDropped = (wait: Visit): boolean =>
    unread.includes(valueOf(wait)) && !recorded.includes(valueOf(wait)!) &&
    run.has(crashes, wait.ended!.millis, wait.ended!.millis + commitMillis)
  // A restart gives the events of its round back, and a breach that of its turn. So only the journal shows who has them in the end.
  const taken = run.restarts > 0 || run.hasBreach
    ? recorded
    : byAddress(takers.filter((wait) => !isDropped(wait))).map(([first]) => valueOf(first!))
  const all = [...taken, ...unread]
  // The body may end during the commit of a wait that it does not wait for.
  const hasLeftWait = waits.some((wait) =>
    wait.ended === undefined &&
    (ancestorsOf(wait).some(({ op }) => op.kind === "detach") || (run.isAsync && isInLostFunction(wait)))
  )
  for (const { accepted, value } of sent) {
    const at = all.indexOf(value)
    if (at !== all.lastIndexOf(value)) yield breach("eventOnce", `${run.key} has the event ${value} twice`)
    if (accepted === undefined) continue
    const isOfEarlierRound = takers.some((wait) => valueOf(wait) === value && wait.pass.round < run.lastRound)
    // A kill may come while `continueWith` empties the journal.
    const isKilled = run.accepted("kill").length > 0 && [...recorded, ...takers.map(valueOf)].includes(value)
    const isCutOff = isKilled || (recorded.includes(value) && (hasLeftWait || !isFinished(run.final)))
    if (at < 0 && !isOfEarlierRound && !isCutOff) {
      yield breach("eventKept", `no wait of ${run.key} has got ${value}, and it is not unread`)
    }
    // The journal is shown in the order of its times.
    const before = run.restarts > 0 || (run.hasBreach && run.has(jumps))
      ? unread.slice(0, Math.max(0, unread.indexOf(value)))
      : all.slice(0, Math.max(0, at))
    const later = sent.find((other) =>
      other.begun.order > accepted.order && before.includes(other.value) &&
      takers.every((wait) => valueOf(wait) !== other.value || mayTake(wait.op, value))
    )
    if (later !== undefined) yield breach("eventOrder", `${later.value} has overtaken ${value} at ${run.key}`)
    if (run.restarts > 0 || !unread.includes(value)) continue
    const idle = byAddress(waits).find((visits) =>
      mayTake(visits[0]!.op, value) && hasMissed(run, visits, accepted.millis)
    )
    if (idle !== undefined) yield breach("eventLost", `${titleOf(idle[0]!)} has not got the event ${value}`)
  }
  for (const wait of takers.filter((wait) => !mayTake(wait.op, valueOf(wait)!))) {
    yield breach("match", `${titleOf(wait)} has taken ${valueOf(wait)}`)
  }
  for (const wait of takers.filter(hasLost)) {
    yield breach("eventKept", `${titleOf(wait)} has lost its race, and has taken ${valueOf(wait)}`)
  }
}

/** A sender that is restarted sends the same value again, so it is left out. */
const sentTo = (run: Facts): Array<Sent> => {
  const { chronicle, family, final, history: { program, requests } } = run
  // An event that a body sends to a finished run is listed as failed. The older release has only warned.
  const mayBeRefused = run.hasUndelivered ||
    chronicle.log.some(({ text }) =>
      Names.isIn(text, Names.event(program.number, "Note")) && text.includes("not stored") && text.includes(final!.id)
    )
  return [
    ...requests.filter(({ action }) => action.run === run.index && action.event === "Note")
      .map(({ begun, ended, value }) => ({ value, begun, accepted: ended?.isOk ? ended : undefined })),
    ...family.filter(({ restarts }) => restarts === 0).flatMap(({ seen, visits }) =>
      byAddress(visits.filter(isFor(run, "Note"))).map(([first]) => ({
        value: first!.address,
        begun: first!.begun,
        accepted: mayBeRefused ? undefined : seen.find(({ address }) => address === first!.address)?.ended
      }))
    )
  ]
}

/** A race withdraws only the waits that it has got directly. One in an async function goes on after that function has lost. */
const isInLostFunction = (wait: Visit): boolean => {
  const races = ancestorsOf(wait).filter(({ ended, op }) => (op.kind === "race" || op.kind === "any") && ended)
  return races.length > 0 &&
    !races.some(({ op }) => "lanes" in op && op.lanes.some((lane) => bareWaitOf(lane) === wait.op))
}

const hasLost = ({ ended, op, parent }: Visit): boolean =>
  (parent?.op.kind === "race" || parent?.op.kind === "any") &&
  parent.op.lanes.some((lane) => bareWaitOf(lane) === op) &&
  (parent.ended?.order ?? Infinity) < ended!.order
