/** Sends the requests of the series at their times, and inspects their keys at the end. */
import { Client } from "@dkv/client"
import type { App } from "@dkv/runtime/internal"
import { Predicate, Stream } from "effect"
import * as Series from "../language/Series.ts"
import type { Cluster } from "./Cluster.ts"
import type { SeriesHistory } from "./History.ts"
import type { Operator } from "./Operator.ts"
import type { Recorder } from "./Recorder.ts"
import * as SeriesCode from "./SeriesCode.ts"

/** A caller repeats its start after this time. A short run has finished by then. */
const repeatMillis = 2500

export class SeriesCaller {
  private readonly app: App.Calls
  private readonly operator: Operator
  private readonly recorder: Recorder
  private readonly code: SeriesCode.Code

  constructor(app: App.Calls, operator: Operator, recorder: Recorder) {
    this.app = app
    this.operator = operator
    this.recorder = recorder
    this.code = SeriesCode.make({ recorder, isAlive: () => true })
  }

  schedule(): void {
    const { chronicle, world } = this.recorder
    for (const history of chronicle.series) {
      for (const request of history.series.requests) {
        world.afterSkipping(request.atMillis, () => void this.request(history, request))
      }
    }
  }

  async inspect(cluster: Cluster): Promise<void> {
    const all = Stream.unwrap(Client.Client.useSync((client) => client.stream({ prefix: "", keysOnly: true })))
    const keys = (await cluster.run(Stream.runCollect(all))).map(({ key }) => Client.keyText(key))
    await Promise.all(this.recorder.chronicle.series.map(async (history) => {
      const [flow, key] = [this.code.flowOf(history.series), Series.keyOf(history.series)]
      const executionId = await cluster.run(this.code.executionIdOf(history.series))
      history.keys = keys.filter((each) => each.includes(executionId))
      history.status = await this.app.workflows.show(flow, key).then(({ status }) => status, (error) => {
        if (Predicate.hasProperty(error, "reason") && error.reason === "NotFound") return undefined
        throw error
      })
    }))
  }

  /** It never rejects. */
  private async request(history: SeriesHistory, request: Series.Request): Promise<void> {
    const { app, code, recorder } = this
    const { from, id, isRepeated, kind, next } = request
    const key = Series.keyOf(history.series)
    for (const each of from === "caller" || next === undefined ? [request] : [request, next]) {
      history.requests.push({ ...each, begun: recorder.now() })
      recorder.trace?.(`${key}: ${Series.titleOf(each)}`)
    }
    const send = (): Promise<unknown> => {
      const payload = { key, id, round: 0 }
      if (from === "handler") return app.send(code.Desk, `${key}/${id}`).request(payload)
      if (from === "body") return app.start(code.senderOf(history.series), payload)
      if (kind === "start" || kind === "emit" || kind === "execute") return code.send(app, key, request)
      return app.workflows.repair(code.flowOf(history.series), key, { action: kind })
    }
    try {
      // An execute may wait for hours, which must be skipped.
      const answer =
        await (kind === "execute" ? send() : this.counted(isRepeated ? Promise.any([send(), send()]) : send()))
      if (from !== "caller") return
      code.end(key, id, true, kind === "execute" ? String(answer) : "")
      if (next !== undefined) void this.request(history, next)
      if (isRepeated) await recorder.sleep(repeatMillis).then(() => this.counted(send()))
    } catch (error) {
      code.end(key, id, false, String(error))
    }
  }

  private counted<A>(answer: Promise<A>): Promise<A> {
    this.operator.open++
    return answer.finally(() => this.operator.open--)
  }
}
