/** The workflows of the series in both styles, and the actor and the workflows that send requests to them. */
import { Workflows } from "@dkv/hosting"
import { actor, event, Failure, workflow, type WorkflowRun } from "@dkv/runtime/promise"
import { Cause, Effect, Layer, Option, Schema } from "effect"
import { DurableDeferred, Workflow } from "effect/workflow"
import * as Series from "../language/Series.ts"
import type { SeriesHistory, SeriesWork } from "./History.ts"
import type { Host } from "./Probe.ts"

/** `id` is that of a request. */
interface Payload {
  readonly key: string
  readonly id: number
  readonly round: number
}

/** What a caller, a handler and an async body have in common. */
type Sender = Pick<WorkflowRun, "emit" | "start"> & Partial<Pick<WorkflowRun, "execute">>

const fields = { key: Schema.String, id: Schema.Int, round: Schema.Int }
const Message = event("Message", Schema.toStandardSchemaV1(Schema.String), { repeats: true })
const EffectMessage = Workflows.event("Message", { success: Schema.String, repeats: true })

const effectFlow = (name: string) =>
  Workflow.make(name, {
    payload: fields,
    success: Schema.String,
    error: Schema.String,
    idempotencyKey: ({ key }) => key
  })

const effectFlows = [effectFlow("EffectSeries"), effectFlow("BriefEffectSeries")] as const
const EffectSender = Workflow.make("EffectSender", { payload: fields, idempotencyKey: ({ id, key }) => `${key}/${id}` })

export type Code = ReturnType<typeof make>

