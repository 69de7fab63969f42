/** Releases of one program. A comment marks each line that a check must name. */
// @effect-diagnostics asyncFunction:off
import { Effect, Layer, Schema } from "effect"
import { Workflow } from "effect/workflow"
import { appendFileSync } from "node:fs"
import { Actors, Workflows } from "../../src/index.ts"
import { actor, event, type Program, workflow } from "../../src/promise.ts"

const key = ({ id }: { id: string }): string => id
const Paid = event("Paid")

export const Refund = Workflow.make("Refund", { payload: { id: Schema.String }, idempotencyKey: key })

export const Cart = actor("Cart", { initial: { items: 0 }, calls: { add: (self) => ++self.state.items } })

/** Each step appends its name to the file `log`. */
export const release = (name: string, log: string) => {
  const work = (step: string) => (): void => appendFileSync(log, `${step}\n`)
  const Order = workflow("Order", {
    key,
    async run(run) {
      if (name === "added") await run.step("fraud", work("fraud")) // added
      if (name === "sleeping") await run.sleep("cool off", "1 hour") // sleeping
      if (name === "calling") await run.call(Cart, "ann").add() // calling
      if (name === "guarded" && await run.since("fraud")) await run.step("fraud", work("fraud"))
      if (name === "throwing") throw new Error("a typo") // throwing
      if (name === "breaching") await new Promise((resolve) => setTimeout(resolve, 1)) // breaching
      await run.step("charge", work("charge")) // shortened
      if (name === "shortened") return
      // In the first release, this step has no result yet. So a runner would try it again.
      const mail = run.step("mail", name === "first" ? () => Promise.reject(new Error("down")) : work("mail"), {
        retry: { delay: "1 day" }
      })
      await Promise.all([mail, run.wait(Paid)])
    }
  })
  const refunds = Refund.toLayer(() =>
    Effect.gen(function*() {
      if (name === "effect") yield* Workflows.step("audit", Effect.sync(work("audit"))) // effect
      yield* Workflows.step("book", Effect.sync(work("book")))
      yield* Workflows.sleep("rest", "30 days")
    })
  )
  const atStart = Layer.effectDiscard(Actors.Actors.use(({ ready, store }) => {
    if (name === "broken") return Effect.die(new Error("no database"))
    if (name === "hanging") return Effect.andThen(Effect.sync(work("building")), Effect.never)
    return name === "writing" ? Effect.andThen(ready, store.client.put("started", "yes")) : Effect.void
  }))
  const actors = name === "no actor" ? [] : [Cart]
  const expose = name === "exposing" ? [Order] : []
  const program = { actors, workflows: [Order], expose, layer: Layer.merge(refunds, atStart) } satisfies Program
  return { Order, program }
}
