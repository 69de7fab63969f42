/** The model accepts the histories of an order and a chat, and finds each mistake that is written into them. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import * as Execution from "../../src/programs/execution/Execution.ts"
import type { Chronicle, History } from "../../src/programs/execution/History.ts"
import type { Block } from "../../src/programs/language/Program.ts"
import * as Model from "../../src/programs/model/Model.ts"
import type { Rule } from "../../src/programs/model/Rules.ts"
import { chat, order, programOf, scenarioOf } from "./Examples.ts"

const rulesOf = (chronicle: Chronicle): Array<Rule> => Model.check(chronicle).map(({ rule }) => rule)

/** Changes what is readonly. */
const set = (target: object | undefined, fields: object): unknown => Object.assign(target!, fields)

const visitsOf = ({ passes }: History, path: string) =>
  passes.flatMap(({ visits }) => visits).filter((visit) => visit.path === path && visit.ended !== undefined)

const loseEvent = (history: History) => visitsOf(history, "2").forEach(({ ended }) => set(ended, { text: "2=timeout" }))

const show = (history: History, fields: object) => set(history.inspections.interrupted!.runs[0], fields)

// The works are the charge, the step of the compensation, and the refund.
const mistakes: ReadonlyArray<readonly [Rule, (history: History) => unknown]> = [
  ["ownKey", ({ works }) => set(works[1], { key: works[0]!.key })],
  ["sameKey", ({ works }) => works.push({ ...works[0]!, key: "another" })],
  ["once", ({ works }) => works.push({ ...works[0]!, begun: works[2]!.begun })],
  ["result", (history) => set(visitsOf(history, "1")[0]!.ended, { text: "1=another result" })],
  ["message", (history) => history.tally = [...history.tally, ...history.tally]],
  ["message", (history) => history.tally = []],
  ["sleep", (history) => visitsOf(history, "3").forEach(({ ended }) => set(ended, { millis: 0 }))],
  ["eventLost", loseEvent],
  ["undone", ({ works }) => works.pop()],
  ["order", ({ works }) => set(works[2], { begun: works[0]!.ended })],
  ["kept", (history) => show(history, { status: "completed", result: [] })],
  ["exact", (history) => show(history, { status: "completed", result: [] })],
  ["foreign", (history) => show(history, { error: "interrupted" })],
  ["stuck", (history) => show(history, { status: "suspended" })],
  ["blocked", (history) => show(history, { status: "blocked" })]
]

const readingOf = ({ readings }: History) => readings.get(0)!

const chatMistakes: typeof mistakes = [
  ["eventOnce", (history) => set(visitsOf(history, "3")[0]!.ended, { text: "3=request1" })],
  ["eventOrder", (history) => set(visitsOf(history, "2")[0]!.ended, { text: "2=request3" })],
  ["eventKept", (history) => show(history, { unread: undefined })],
  ["reader", (history) => readingOf(history).followed.shift()],
  ["appended", (history) => set(readingOf(history), { entries: readingOf(history).entries.slice(0, -1) })],
  ["attempts", (history) => set(readingOf(history), { entries: readingOf(history).entries.toSpliced(-2, 1) })],
  ["stopped", (history) => set(visitsOf(history, "4")[0]!.ended, { text: "4=stopped" })],
  ["labelBack", (history) => readingOf(history).stages.push("p0a/0/1")],
  ["labelLast", ({ works }) => set(works[1], { id: "another" })],
  ["labelList", ({ inspections }) => set(inspections.rested!.lists[0], { items: [] })],
  ["limit", ({ works }) => set(works[2], { begun: works[0]!.ended })],
  ["place", (history) => show(history, { status: "suspended", waitsFor: "turn0" })]
]

it.live.each((["async", "effect"] as const).flatMap((style) => [
  { title: `an ${style} order`, scenario: order(style), mistakes },
  { title: `an ${style} chat`, scenario: chat(style), mistakes: chatMistakes }
]))(
  "the model finds each mistake in the history of $title",
  ({ mistakes, scenario }) =>
    Effect.gen(function*() {
      const chronicle = yield* Execution.run(scenario)
      assert.deepStrictEqual(rulesOf(chronicle), [])
      for (const [rule, spoil] of mistakes) {
        const copy = structuredClone(chronicle)
        spoil(copy.histories[0]!)
        assert.include(rulesOf(copy), rule)
      }
    })
)

it.live("an event may be lost if the log names it", () =>
  Effect.gen(function*() {
    const chronicle = yield* Execution.run(order("async"))
    loseEvent(chronicle.histories[0]!)
    chronicle.log.push({ isError: false, text: `the event "PaidP0" is dropped` })
    assert.notInclude(rulesOf(chronicle), "eventLost")
  }))

it.live("a scenario gives the same trace each time", () =>
  Effect.gen(function*() {
    const traces: Array<Array<string>> = [[], []]
    const scenario = {
      ...order("async"),
      hasTwoRunners: true,
      faults: [{ kind: "kill a runner", atMillis: 30 }]
    } as const
    for (const trace of traces) yield* Execution.run(scenario, (line) => trace.push(line))
    assert.deepStrictEqual(traces[1], traces[0])
  }))

it.live("an interrupt may pass a child that ends with an error of its own", () =>
  Effect.gen(function*() {
    const bodies: ReadonlyArray<Block> = [
      [{ kind: "start", id: 1, run: 1 }, { kind: "sleep", id: 2, millis: 3_600_000 }],
      [{ kind: "start", id: 3, run: 2 }, { kind: "step", id: 4, millis: 2500 }, { kind: "fail", id: 5 }],
      [{ kind: "sleep", id: 6, millis: 3_600_000 }]
    ]
    const chronicle = yield* Execution.run(scenarioOf(programOf("effect", [], {
      scripts: bodies.map((body) => ({ body, continues: 0 })),
      actions: [{ kind: "interrupt", run: 0, atMillis: 2000 }]
    })))
    const history = chronicle.histories[0]!
    const errors = history.inspections.rested!.runs.map((run) => run?.error)
    assert.deepStrictEqual(errors, ["interrupted", "failure 5", "interrupted"])
    assert.deepStrictEqual(rulesOf(chronicle), [])
    set(history, { requests: history.requests.filter(({ action }) => action.kind !== "interrupt") })
    show(history, { status: "completed", result: [] })
    assert.include(rulesOf(chronicle), "foreign")
  }))

it.live.each(["async", "effect"] as const)(
  "a child that fails by itself passes no interrupt on: %s",
  (style) =>
    Effect.gen(function*() {
      const bodies: ReadonlyArray<Block> = [
        [{ kind: "execute", id: 1, run: 1 }],
        [{ kind: "start", id: 2, run: 2 }, { kind: "sleep", id: 3, millis: 2500 }, { kind: "fail", id: 4 }],
        [{ kind: "sleep", id: 5, millis: 3_600_000 }]
      ]
      const scripts = bodies.map((body) => ({ body, continues: 0 }))
      const chronicle = yield* Execution.run(scenarioOf(programOf(style, [], { scripts })))
      assert.deepStrictEqual(rulesOf(chronicle), [])
      set(chronicle.histories[0]!.inspections.interrupted!.runs[2], { status: "failed", error: "interrupted" })
      assert.include(rulesOf(chronicle), "foreign")
    })
)
