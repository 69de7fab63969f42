/** Starts runs, sends events, repairs runs and inspects them, all through the public interface of an application. */
import type { Workflows } from "@dkv/hosting"
import type { App } from "@dkv/runtime/internal"
import { Predicate } from "effect"
import * as Names from "../language/Names.ts"
import { type Action, allOps } from "../language/Program.ts"
import * as Definitions from "./Definitions.ts"
import { asksForMode, type History, type Request } from "./History.ts"
import type { Recorder } from "./Recorder.ts"

export class Operator {
  /** The requests that have no answer yet. */
  open = 0
  private readonly app: App.Calls
  private readonly recorder: Recorder
  private readonly flows: Definitions.AsyncFlows
  readonly Tally: Definitions.Tally

  constructor(app: App.Calls, recorder: Recorder) {
    this.app = app
    this.recorder = recorder
    this.flows = Definitions.asyncFlows(recorder, () => Promise.resolve([]))
    this.Tally = Definitions.tally(recorder)
  }

  /** A start is direct only on a connection that is open already. These calls open one to the owner of each shard. */
  async connect(): Promise<void> {
    await Promise.all(["a", "b", "c", "d", "e", "f"].map((id) => this.app.call(this.Tally, id).report()))
  }

  /** Records the action and its answer. It never rejects. */
  async request(history: History, action: Action): Promise<void> {
    const { recorder } = this
    const request: Request = { action, value: `request${history.requests.length}`, begun: recorder.now() }
    const title = `${request.value}: ${action.kind} ${Names.run(history.program.number, action.run)} ${
      action.event ?? action.step ?? ""
    }`
    history.requests.push(request)
    recorder.trace?.(title)
    this.open++
    const refusal = await this.send(history, request).then(() => undefined, String)
    this.open--
    request.ended = { ...recorder.now(), isOk: refusal === undefined, text: refusal ?? "" }
    recorder.trace?.(`${title} is ${refusal === undefined ? "accepted" : `refused: ${refusal}`}`)
  }

  async show(history: History, run: number): Promise<Workflows.Details | undefined> {
    try {
      return await this.app.workflows.show(this.flowOf(history, run), Names.run(history.program.number, run))
    } catch (error) {
      if (Predicate.hasProperty(error, "reason") && error.reason === "NotFound") return undefined
      throw error
    }
  }

  async hasRunning(): Promise<boolean> {
    return (await this.app.workflows.count({ status: "running" })).some(({ count }) => count > 0)
  }

  tally({ program }: History): Promise<ReadonlyArray<string>> {
    return this.app.state(this.Tally, `p${program.number}`)
  }

  flowOf({ program }: History, run: number) {
    if (program.style === "effect") return Definitions.EffectFlow
    return Definitions.asyncFlowOf(this.flows, program, run)
  }

  /** Returns when the first run exists. Its result may take days, and goes to the history. */
  private async execute(history: History): Promise<void> {
    this.app.execute(this.flowOf(history, 0), { key: Names.run(history.program.number, 0), round: 0 }).then(
      (values) => history.answer = { isOk: true, text: values.join(" ") },
      (error) => history.answer = { isOk: false, text: String(error) }
    )
    for (let millis = 50; history.answer === undefined; millis *= 2) {
      await this.recorder.delay(millis)
      if (await this.show(history, 0) !== undefined) return
    }
  }

  private async send(history: History, { action, value }: Request): Promise<unknown> {
    const { app } = this
    const { program, program: { number } } = history
    const flow = this.flowOf(history, action.run)
    const key = Names.run(number, action.run)
    const step = allOps(program).find((op) => op.kind === "step" && op.id === action.step)
    const name = step?.kind === "step" ? Names.former(number, step) : undefined
    switch (action.kind) {
      case "start":
        if (program.isAwaited && action.run === 0) return await this.execute(history)
        return await app.start(flow, { key, round: 0 })
      case "emit": {
        const options = action.isRetried ? { idempotencyKey: value } : undefined
        const emit = async (): Promise<void> =>
          program.style === "async"
            ? await app.emit(flow, key, Definitions.asyncEvent(number, action.event!), value, options)
            : await app.emit(flow, key, Definitions.effectEvent(number, action.event!), value, options)
        if (action.isRetried) await Promise.any([emit(), emit()])
        return await emit()
      }
      case "restart":
        return await app.workflows.repair(flow, key, { action: "restart", ...name !== undefined && { from: name } })
      case "interrupt": {
        const mode = action.run === 0 && program.cleanup !== "late" ? program.cleanup : undefined
        return await app.workflows.repair(flow, key, { action: "interrupt", mode })
      }
      case "resume":
        return await app.workflows.repair(
          flow,
          key,
          program.cleanup === "late" && asksForMode(await this.show(history, action.run))
            ? { action: "interrupt", mode: "throw" }
            : { action: "resume" }
        )
      case "skip":
        return await app.workflows.repair(flow, key, { action: "skip", step: name! })
      default:
        return await app.workflows.repair(flow, key, { action: action.kind })
    }
  }
}
