/**
 * Removes from a program what the manual leaves undefined. The generator and the shrinker can then combine operations
 * freely, and a broken rule is always a fault of dkv.
 */
import { type Action, allOps, type Block, changeOf, mapBlocks, type Op, type Program, type Step } from "./Program.ts"

interface Place {
  readonly program: Program
  readonly run: number
  /** The kinds of the operations around it, from the outermost. */
  readonly around: ReadonlyArray<Op["kind"] | "raceAll" | "later lane">
  /** The engine numbers steps with the same name in their order. A deploy may change it. */
  readonly hasFixedOrder: boolean
}

export const program = (given: Program): Program => {
  const hasFixedOrder = allOps(given).every((op) => changeOf(op) === undefined)
  const scripts = given.scripts.map((script, run) => ({
    ...script,
    body: block(script.body, { program: given, run, around: [], hasFixedOrder })
  }))
  const ops = allOps({ ...given, scripts })
  const actions = given.actions.flatMap((each) => action(each, ops, scripts.length))
  const hasDefault = only(given.style === "async", given.hasDefault)
  const pausesAtBug = only(given.style === "async" && !hasDefault, given.pausesAtBug)
  const cleanup = given.style === "async" ? given.cleanup : undefined
  return { ...given, cleanup, hasDefault, pausesAtBug, scripts, actions }
}

const only = <A>(isAllowed: boolean, value: A): A | undefined => isAllowed ? value : undefined

const action = (given: Action, ops: Block, runs: number): Array<Action> => {
  const step = ops.find((op) => op.id === given.step && op.kind === "step")
  // "Do not skip a renamed step."
  const maySkip = step !== undefined && ["added", "removed"].includes(changeOf(step) ?? "")
  if (given.run >= runs || (given.kind === "skip" && !maySkip)) return []
  if (given.after !== undefined && !ops.some(({ id }) => id === given.after)) return []
  return [{
    ...given,
    event: only(given.kind === "emit", given.event),
    isRetried: only(given.kind === "emit", given.isRetried),
    step: only(given.kind === "restart" || given.kind === "skip", step?.id)
  }]
}

const block = (ops: Block, place: Place): Block =>
  ops.filter((op) => isAllowed(op, place)).map((op) => operation(op, place))

const isIn = ({ around }: Place, ...kinds: Place["around"]): boolean => kinds.some((kind) => around.includes(kind))

const inRaceAll: ReadonlyArray<Op["kind"]> = [
  "step",
  "sleep",
  "wait",
  "never",
  "call",
  "send",
  "emit",
  "append",
  "uuid"
]

const isAllowed = (op: Op, place: Place): boolean => {
  // "The children that it awaits need other keys."
  if (op.kind === "execute" && place.program.limit !== undefined) return false
  if (isIn(place, "compensated")) {
    return ["step", "call", "send", "sleep", "fail", "append", "label", "fetch"].includes(op.kind)
  }
  // A replay does not enter it again, so its branches can register nothing.
  if (isIn(place, "raceAll") && !inRaceAll.includes(op.kind)) return false
  switch (op.kind) {
    case "execute":
    case "start":
      return op.run > place.run && op.run < place.program.scripts.length
    case "emit":
      return op.run < place.program.scripts.length
    case "compensated":
      return isAllowed(op.work, place)
    case "never":
      return place.around.at(-1) === "later lane"
    case "throw":
      return place.around.length === 0
    default:
      return true
  }
}

