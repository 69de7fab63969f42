/** Runs a script as an async function. */
import { Failure, type WorkflowRun } from "@dkv/runtime/promise"
import * as Names from "../language/Names.ts"
import {
  bareStepOf,
  bareWaitOf,
  type Block,
  isLeaf,
  isMatch,
  type Leaf,
  type Op,
  type Step,
  type Wait
} from "../language/Program.ts"
import * as Definitions from "./Definitions.ts"
import type { Visit } from "./History.ts"
import { type Host, type Payload, type Place, Probe, top, valueOf, type Values } from "./Probe.ts"
import * as Service from "./Service.ts"

interface Body {
  readonly run: WorkflowRun<Payload>
  readonly probe: Probe
  readonly Tally: Definitions.Tally
  readonly flows: Definitions.AsyncFlows
  /** For the step that it performs. */
  readonly until?: Promise<unknown>
}

export const workflows = (host: Host, Tally: Definitions.Tally): Definitions.AsyncFlows => {
  const flows = Definitions.asyncFlows(host.recorder, async (run, payload): Promise<Values> => {
    const probe = new Probe(host, payload)
    try {
      const values = await noted(probe, undefined, block({ run, probe, Tally, flows }, probe.body, top))
      return probe.next === undefined ? values : await run.continueWith(probe.next)
    } catch (error) {
      if (isInterrupt(error) && probe.cleansUp) await run.step("cleanup", () => probe.onCleanup())
      throw error
    }
  })
  return flows
}

const isInterrupt = (error: unknown): boolean =>
  error instanceof AggregateError ? error.errors.some(isInterrupt) : (error as Error).name === "AbortError"

/** A script catches each error but an interrupt. */
const unlessInterrupt = <A>(handle: () => A) => (error: unknown): A => {
  if (isInterrupt(error)) throw error
  return handle()
}

const noted = async (probe: Probe, visit: Visit | undefined, result: Promise<Values>): Promise<Values> => {
  try {
    const values = await result
    probe.end(visit, true, values.join(" "))
    return values
  } catch (error) {
    if (isInterrupt(error)) throw error
    const text = error instanceof Failure ? error.message : `unexpected: ${String(error)}`
    probe.end(visit, false, text)
    throw visit !== undefined && isLeaf(visit.op) ? new Failure(text) : error
  }
}

const block = async (body: Body, ops: Block, place: Place): Promise<Values> => {
  const values: Array<string> = []
  for (const op of ops) values.push(...await perform(body, op, place))
  return values
}

const perform = (body: Body, op: Op, place: Place): Promise<Values> => {
  const visit = body.probe.begin(op, place)
  const result = isLeaf(op)
    ? leaf(body, op, visit).then((text) => valueOf(visit, text))
    : control(body, op, { ...place, parent: visit })
  return noted(body.probe, visit, result)
}

/** An async function around an operation would keep it from losing. */
const rival = (body: Body, lane: Block, place: Place): Promise<Values> => {
  const op = bareWaitOf(lane) ?? bareStepOf(lane)
  if (op === undefined) return block(body, lane, place)
  const visit = body.probe.begin(op, place)
  const result = op.kind === "wait"
    ? wait(body, op)
    : step(body, op, visit).then((value) => body.probe.read(op, visit, value))
  return result.then((text) => {
    const values = valueOf(visit, text)
    body.probe.end(visit, true, values.join(" "))
    return values
  })
}

const wait = ({ probe, run }: Body, { event, hasMatch, timeoutMillis }: Wait): Promise<string> =>
  run.wait(Definitions.asyncEvent(probe.number, event), {
    timeout: Definitions.timeoutOf(timeoutMillis),
    ...hasMatch && { match: isMatch }
  })
    .then((value) => typeof value === "string" ? value : "timeout")

