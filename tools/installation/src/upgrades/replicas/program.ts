/**
 * The application of `ReplicaUpgrade`, which copies this file beside the packages of each version. So it imports no other
 * file, and uses only the API of the last release.
 *
 *     node program.mts VERSION ADDRESS            a replica. The variables of `dkv` name its cluster
 *     node program.mts VERSION caller ENDPOINTS   a caller, which ends with its input
 */
// @effect-diagnostics asyncFunction:off globalConsole:off
import { Actors } from "@dkv/hosting"
import {
  actor,
  type Application,
  connect,
  event,
  Failure,
  type Run,
  serve,
  stream,
  workflow
} from "@dkv/hosting/promise"
import { Effect, Layer, Schema } from "effect"
import { Activity, DurableDeferred, Workflow } from "effect/workflow"
import { appendFileSync, existsSync } from "node:fs"
import { createInterface } from "node:readline"
import { setTimeout as sleep } from "node:timers/promises"

const Payload = Schema.toStandardSchemaV1(
  Schema.Struct({ id: Schema.String, kind: Schema.String, round: Schema.optionalKey(Schema.Finite) })
)

type Payload = typeof Payload.Type

const [version, address, endpoints] = process.argv.slice(2)
const options = { leaseTtl: "20 seconds", sharding: { shardsPerGroup: 12 } } as const

const Nudge = event("nudge")
const Go = event("go")

/** Each message appends a line, so one that is lost or repeated shows in the state. */
const Ledger = actor("Ledger", {
  initial: [] as Array<string>,
  calls: {
    note: (self, line: string) => self.state.push(line),
    /** The route `emit` takes no event for a run that does not exist. */
    async emitEarly(self): Promise<void> {
      await self.emit(Order, self.id, Go)
    }
  }
})

/** `Steps.ts` reads these lines. */
const log = (id: string, step: string, key: string, attempt?: number): string => {
  appendFileSync("steps.jsonl", `${JSON.stringify({ id, step, key, attempt, version, pid: process.pid })}\n`)
  return step
}

/** Logs a step and its undo. `also` runs in each attempt. */
const step = (
  run: Run<Payload>,
  name: string,
  { also, ...more }: Parameters<Run["step"]>[2] & { readonly also?: (attempt: number) => unknown } = {}
): Promise<string> =>
  run.step(name, async ({ attempt, key }) => {
    log(run.key, name, key, attempt)
    await also?.(attempt)
    return name
  }, { ...more, undo: (result, { key }) => log(run.key, `undo ${result}`, key) })

const failOnce = (attempt: number): void => {
  if (attempt === 1) throw new Error("no answer")
}

/** The two lines of one run must follow each other among all such lines. */
const holdLimit = async (id: string): Promise<void> => {
  appendFileSync("limit.txt", `enter ${process.pid} ${id}\n`)
  await sleep(50)
  appendFileSync("limit.txt", `leave ${process.pid} ${id}\n`)
}

/** `Kinds.ts` has the steps that each kind of run must take. */
const body = async (run: Run<Payload>, { id, kind, round = 1 }: Payload): Promise<string> => {
  await step(run, "reserve")
  await run.call(Ledger, id).note("taken")
  run.undo(() => run.call(Ledger, id).note("given back"))
  switch (kind) {
    case "busy":
      await Promise.all([step(run, "pay", { also: failOnce }), run.sleep("pause", 300)])
      await step(run, "pack", { limit: { key: "packing", concurrent: 1 }, also: () => holdLimit(id) })
      break
    case "restarted":
      break
    case "paused":
      await step(run, "pay", { also: failOnce, retry: { attempts: 1 } })
      await run.wait(Go)
      break
    case "parent":
      await run.execute(Order, { id: id.replace("parent", "child"), kind: "child" })
      break
    case "continued":
      if (round === 3) break
      await run.wait(round === 1 ? Nudge : Go)
      return run.continueWith({ id, kind, round: round + 1 })
    case "undoing":
      run.undo(async () => {
        await run.wait(Nudge)
        await step(run, "ask")
        await run.wait(Go)
      })
      await step(run, "pay")
      throw new Failure("refused")
    case "audited": {
      const addUndo = (): void => run.undo(() => step(run, "ask").then(() => run.wait(Go)))
      await Promise.all([step(run, "pay").then(addUndo), run.wait(Nudge)])
      throw new Failure("refused")
    }
    default:
      // This file stands for a deploy that adds the step.
      if (existsSync(`${id}.deployed`) && await run.since("check")) await step(run, "check")
      await step(run, "pay")
      await run.wait(Nudge)
      await step(run, "pack")
      await run.wait(Go, { timeout: "1 day" })
      if (kind === "refused") throw new Failure("refused")
  }
  return step(run, "ship")
}

