/** Follows the streams and the labels of the programs that have any, and lists their runs by labels. */
import type { App } from "@dkv/runtime/internal"
import * as Names from "../language/Names.ts"
import { allOps, appends, labels } from "../language/Program.ts"
import { Output } from "./Definitions.ts"
import type { History, List, Reading } from "./History.ts"
import type { Operator } from "./Operator.ts"
import type { Recorder } from "./Recorder.ts"

type Caller = ReturnType<typeof App.appOf>
type Owner = number | "actor"

/** A reader stops after so many entries. An attempt has three, so it also resumes within a batch. */
const entriesPerRead = 4

export class Readers {
  private readonly app: Caller
  private readonly operator: Operator
  private readonly recorder: Recorder

  constructor(app: Caller, operator: Operator, recorder: Recorder) {
    this.app = app
    this.operator = operator
    this.recorder = recorder
  }

  /** Starts the readers of a run that exists, unless it has them. */
  follow(history: History, owner: Owner): void {
    if (history.readings.has(owner)) return
    const ops = allOps(history.program)
    const reading: Reading = { followed: [], entries: [], stages: [], open: 0 }
    const start = (read: () => Promise<void>): void => {
      reading.open++
      this.recorder.after(0, () => void read().then(() => reading.open--, (error) => reading.error = String(error)))
    }
    history.readings.set(owner, reading)
    if (ops.some(labels) && owner !== "actor") start(() => this.followLabel(history, owner, reading))
    if (!ops.some(appends)) return
    start(() => this.followStream(history, owner, reading))
    if (ops.some(({ kind }) => kind === "call" || kind === "send")) this.follow(history, "actor")
  }

  async readAll(history: History): Promise<void> {
    for (const [owner, reading] of allOps(history.program).some(appends) ? history.readings : []) {
      reading.entries = await Array.fromAsync(this.read(history, owner, { follow: false }))
    }
    // The readers that still wait will fail with their process.
    for (const [owner, reading] of history.readings) history.readings.set(owner, { ...reading })
  }

  /** By the label of the program, by the present stage of each run, and by the stage before that. */
  async lists({ program, readings }: History): Promise<Array<List>> {
    if (!allOps(program).some(labels)) return []
    const stages = [...readings.values()].flatMap(({ stages }) => stages.slice(-2).flatMap((stage) => stage ?? []))
    const filters: Array<List["labels"]> = [{ program: String(program.number) }, ...stages.map((stage) => ({ stage }))]
    return await Promise.all(
      filters.map(async (labels) => ({ labels, items: (await this.app.workflows.list({ labels })).items }))
    )
  }

  private async followStream(history: History, owner: Owner, { followed }: Reading): Promise<void> {
    for (let end = 0; followed.length === end;) {
      end += entriesPerRead
      for await (const entry of this.read(history, owner, { after: followed.at(-1)?.position })) {
        this.recorder.trace?.(`a reader gets ${entry.value}`)
        if (followed.push(entry) === end) break
      }
    }
  }

  private async followLabel(history: History, run: number, { stages }: Reading): Promise<void> {
    const key = Names.run(history.program.number, run)
    for await (const { labels: { stage } } of this.app.changes(this.operator.flowOf(history, run), key)) {
      if (stage === stages.at(-1)) continue
      this.recorder.trace?.(`${key} has the label ${stage}`)
      stages.push(stage)
    }
  }

  private read(
    history: History,
    owner: Owner,
    given: Parameters<Caller["read"]>[3]
  ): AsyncIterable<Reading["entries"][number]> {
    const { number } = history.program
    const options = { ...given, allAttempts: true }
    return owner === "actor"
      ? this.app.read(this.operator.Tally, `p${number}`, Output, options)
      : this.app.read(this.operator.flowOf(history, owner), Names.run(number, owner), Output, options)
  }
}