const control = async (body: Body, op: Exclude<Op, Leaf>, place: Place & { parent: Visit }): Promise<Values> => {
  const inner = (ops: Block, at: Place = place) => block(body, ops, at)
  const failure = () => new Failure(`failure ${place.parent.path}`)
  switch (op.kind) {
    case "all":
      return (await Promise.all(op.lanes.map((lane) => inner(lane)))).flat()
    case "race":
      if (op.isUntil) return block({ ...body, until: rival(body, op.lanes[1]!, place) }, op.lanes[0]!, place)
      return Promise.race(op.lanes.map((lane) => rival(body, lane, place)))
    case "any":
      return Promise.any(op.lanes.map((lane) => rival(body, lane, place))).catch(
        unlessInterrupt(() => Promise.reject(failure()))
      )
    case "try": {
      const tried = inner(op.body)
      const otherwise = () => inner(op.otherwise)
      if (!op.isFinally) return tried.catch(unlessInterrupt(otherwise))
      let isInterrupted = false
      tried.catch((error) => isInterrupted = isInterrupt(error))
      return tried.finally(() => isInterrupted ? undefined : otherwise())
    }
    case "branch": {
      const test = await inner([op.test])
      return [...test, ...await inner(test[0]!.endsWith("true") ? op.body : op.otherwise)]
    }
    case "since": {
      const isNew = await body.run.since(Names.marker(-op.id))
      return [...valueOf(place.parent, String(isNew)), ...await inner(isNew ? op.body : op.otherwise)]
    }
    case "loop": {
      const values: Array<string> = []
      for (let turn = 0; turn < op.times; turn++) {
        values.push(...await inner(op.body, { ...place, turns: `${place.turns}.${turn}` }))
      }
      return values
    }
    case "detach":
      inner(op.body).catch(() => {})
      return []
    case "compensated": {
      const values = await inner([op.work])
      if (op.hasGap) await body.probe.mistake(place.parent, "busy")
      body.run.undo(() => inner(op.compensation, { ...place, isUndo: true }))
      return values
    }
    case "label":
      body.run.label({ stage: place.parent.address })
      return []
    case "busy":
    case "fetch":
    case "bytes":
      await body.probe.mistake(place.parent, op.kind, op.millis)
      return []
    case "never":
      return new Promise(() => {})
    case "fail":
      throw failure()
    case "throw":
      throw new Error("a defect")
  }
}

const leaf = async (body: Body, op: Leaf, visit: Visit): Promise<string> => {
  const { flows, flows: { AsyncFlow }, probe, run, Tally } = body
  const { history: { program }, number } = probe
  switch (op.kind) {
    case "step":
      return probe.read(op, visit, await step(body, op, visit))
    case "sleep":
      await run.sleep(Names.present(number, op), probe.timeOf(op, visit))
      return "ok"
    case "wait":
      return await wait(body, op)
    case "append":
      await run.append(Definitions.Output, visit.address)
      return "ok"
    case "uuid":
      return `id${JSON.stringify(await run.uuid())}`
    case "emit": {
      const target = Definitions.asyncFlowOf(flows, program, op.run)
      await run.emit(target, Names.run(number, op.run), Definitions.asyncEvent(number, op.event), visit.address)
      return "ok"
    }
    case "call":
      return await run.call(Tally, `p${number}`).add(visit.address) === visit.address ? "ok" : "another result"
    case "send":
      await run.send(Tally, `p${number}`).add(visit.address)
      return "ok"
    case "start":
      await run.start(AsyncFlow, { key: Names.run(number, op.run), round: 0 })
      return "ok"
    case "execute": {
      const values = await run.execute(AsyncFlow, { key: Names.run(number, op.run), round: 0 })
      return Array.isArray(values) ? `(${values.join(",")})` : "another result"
    }
  }
}

const step = ({ probe, run, Tally, until }: Body, op: Step, visit: Visit): Promise<unknown> => {
  const request = async (call: Omit<Service.Call, "probe" | "visit" | "step">): Promise<unknown> => {
    const answer = await Service.request({ probe, visit, step: op, ...call })
    if (answer !== Service.declined) return answer
    const data = op.trouble === "declines with a cause" ? { cause: new Error("status 402") } : undefined
    throw new Failure(`failure ${visit.path}`, data)
  }
  const report = async (way: "call" | "send", idempotencyKey: string): Promise<unknown> =>
    await run[way](Tally, `p${probe.number}`).report(undefined, { idempotencyKey })
  // dkv may refuse the send, if it cannot tell to which step the callback belongs.
  const inCallback = (key: string): Promise<unknown> =>
    new Promise((resolve) => probe.host.recorder.after(1, () => report("send", key).then(resolve, resolve)))
  return run.step(
    Names.present(probe.number, op),
    ({ append, key, signal }) =>
      request({
        key,
        signal,
        append: (value) => append(Definitions.Output, value),
        label: (stage) => run.label({ stage }),
        inner: op.inner && (() => op.inner === "call" ? report("call", key) : inCallback(key))
      }),
    {
      ...Service.optionsOf(probe.number, op),
      until,
      ...op.undo && { undo: (receipt, { key, signal }) => request({ key, signal, undoes: String(receipt) }) }
    }
  )
}
