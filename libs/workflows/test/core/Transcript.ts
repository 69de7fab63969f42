/**
 * Plays a transcript against the core. A line with `>` has inputs. If the body has a turn, those are all that it does in there. The other
 * lines are the actions that must follow, and the phases in brackets.
 */
import { expect, it } from "vitest"
import type { Action, Note } from "../../src/core/Action.ts"
import { defaults } from "../../src/core/Attempts.ts"
import * as Core from "../../src/core/Core.ts"
import type { Attempted, Input } from "../../src/core/Input.ts"
import type { BodyEnd } from "../../src/core/Phase.ts"
import { State } from "../../src/core/State.ts"
import type { Request, Step } from "../../src/core/Step.ts"
import * as Exits from "../../src/journal/Exits.ts"
import * as Format from "../../src/journal/Format.ts"
import { Journal } from "../../src/journal/Journal.ts"

export const transcript = (title: string, text: string): void =>
  it(title, () => {
    const lines = text.trim().split("\n").map((line) => line.trim()).filter((line) => line !== "")
    const player = new Player()
    const played = lines.filter((line) => line.startsWith(">")).flatMap((line) => [line, ...player.play(line.slice(2))])
    expect(played.join("\n")).toBe(lines.join("\n"))
  })

const failure: Exits.Json = { _tag: "Failure", cause: [{ _tag: "Fail", error: "no" }] }

const attempts: Record<string, Attempted> = {
  returns: { _tag: "Result", exit: Exits.success() },
  writes: { _tag: "Result", exit: Exits.success(), changes: {} },
  fails: { _tag: "Result", exit: failure },
  throws: { _tag: "Error", reason: "down", isMistake: false }
}

const ends: Record<string, BodyEnd> = {
  returns: { _tag: "Success" },
  continues: { _tag: "Continue", payload: {}, unread: [] },
  fails: { _tag: "Failure", exit: failure, error: "no", next: "undo", style: "effect", defect: undefined }
}

const plain: Record<string, Input> = {
  "marked": { _tag: "Marked" },
  "finalizers end": { _tag: "FinalizersEnded", hasFailed: false },
  "woken": { _tag: "Breach", reason: "a timer" },
  "handover": { _tag: "Close" }
}

class Player {
  private readonly journal = new Journal(0)
  private state!: State
  private now = 0
  private revision = 0
  private lines: Array<string> = []
  private last: Input = { _tag: "Look" }
  private rest = { draws: 0, breach: undefined as string | undefined }

  constructor() {
    const address = { entityType: "Workflow/Order", entityId: "17", shardId: { group: "default", id: 1 } }
    this.journal.start = Format.row("1", address, "run", "", {})
    this.begin(false)
  }

  play(line: string): Array<string> {
    const { isBodyBusy } = this.state
    this.lines = []
    this.rest = { draws: 0, breach: undefined }
    for (const part of line.split(", ")) this.apply(part)
    if (/(?:replay|crash)$/.test(line)) return this.lines
    if (isBodyBusy) {
      this.input({ _tag: "Rest", ...this.rest, seed: undefined, waitsForever: false, whyStalled: () => "" })
    } else if (!Core.advances(this.last)) this.input({ _tag: "Look" })
    return this.lines
  }

  private apply(text: string): void {
    const { journal, state } = this
    const [first = "", second = "", ...words] = text.split(" ")
    const stepOf = (name: string): Step | undefined =>
      state.steps.open.values().find(({ request }) => request.name === name)
    const step = stepOf(first)
    if (text in plain) return this.input(plain[text]!)
    if (step !== undefined) {
      if (second in attempts) return this.input({ _tag: "Attempted", step, attempted: attempts[second]! })
      return this.input(
        second === "is" ? { _tag: "Slow", step } : { _tag: "Stored", step, stored: second as "conflict" }
      )
    }
    switch (first) {
      case "step":
      case "call":
      case "sleep":
      case "wait":
      case "take":
        return this.input({
          _tag: "Ask",
          request: requestOf(first, second, words),
          parent: undefined,
          isProtected: false
        })
      case "nothing":
        return
      case "draw":
        return void this.rest.draws++
      case "fetch":
        return void (this.rest.breach = "fetch")
      case "since":
        this.input({ _tag: "Mark", marker: second })
        return void this.lines.push(`${second} is ${state.answers.get(second)}`)

      case "drop": {
        const compensation = words[0] === undefined
          ? undefined
          : { isAround: true, isUnreached: () => words[0] === "above" }
        return this.input({ _tag: "Drop", key: stepOf(second)!.key, compensation })
      }
      case "admit":
        return this.input({ _tag: "Admitted", step: stepOf(second)!, turn: { isReserved: true, at: 0, waitsFor: "" } })
      case "stop":
        return this.input({ _tag: "Stop", key: `step/${second}` })
      case "send": {
        const event = { id: String(++this.revision), name: second, exit: Exits.success(words[0]), bytes: 0 }
        journal.unread.receive({ ...event, sentAt: this.now }, this.revision)
        return this.input({ _tag: "Wake", topics: [second] })
      }
      case "body":
        return this.input({ _tag: "BodyEnded", end: ends[second]! })
      case "interrupt":
      case "event": {
        const name = first === "event" ? second : Format.control.interrupt
        journal.events.set(name, { name, exit: Exits.success(), requestId: "2", sentAt: Number(words[1] ?? this.now) })
        return this.input({ _tag: "Wake", topics: [name] })
      }
      case "at":
        this.now = Number(second)
        return this.input({ _tag: "Wake", topics: [] })
      case "down":
        this.now = Number(words[0])
        return void (state.phase = { _tag: "Over" })
      case "replay":
      case "crash":
        return this.begin(first === "crash")
    }
    throw new Error(`unknown input: ${text}`)
  }

