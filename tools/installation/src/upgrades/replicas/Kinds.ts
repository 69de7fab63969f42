/** The kinds of runs that wait while replicas change. Each has three phases, and `program.ts` has their code. */

/** A request below `/v1/actors`, in which `ID` stands for the key of the run. `deploy` adds a step to the code of the run. */
export type Input = readonly [path: string, body?: object | string] | "deploy"

export interface Phase {
  readonly inputs: ReadonlyArray<Input>
  /** All steps of the run until the end of this phase. */
  readonly steps: string | RegExp
  /** `absent` if there is no such run. */
  readonly status: string
  /** The entries of its stream. The last one is also its label. */
  readonly stream?: ReadonlyArray<string>
}

export interface Kind {
  /** Default `Order`. */
  readonly workflow?: "Invoice" | "Chat"
  readonly phases: readonly [Phase, Phase, Phase]
  /** The status code and the result or error that a caller gets at the end. */
  readonly answer: string
  /** The state of the actor with the same key at the end. */
  readonly ledger: ReadonlyArray<string>
}

const start = (kind: string, workflow: string = "Order"): Input => [`/start/${workflow}`, { id: "ID", kind }]
const emit = (event: string, run: string = "Order/ID"): Input => [`/emit/${run}/${event}`]
const say = (text: string): Input => ["/emit/Chat/ID/say", text]
const repair = (action: string, more?: object): Input => [`/workflow/${action}`, { name: "Order", id: "ID", ...more }]

const phase = (inputs: ReadonlyArray<Input>, steps: Phase["steps"], status: string = "suspended"): Phase => ({
  inputs,
  steps,
  status
})

const shipped = { answer: `200 "ship"`, ledger: ["taken"] }
const refused = { answer: `422 "refused"`, ledger: ["taken", "given back"] }
const undone = "reserve, pay, pack, undo pack, undo pay, undo reserve"

const paid = (kind: string): Phase => phase([start(kind)], "reserve, pay")
const packed = phase([emit("nudge")], "reserve, pay, pack")

export const all: Readonly<Record<string, Kind>> = {
  event: {
    ...shipped,
    phases: [paid("event"), packed, phase([emit("go")], "reserve, pay, pack, ship", "completed")]
  },
  refused: { ...refused, phases: [paid("refused"), packed, phase([emit("go")], undone, "failed")] },
  interrupted: {
    ...refused,
    answer: "409 undefined",
    phases: [paid("interrupted"), packed, phase([repair("interrupt")], undone, "failed")]
  },
  undoing: {
    ...refused,
    phases: [
      phase([start("undoing")], "reserve, pay, undo pay"),
      phase([emit("nudge")], "reserve, pay, undo pay, ask"),
      phase([emit("go")], "reserve, pay, undo pay, ask, undo reserve", "failed")
    ]
  },
  // A branch adds its compensation.
  audited: {
    ...refused,
    phases: [
      paid("audited"),
      phase([emit("nudge")], "reserve, pay, ask"),
      phase([emit("go")], "reserve, pay, ask, undo pay, undo reserve", "failed")
    ]
  },
  early: {
    ...shipped,
    phases: [
      phase([["/call/Ledger/ID/emitEarly"]], "", "absent"),
      paid("early"),
      phase([emit("nudge")], "reserve, pay, pack, ship", "completed")
    ]
  },
  // It has passed the guard of the added step.
  added: {
    ...shipped,
    phases: [
      paid("added"),
      phase(["deploy", emit("nudge")], "reserve, pay, pack"),
      phase([emit("go")], "reserve, pay, pack, ship", "completed")
    ]
  },
  paused: {
    ...shipped,
    phases: [
      phase([start("paused")], "reserve, pay", "paused"),
      phase([repair("resume")], "reserve, pay, pay again"),
      phase([emit("go")], "reserve, pay, pay again, ship", "completed")
    ]
  },
  restarted: {
    ...shipped,
    phases: [
      phase([start("restarted")], "reserve, ship", "completed"),
      phase([start("restarted"), repair("restart", { from: "ship" })], "reserve, ship, ship", "completed"),
      phase([repair("restart", { from: "ship" })], "reserve, ship, ship, ship", "completed")
    ]
  },
  continued: {
    ...shipped,
    ledger: ["taken", "taken", "taken"],
    phases: [
      phase([start("continued")], "reserve"),
      phase([emit("nudge")], "reserve, reserve"),
      phase([emit("go")], "reserve, reserve, reserve, ship", "completed")
    ]
  },
  parent: {
    ...shipped,
    phases: [phase([start("parent")], "reserve"), phase([], "reserve"), phase([], "reserve, ship", "completed")]
  },
  child: {
    ...shipped,
    phases: [phase([], "reserve, pay"), packed, phase([emit("go")], "reserve, pay, pack, ship", "completed")]
  },
  // Each phase leaves an unread event to the next.
  chat: {
    workflow: "Chat",
    answer: `200 "a b c"`,
    ledger: [],
    phases: [
      { ...phase([start("chat", "Chat"), say("a"), say("b")], "answer a"), stream: ["a"] },
      { ...phase([say("c"), emit("nudge", "Chat/ID")], "answer a, answer b"), stream: ["a", "b"] },
      { ...phase([emit("go", "Chat/ID")], "answer a, answer b, answer c", "completed"), stream: ["a", "b", "c"] }
    ]
  },
  effect: {
    workflow: "Invoice",
    ...refused,
    ledger: [],
    phases: [
      phase([start("effect", "Invoice")], "pay"),
      phase([emit("nudge", "Invoice/ID")], "pay, pack"),
      phase([emit("go", "Invoice/ID")], "pay, pack, refund", "failed")
    ]
  }
}