export const make = ({ isAlive, recorder }: Pick<Host, "isAlive" | "recorder">) => {
  const historyOf = (key: string): SeriesHistory =>
    recorder.chronicle.series.find(({ series }) => Series.keyOf(series) === key)!
  const requestsOf = ({ id, key }: Payload): Array<Series.Request> => {
    const first = historyOf(key).series.requests.find((request) => request.id === id)!
    return first.next === undefined ? [first] : [first, first.next]
  }
  const limit = ({ key }: Payload) => historyOf(key).series.isLimited ? [{ key: "series", concurrent: 1 }] : []

  /** A trial makes values up. */
  const see = ({ key }: Payload, value: unknown): number | undefined => {
    const id = /^event (\d+)$/.exec(String(value))?.[1]
    if (id !== undefined && isAlive()) historyOf(key).seen.add(Number(id))
    return id === undefined ? undefined : Number(id)
  }

  const work = async (payload: Payload, name: SeriesWork["name"], key: string, event?: number): Promise<void> => {
    const { series, works } = historyOf(payload.key)
    if (!isAlive()) return
    works.push({ ...recorder.now(), run: payload.id, round: payload.round, name, key, event })
    recorder.trace?.(`${payload.key}: run ${payload.id}, round ${payload.round}: ${name} ${event ?? ""}`)
    if (series.stepMillis > 0) await recorder.delay(series.stepMillis)
  }

  /** Records the first answer to a request. */
  const end = (key: string, id: number, isOk: boolean, text = ""): void => {
    const request = historyOf(key).requests.find((request) => request.id === id)!
    if (!isAlive() || request.ended !== undefined) return
    request.ended = { ...recorder.now(), isOk, text }
    recorder.trace?.(`${key}: ${request.kind} ${id} has ${isOk ? "returned" : "failed"} ${text}`)
  }

  const asyncFlow = (name: string, retention?: number) =>
    workflow<Payload, string, Payload>(name, {
      key: ({ key }) => key,
      limit,
      retention,
      async run(run, payload) {
        const { ending, sleepMillis, takes, timeoutMillis } = historyOf(payload.key).series
        await run.step("open", ({ key }) => work(payload, "open", key), {
          undo: (_, { key }) => work(payload, "undo", key)
        })
        for (let count = 0; count < takes; count++) {
          const id = see(payload, await run.wait(Message, { timeout: `${timeoutMillis} millis` }))
          await run.step("note", ({ key }) => work(payload, "note", key, id))
        }
        if (sleepMillis > 0) await run.sleep("rest", sleepMillis)
        await run.step("close", ({ key }) => work(payload, "close", key))
        if (ending === "fails") throw new Failure(`run ${payload.id}`)
        if (ending === "continues" && payload.round === 0) await run.continueWith({ ...payload, round: 1 })
        return `run ${payload.id}`
      }
    })

  const effectLayer = (flow: (typeof effectFlows)[number], retention?: number) =>
    Workflows.configure(flow, { limit, retention }).toLayer(Effect.fnUntraced(function*(payload) {
      const { ending, sleepMillis, takes, timeoutMillis } = historyOf(payload.key).series
      const attempt = (name: SeriesWork["name"], id?: number) => ({ key }: Workflows.Attempt) =>
        Effect.promise(() => work(payload, name, key, id))
      yield* Workflows.step("open", attempt("open"), { undo: (_, given) => attempt("undo")(given) })
      for (let count = 0; count < takes; count++) {
        const value = yield* Workflows.wait(EffectMessage, { timeout: `${timeoutMillis} millis` })
        yield* Workflows.step("note", attempt("note", see(payload, Option.getOrUndefined(value))))
      }
      if (sleepMillis > 0) yield* Workflows.sleep("rest", sleepMillis)
      yield* Workflows.step("close", attempt("close"))
      if (ending === "fails") return yield* Effect.fail(`run ${payload.id}`)
      const isLast = ending !== "continues" || payload.round > 0
      return isLast ? `run ${payload.id}` : yield* Workflows.continueWith(flow, { ...payload, round: 1 })
    }))

  const asyncFlows = [asyncFlow("AsyncSeries"), asyncFlow("BriefAsyncSeries", 0)] as const
  const flowOf = ({ isBrief, style }: Series.Series) => (style === "async" ? asyncFlows : effectFlows)[isBrief ? 1 : 0]

  /** Sends a start, an event or an execute. */
  const send = (sender: Sender, key: string, request: Series.Request): Promise<unknown> => {
    const { hasEvent, id, ifExists, isRepeated, kind } = request
    const { series } = historyOf(key)
    const flow = flowOf(series) as (typeof asyncFlows)[number]
    const event = series.style === "async" ? Message : EffectMessage as never
    if (kind === "emit") return sender.emit(flow, key, event, `event ${id}`)
    if (kind === "execute") {
      return sender.execute!(flow, { key, id, round: 0 }, { ifExists: "keep" })
    }
    return sender.start(
      flow,
      { key, id, round: 0 },
      { ifExists, ...hasEvent && { event, value: `event ${id}` }, ...isRepeated && { idempotencyKey: `request ${id}` } }
    )
  }

  const Desk = actor("Desk", {
    initial: {},
    calls: {
      async request(self, payload: Payload) {
        for (const request of requestsOf(payload)) await send(self, payload.key, request)
        await self.send(Desk, self.id).confirm(payload)
      },
      confirm(_, payload: Payload) {
        for (const { id } of requestsOf(payload)) end(payload.key, id, true)
      }
    }
  })

  const AsyncSender = workflow<Payload, void, Payload>("AsyncSender", {
    key: ({ id, key }) => `${key}/${id}`,
    retention: 0,
    async run(run, payload) {
      for (const request of requestsOf(payload)) {
        const [answer] = await Promise.allSettled([send(run, payload.key, request)])
        const isOk = answer.status === "fulfilled"
        await run.step("confirm", () => end(payload.key, request.id, isOk, String(isOk ? answer.value : answer.reason)))
      }
    }
  })

  const sendWithEffect = (key: string, { hasEvent, id, ifExists, kind }: Series.Request) => {
    const flow = effectFlows[historyOf(key).series.isBrief ? 1 : 0]
    const payload = { key, id, round: 0 }
    const value = `event ${id}`
    if (kind === "execute") return Workflows.join(flow, payload)
    if (kind === "start") {
      return Workflows.start(flow, payload, { ifExists, ...hasEvent && { event: EffectMessage, value } }).pipe(
        Effect.orDie
      )
    }
    return DurableDeferred.tokenFromPayload(EffectMessage, { workflow: flow, payload }).pipe(
      Effect.flatMap((token) => DurableDeferred.succeed(EffectMessage, { token, value })),
      Effect.as("")
    )
  }

  const senderLayer = Workflows.configure(EffectSender, { retention: 0 }).toLayer(Effect.fnUntraced(function*(payload) {
    for (const request of requestsOf(payload)) {
      const confirm = (isOk: boolean, text: string) =>
        Workflows.step("confirm", Effect.sync(() => end(payload.key, request.id, isOk, text)))
      yield* Effect.matchCauseEffect(sendWithEffect(payload.key, request), {
        onSuccess: (text) => confirm(true, text),
        onFailure: (cause) => confirm(false, String(Cause.squash(cause)))
      })
    }
  }))

  return {
    Desk,
    workflows: [...asyncFlows, AsyncSender],
    layer: Layer.mergeAll(effectLayer(effectFlows[0]), effectLayer(effectFlows[1], 0), senderLayer),
    senderOf: ({ style }: Series.Series) => style === "async" ? AsyncSender : EffectSender,
    executionIdOf: (series: Series.Series) =>
      (series.style === "async" ? asyncFlows.map(({ effect }) => effect) : effectFlows)[series.isBrief ? 1 : 0]!
        .executionId({ key: Series.keyOf(series), id: 0, round: 0 }),
    flowOf,
    send,
    end
  }
}
