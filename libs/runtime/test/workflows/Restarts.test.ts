/** What a restart from a step leaves to the steps before it. */
import { Effect } from "effect"
import { act, ends, go, ok, program, send, test } from "./Flows.ts"

for (const [from, later] of [["mail/1", send()], ["go#2", go]] as const) {
  test(`a restart from ${from} keeps the event that an earlier wait has taken`, function*(flows) {
    const { deploy, outcome, repair, signal, suspend } = flows
    yield* Effect.all([deploy(program(ok(go, act("mail", 100), later))), suspend(), signal(), outcome()])
    yield* repair({ action: "restart", from })
    yield* ends(flows, later === go ? "ok; mail" : "ok; mail,mail")
  })
}