  private begin(followsCrash: boolean): void {
    const setting = {
      followsCrash,
      assumed: new Set<string>(),
      replaysAtEnd: false,
      hasFinalizers: () => false,
      doubts: () => []
    }
    this.state = new State(this.journal, setting)
    this.input({ _tag: "Begin" })
  }

  private input(input: Input): void {
    const before = this.state.phase._tag
    const actions = Core.step(this.state, this.last = input, this.now, 0)
    const { _tag: after } = this.state.phase
    if (after !== before && after !== "Over") this.lines.push(`[${after}]`)
    if (input._tag === "Marked") this.journal.head = { status: "running", undoing: { hasCompensations: true } }
    this.lines.push(...actions.map(textOf))
  }
}

const textOf = (action: Action): string => {
  const verb = action._tag.toLowerCase()
  switch (action._tag) {
    case "Attempt":
      return `attempt ${action.attempt} of ${nameOf(action.step)}`
    case "Note":
      return `commit ${contentOf(action)}`
    case "Deliver":
      return `deliver ${nameOf(action.step)}${action.isLate ? " late" : ""}`
    case "Warn":
      return `${action.isLoss ? "report the loss of" : "warn of"} ${nameOf(action.step)}`
    case "Finalize":
      return `finalize: ${action.ending._tag}`
    case "Idle":
      return "idle"
    case "End": {
      const { outcome } = action
      const kept = outcome._tag === "Continued" ? outcome.restart.untaken : undefined
      if (outcome._tag === "Blocked") return `end: Blocked: ${outcome.reason.split(":")[0]}`
      const isPaused = outcome._tag === "Suspended" && outcome.pause !== undefined
      return `end: ${isPaused ? "Paused" : outcome._tag}${kept === undefined ? "" : `, keeping ${kept.join()}`}`
    }
    default:
      return "step" in action ? `${verb} ${nameOf(action.step)}` : verb
  }
}

const nameOf = ({ request }: Step): string => request.name

const contentOf = ({ entries, turn }: Note): string =>
  [turn ?? [], entries].flat().map((entry) => entry.name.replace("dkv/", "") + remarksOf(entry)).join(", ")

const remarksOf = (entry: Format.Entry): string => {
  const { attempts, dueAt, exit, isDropped, isStopped, kind, taken } = entry
  const remarks = [
    exit === undefined && attempts === undefined && (isDropped ? "dropped" : "open"),
    attempts?.isRunning && "running",
    attempts?.lost && `${attempts.lost} lost`,
    exit === undefined && dueAt !== undefined && `due at ${dueAt}`,
    exit !== undefined && kind === "event" && !Format.hasEvent(entry) && taken === undefined && "timed out",
    taken?.exit._tag === "Success" && String(taken.exit.value),
    isStopped && "stopped"
  ].filter(Boolean)
  return remarks.length === 0 ? "" : ` (${remarks.join(", ")})`
}

/**
 * `step pay with undo`, `step pay 2 times`, `step pay interruptible`, `step pay limited`, `call stock`, `sleep nap 5000`, `wait Paid` or `wait Paid 5000`.
 * `take` waits for an event that repeats.
 */
const requestOf = (word: string, name: string, [first, second]: ReadonlyArray<string>): Request => {
  const hasUndo = second === "undo"
  if (word === "sleep") return { kind: "sleep", name, wait: { millis: Number(first) } }
  if (word === "wait") return { kind: "event", name, topic: name, wait: { millis: Number(first ?? Infinity) } }
  if (word === "take") {
    return {
      kind: "event",
      name,
      topic: name.split("#")[0]!,
      wait: { millis: Number(first ?? Infinity), repeats: true }
    }
  }
  const policy = {
    ...defaults,
    isInterruptible: first === "interruptible",
    attemptsMax: second === "times" ? Number(first) : Infinity,
    ...first === "limited" && { attemptsMax: 1, atEnd: "fail" as const, limit: [{ key: "one", concurrent: 1 }] }
  }
  return { kind: word as Format.Kind, name, policy, outlastsBody: hasUndo || word === "call" }
}
