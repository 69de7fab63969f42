/** The rules for what a body gets from its operations. Source: `workflows.md`, "Replays". */
import type { Pass, Visit } from "../execution/History.ts"
import { errorCode } from "../execution/Service.ts"
import { isLeaf, type Step, opsOf } from "../language/Program.ts"
import { byAddress, commitMillis, type Facts, jumps, type Seen, titleOf, crashes } from "./Facts.ts"
import { breach, type Breaches } from "./Rules.ts"

/** No handover takes as long. */
export const lateMillis = 600_000

/** How long a turn may wait after a runner has died or joined. */
const heldUpMillis = 12_000

export function* check(run: Facts): Breaches {
  for (const visit of run.seen) {
    if (!isAllowed(run, visit)) yield breach("result", `${titleOf(visit)} has given ${visit.ended.text}`)
  }
  if (run.restarts === 0) {
    for (const visits of byAddress(run.seen)) yield* [...replays(run, visits), ...duration(run, visits[0]!)]
  }
  // A pause or a crash may drop the first turn, with its default.
  const mayBeDropped = (pass: Pass): boolean =>
    (run.hasBreach || run.has(crashes, pass.begun.millis, pass.begun.millis + commitMillis)) &&
    !run.works.some(({ visit }) => visit.pass === pass)
  const tokens = new Set(run.realPasses.filter((pass) => !mayBeDropped(pass)).map(({ token }) => token))
  if (tokens.size > 1) {
    yield breach("payload", `the generated default of ${run.key} was ${[...tokens].join(", and then ")}`)
  }
  for (const { details } of run.history.pauses.filter((pause) => pause.run === run.index)) {
    const text = JSON.stringify(details)
    if (text.includes("the service is down") && !text.includes(errorCode)) {
      yield breach("cause", `${run.key} is paused, and its reason lacks ${errorCode}: ${String(details.error)}`)
    }
  }
}

const isAllowed = (run: Facts, visit: Seen): boolean => {
  const { ended: { isOk, text }, op, path } = visit
  const value = text.slice(path.length + 1)
  if (op.kind === "step") {
    // A restart from a step numbers the later steps of that name anew.
    if (op.isShared && run.restarts > 0) return true
    // `Stops.ts` judges that.
    if (isOk && value === "stopped") return true
    if (op.trouble === "breaks and fails") return !isOk
    return op.trouble?.startsWith("declines") ? text === `failure ${path}` : isOk && value === valueOfStep(op)
  }
  if (isLeaf(op) && isOk && value === "another result") return false
  if (op.kind === "execute") {
    const { final, restarts } = run.family[op.run]!
    if (restarts > 0) return true
    return isOk ? value === `(${String(final?.result)})` && final?.status === "completed" : final?.status === "failed"
  }
  return !isLeaf(op) || (isOk && (op.kind === "wait" || op.kind === "uuid" || value === "ok"))
}

/** What a body makes of the result of a step that succeeds. */
export const valueOfStep = ({ value }: Step): string =>
  value === undefined ? "ok" : String(typeof value === "number" ? Math.ceil(3 / value) : value)

function* replays(run: Facts, visits: ReadonlyArray<Seen>): Breaches {
  const first = visits[0]!
  // A wait whose turn is dropped has taken nothing. Neither it nor a sleep has decided a race then.
  const waits = first.op.kind === "wait" ||
    (!isLeaf(first.op) && opsOf([first.op]).some(({ kind }) => kind === "wait" || kind === "sleep"))
  if (waits && run.hasBreach) return

  if (!isLeaf(first.op) && first.op.kind !== "since" && (run.hasChanges || run.isMended)) return
  // To find compensations, the older release lets the loser of a race win a replay.
  if (!isLeaf(first.op) && !run.isAsync && visits.some(({ pass }) => pass.isOlder)) return
  yield* afterLoser(run, first)

  // The text of a defect may lose its class in the journal.
  const textOf = ({ ended: { text } }: Seen) => text.startsWith("unexpected") ? "unexpected" : text
  const other = visits.find((visit) => textOf(visit) !== textOf(first))
  if (other !== undefined) {
    yield breach("replay", `${titleOf(first)} has given ${first.ended.text}, and then ${other.ended.text}`)
  }
}

const hasFailedBody = ({ ended, pass }: Seen): boolean => !ended.isOk && pass.ended?.isOk === false

/** A late result only adds compensations. Nothing works after a race that has failed its body. */
function* afterLoser(run: Facts, race: Seen): Breaches {
  if (race.op.kind !== "race" || !hasFailedBody(race)) return
  const follows = (visit: Visit): boolean =>
    visit.pass.visits.some(({ address, ended, parent }) =>
      address === race.address && parent === visit.parent && ended?.isOk === true &&
      ended.order + 1 === visit.begun.order
    )
  for (const { visit } of run.works.filter(({ visit }) => !visit.isUndo && follows(visit))) {
    yield breach("loser", `${titleOf(visit)} has worked, although ${titleOf(race)} had failed`)
  }
}

function* duration(run: Facts, visit: Seen): Breaches {
  const { ended, op } = visit
  const millis = op.kind === "sleep"
    ? op.millis
    : op.kind === "wait" && ended.text.endsWith("=timeout")
    ? op.timeoutMillis
    : undefined
  const from = run.firstVisit(visit).begun.millis
  if (millis === undefined || run.has(jumps, from - commitMillis, ended.millis)) return

  // The older release does not store each sleep, so after a change one may count from the start of another.
  // A compensation that only the older release could reach counts as such a change.
  const isChanged = run.hasChanges || run.ops.some((op) => op.kind === "compensated" && op.isForked)
  if ((isChanged && run.passes[0]!.isOlder) || run.isMended) return
  const last = Math.min(
    ...run.visits.filter(({ address }) => address === visit.address).map(({ ended }) => ended?.millis ?? Infinity)
  )
  // It counts from the clock of its body, which stands still while the run waits for a runner.
  const isHeldUp = run.chronicle.disturbances.some(({ fromMillis, toMillis }) =>
    fromMillis <= from && toMillis >= from - heldUpMillis
  )
  const isEarly = ended.millis < from + millis - (isHeldUp ? heldUpMillis : commitMillis)
  const isLate = last > from + millis + lateMillis && !run.mayBeLate(from, last) &&
    !(op.kind === "sleep" && op.isTimeout)
  if (isEarly || isLate) {
    yield breach("sleep", `${titleOf(visit)} of ${millis} ms has lasted ${Math.round(ended.millis - from)} ms`)
  }
}
