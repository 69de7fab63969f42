/** The rules for labels. Each operation and each attempt gives the label `stage` another value. Source: `labels.md`. */
import { isFinished, type Moment } from "../execution/History.ts"
import { byAddress, commitMillis, crashes, type Facts } from "./Facts.ts"
import { breach, type Breaches } from "./Rules.ts"

interface Setting {
  readonly value: string
  readonly at: Moment
  /** There was time to store it. */
  readonly isSure: boolean
}

export function* check(run: Facts): Breaches {
  yield* lists(run)
  const stages = run.history.readings.get(run.index)?.stages
  // A restart sets the labels again.
  if (stages === undefined || run.restarts > 0) return
  const last = run.final?.labels?.stage
  if (stages.at(-1) !== last) yield breach("labelLast", `${run.key} has ${last}, and its follower ${stages.at(-1)}`)
  if (new Set([undefined, ...stages]).size <= stages.length) {
    yield breach("labelBack", `${run.key} has had the labels ${stages.join(", ")}`)
  }
  // Other code may set them in another order.
  if (!isFinished(run.final) || run.hasChanges) return
  const settings = settingsOf(run)
  const shown = stages.flatMap((stage) => settings.filter(({ isSure, value }) => isSure && value === stage))
  const older = shown.find(({ at }, index) => at.order < (shown[index - 1]?.at.order ?? 0))
  if (older !== undefined) yield breach("labelBack", `${run.key} has had ${older.value} after a later label`)
  const sure = settings.findLast(({ isSure }) => isSure)
  const isAllowed = settings.some((each) => each.value === last && (each === sure || !each.isSure))
  if (!isAllowed && last !== sure?.value) yield breach("labelLast", `${run.key} has ${last}, and not ${sure?.value}`)
}

/** Without those that a replay repeats. The earliest comes first. */
const settingsOf = (run: Facts): Array<Setting> => {
  const hasTime = ({ millis }: Moment): boolean => !run.has(crashes, millis, millis + commitMillis)
  const ofBody = byAddress(run.visits.filter(({ op }) => op.kind === "label")).map(([first]) => {
    const { address, begun, isUndo, pass } = first!
    // An async function goes on after a kill, up to its next step.
    const isKilled = run.accepted("kill").some((kill) => kill.begun.order < begun.order)
    const isInTime = !isKilled && (isUndo || begun.order < (pass.ended?.order ?? Infinity))
    return { value: address, at: begun, isSure: isInTime && hasTime(begun) && run.realPasses.includes(pass) }
  })
  const ofSteps = run.works.filter(({ step }) => step.labels).map(({ begun, id }) => ({
    value: id,
    at: begun,
    isSure: hasTime(begun)
  }))
  return [...ofBody, ...ofSteps].sort((one, other) => one.at.order - other.at.order)
}

function* lists(run: Facts): Breaches {
  // The first step does not wait for the commit of the first labels.
  const hasWorked = run.works.some(({ begun: { millis } }) => !run.has(crashes, millis, millis + commitMillis))
  for (const { lists, runs } of Object.values(run.history.inspections)) {
    const details = runs[run.index]
    if (lists.length > 0 && hasWorked && details === run.final && details?.labels?.program === undefined) {
      yield breach("labelLast", `${run.key} lacks its first labels`)
    }
    for (const { items, labels } of lists) {
      const fits = Object.entries(labels).every(([name, value]) => details?.labels?.[name] === value)
      const listed = items.filter(({ key }) => key === run.key).map(({ status }) => status).join()
      if (listed !== (fits ? details!.status : "")) {
        yield breach(
          "labelList",
          `${run.key} is ${details?.status}, and "${listed}" in the list for ${JSON.stringify(labels)}`
        )
      }
    }
  }
}