const Order = workflow("Order", { payload: Payload, key: ({ id }) => id, events: [Nudge, Go], run: body })

/** A workflow of Effect's own operations. */
const Invoice = Workflow.make("Invoice", {
  payload: { id: Schema.String, kind: Schema.String },
  error: Schema.String,
  idempotencyKey: ({ id }) => id
})

const InvoiceLive = Invoice.toLayer(Effect.fnUntraced(function*({ id }) {
  const activity = (name: string) =>
    Activity.make({ name, execute: Effect.map(Activity.idempotencyKey(name), (key) => void log(id, name, key)) })
  yield* Invoice.withCompensation(activity("pay"), () => activity("refund"))
  yield* DurableDeferred.await(Nudge.effect)
  yield* activity("pack")
  yield* DurableDeferred.await(Go.effect)
  return yield* Effect.fail("refused")
}))

/** A workflow with repeated events, a stream, a label and a limit on its runs. */
const Answers = stream<string>("Answers")
const Say = event("say", Schema.toStandardSchemaV1(Schema.String), { repeats: true })
const Chat = workflow("Chat", {
  payload: Payload,
  key: ({ id }) => id,
  events: [Say, Nudge, Go],
  limit: { key: "chats", concurrent: 10 },
  async run(run) {
    const texts: Array<string> = []
    for (const turn of [undefined, Nudge, Go]) {
      if (turn !== undefined) await run.wait(turn)
      const text = await run.wait(Say)
      await step(run, `answer ${text}`)
      await run.append(Answers, text)
      run.label({ last: text })
      texts.push(text)
    }
    return texts.join(" ")
  }
})

/** Calls actors of all shards without a pause, and prints how long the slowest call has taken. A count shows a lost or repeated call. */
const pulse = async (app: Application, isOver: () => boolean): Promise<void> => {
  let longestMillis = 0
  for (let at = 0; !isOver(); at++) {
    const begun = performance.now()
    const count = await app.call(Ledger, `pulse-${version}-${at % 40}`).note("", { timeout: "2 minutes" })
    if (count !== Math.floor(at / 40) + 1) throw new Error(`call ${at} has got the count ${count}`)
    longestMillis = Math.max(longestMillis, performance.now() - begun)
    await sleep(20)
  }
  console.log(`longest wait ${Math.round(longestMillis)} ms`)
}

/** Runs a few busy orders for each line of the input. */
const call = async (): Promise<void> => {
  const app = await connect({ ...options, endpoints: endpoints!.split(",") })
  let isOver = false
  const pulsing = pulse(app, () => isOver)
  for await (const round of createInterface(process.stdin)) {
    await Promise.all([1, 2, 3].map(async (lane) => {
      const id = `busy-${version}-${lane}-${round}`
      const result = await app.execute(Order, { id, kind: "busy" })
      const count = await app.call(Ledger, `lane-${version}-${lane}`).note(id, { timeout: "1 minute" })
      if (result !== "ship" || count !== Number(round)) throw new Error(`${id} has got ${result} and ${count}`)
      console.log(`finished ${id}`)
    }))
  }
  isOver = true
  await pulsing
  await app.close()
}

if (address === "caller") {
  await call()
} else {
  const layer = Layer.merge(InvoiceLive, Actors.expose([{ workflow: Invoice, events: [Nudge.effect, Go.effect] }]))
  const workflows = [Order, Chat]
  const expose = [
    { actor: Ledger, calls: ["note", "emitEarly"], state: true },
    ...workflows.map((workflow) => ({ workflow, events: workflow.events }))
  ]
  await serve({ ...options, address: address!, actors: [Ledger], workflows, layer, expose })
  console.log("serving")
}
