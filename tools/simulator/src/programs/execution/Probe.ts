/** What both interpreters have in common: each pass of a body gets its code from a probe, and tells it what it does. */
import * as Names from "../language/Names.ts"
import type { Block, Op, Sleep, Step } from "../language/Program.ts"
import * as Releases from "../language/Releases.ts"
import type { Ending, History, Pass, Visit } from "./History.ts"
import type { Recorder } from "./Recorder.ts"
import { randomBytes, randomUUID } from "node:crypto"

export interface Payload {
  readonly key: string
  readonly round: number
  readonly token?: string | undefined
}

/** One start of a runner. */
export interface Host {
  readonly recorder: Recorder
  readonly release: Releases.Release
  readonly isOlder: boolean
  /** Promises go on after their process is killed. Nothing that they do counts then. */
  readonly isAlive: () => boolean
  readonly endProcess: () => void
}

export interface Place {
  readonly parent: Visit | undefined
  /** The turns of the loops around it. */
  readonly turns: string
  readonly isUndo: boolean
}

export const top: Place = { parent: undefined, turns: "", isUndo: false }

/** The result of an operation or a run: `path=value` for each operation that it has waited for. */
export type Values = ReadonlyArray<string>

export class Probe {
  readonly host: Host
  readonly history: History
  /** Of the program. */
  readonly number: number
  readonly body: Block
  /** The payload for `continueWith`, unless this is the last round. */
  readonly next: Payload | undefined
  private readonly pass: Pass
  private readonly prefix: string

  constructor(host: Host, payload: Payload) {
    const { recorder, release } = this.host = host
    const { key, round, token } = payload
    const { passes, program } = this.history = recorder.historyOf(key)
    const run = program.scripts.findIndex((_, index) => Names.run(program.number, index) === key)
    const script = program.scripts[run]!
    const begun = recorder.now()
    this.number = program.number
    this.body = Releases.of(script.body, release)
    this.next = round < script.continues ? { key, round: round + 1, ...token !== undefined && { token } } : undefined
    this.prefix = `${key}/${round}`
    this.pass = { run, round, release, isOlder: host.isOlder, token, begun, visits: [], last: begun }
    if (host.isAlive()) passes.push(this.pass)
    this.say(`begins on the ${release} release`)
  }

  begin(op: Op, { isUndo, parent, turns }: Place): Visit {
    const { host: { isAlive, recorder }, pass } = this
    const path = `${op.id}${turns}`
    const drawn = op.kind === "step" && op.draws ? `${Date.now()} ${Math.random()} ${randomUUID()}` : undefined
    const visit: Visit = {
      pass,
      op,
      path,
      address: `${this.prefix}/${path}`,
      parent,
      isUndo,
      drawn,
      begun: recorder.now()
    }
    if (!isAlive()) return visit
    pass.visits.push(visit)
    pass.last = visit.begun
    this.say(`reaches ${op.kind} ${path}`)
    recorder.onVisit(this.history, visit)
    return visit
  }

  /** Without a visit, the body has ended. */
  end(visit: Visit | undefined, isOk: boolean, text: string): void {
    if (!this.host.isAlive()) return
    const ending: Ending = { ...this.host.recorder.now(), isOk, text }
    this.pass.last = ending
    const target = visit ?? this.pass
    target.ended = ending
    this.say(
      `${visit === undefined ? "ends with" : `gets from ${visit.op.kind} ${visit.path}`} ${
        isOk ? "" : "the error "
      }${text}`
    )
  }

  /** Uses the result of a step as ordinary code does.  */
  read(step: Step, { address, parent }: Visit, result: unknown): string {
    if (result === undefined && parent?.op.kind === "race" && parent.op.isUntil) return "stopped"
    if (typeof step.value === "boolean") return result ? "true" : "false"
    if (step.value === undefined) {
      return typeof result === "string" && result.startsWith(`${address} `) ? "ok" : "another result"
    }
    return String(Math.ceil(3 / (result as number)))
  }

  /** Makes a mistake, unless the program has been mended. Returns the promise that the body then awaits. */
  mistake(visit: Visit, kind: Op["kind"], millis = 5): Promise<unknown> | undefined {
    if (this.history.pauses.length > 0) return undefined
    if (kind === "bytes") return void randomBytes(8)
    if (kind === "fetch") {
      // Only the real `fetch` looks at the signal.
      return fetch("data:,", { signal: AbortSignal.abort() }).catch(({ name }: Error) => {
        if (name === "AbortError") this.history.fetched.push(visit)
      })
    }
    // The runner sees a timer of Node, and none of the simulation.
    clearTimeout(setTimeout(() => {}))
    return this.host.recorder.delay(millis)
  }

  get cleansUp(): boolean {
    return this.pass.run === 0 && this.history.program.cleanup !== undefined
  }

  onCleanup(): void {
    if (this.host.isAlive()) this.history.cleanups.push(this.host.recorder.now())
    this.say("cleans up")
  }

  /** A date counts from the first visit, so it is the same in each pass. */
  timeOf({ isDate, millis }: Sleep, visit: Visit): number | Date {
    if (!isDate) return millis
    const first = this.history.passes.flatMap(({ visits }) => visits).find(({ address }) => address === visit.address)
    return new Date(this.host.recorder.chronicle.epochMillis + (first ?? visit).begun.millis + millis)
  }

  private say(text: string): void {
    if (this.host.isAlive()) {
      this.host.recorder.trace?.(`${this.prefix} pass ${this.history.passes.indexOf(this.pass)} ${text}`)
    }
  }
}

export const valueOf = ({ path }: Visit, text: string): Values => [`${path}=${text}`]