const operation = (op: Op, place: Place): Op => {
  const isEffect = place.program.style === "effect"
  const within = (...kinds: Place["around"]): Place => ({ ...place, around: [...place.around, ...kinds] })
  switch (op.kind) {
    case "step":
      return step({ ...op, value: only(typeof op.value === "number", op.value) }, place)
    case "sleep": {
      const isTimeout = only(isEffect && isIn(place, "race") && !isIn(place, "compensated", "raceAll"), op.isTimeout)
      const isOwn = only(isEffect && !isTimeout, op.isOwn)
      const change = only(
        mayChange(place) && !isOwn && op.change !== "renamed with formerly",
        op.change
      )
      return {
        ...op,
        isOwn,
        isTimeout,
        isDate: only(!isOwn && !isTimeout && change === undefined, op.isDate),
        change,
        millis: Math.min(op.millis, isIn(place, "compensated") ? 2000 : Infinity)
      }
    }
    case "wait": {
      const hasMatch = only(op.event === "Note", op.hasMatch)
      return { ...op, hasMatch, isOwn: only(isEffect && !hasMatch && op.timeoutMillis === undefined, op.isOwn) }
    }
    case "all":
    case "race":
    case "any": {
      const isOwn = only(isEffect && op.kind === "any", op.isOwn)
      const first = within(isOwn ? "raceAll" : op.kind)
      const later = op.kind === "all" ? first : within(isOwn ? "raceAll" : op.kind, "later lane")
      const lanes = op.lanes.map((lane, at) => block(lane, at === 0 ? first : later))
      const shape = lanes.map((lane) => lane.map(({ kind }) => kind).join()).join(" ")
      return { ...op, isOwn, isUntil: only(!isEffect && /^step (wait|sleep)$/.test(shape), op.isUntil), lanes }
    }
    case "try":
      if (!op.isFinally) return mapBlocks(op, (inner) => block(inner, within(op.kind)))
      return { ...op, body: block(op.body, within(op.kind)), otherwise: op.otherwise.flatMap(cleanup(isEffect)) }
    case "branch": {
      const { change, id, millis, value } = op.test
      const test = step(
        { kind: "step", id, millis, value: value === true, change: only(change === "added", change) },
        place
      )
      return mapBlocks({ ...op, test }, (inner) => block(inner, within(op.kind)))
    }
    case "compensated": {
      const work = op.work.kind === "step" ? step({ ...op.work, change: undefined, value: undefined }, place) : op.work
      const mayWrap = isEffect && work.kind === "step"
      return {
        ...op,
        work,
        compensation: block(op.compensation, within(op.kind)),
        isChecked: only(mayWrap, op.isChecked),
        isForked: only(mayWrap, op.isForked),
        // The promise would decide a race. A step with an undo needs no compensation.
        hasGap: only(
          work.kind === "step" && work.undo === undefined && !isIn(place, "race", "any", "raceAll"),
          op.hasGap
        )
      }
    }
    default:
      return mapBlocks(op, (inner) => block(inner, within(op.kind)))
  }
}

/** Only a healthy step cleans up. */
const cleanup = (isEffect: boolean) => (op: Op): Block =>
  op.kind === "step" ? [{ kind: "step", id: op.id, millis: op.millis, isOwn: only(isEffect, op.isOwn) }] : []

/** A change within a race would change its winner. */
const mayChange = (place: Place): boolean => !isIn(place, "race", "any", "raceAll", "detach", "compensated")

const step = (op: Step, place: Place): Step => {
  const isAsync = place.program.style === "async"
  const { appends, draws, id, isInterruptible, kind, labels, millis, value } = op
  if (op.isUninterruptible && !isAsync) return { kind, id, millis, isOwn: op.isOwn, isUninterruptible: true }
  if (op.isOwn && !isAsync && value === undefined) {
    return {
      kind,
      id,
      millis,
      appends,
      draws,
      labels,
      isOwn: true,
      trouble: only(op.trouble === "declines", op.trouble)
    }
  }
  const change = only(mayChange(place), op.change)
  // An added step that fails would pass the recorded steps by.
  const mayFail = change === undefined && value === undefined
  const given = only(mayFail || op.trouble === "throws once" || op.trouble === "asks for a pause", op.trouble)
  const trouble = given === "declines with a cause" && !isAsync ? "declines" : given
  const isDeadly = trouble === "ends its process"
  const mayUndo = value === undefined && !isDeadly && !isIn(place, "compensated", "raceAll")
  return {
    kind,
    id,
    millis: trouble === "hangs once" ? Math.min(millis, 100) : millis,
    trouble,
    undo: only(mayUndo, op.undo === "declines" && !isAsync ? "works" : op.undo),
    value,
    inner: only(trouble === undefined && (isAsync || op.inner === "call"), op.inner),
    isShared: only(place.hasFixedOrder && value === undefined, op.isShared),
    isLimited: only(!isDeadly, op.isLimited),
    isInterruptible,
    onAbort: only(isAsync && (isInterruptible === true || isIn(place, "race")), op.onAbort),
    appends,
    draws,
    labels,
    change
  }
}
