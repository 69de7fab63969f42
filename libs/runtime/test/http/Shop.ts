/** An application with exposed and hidden parts. */
import { Effect, Layer, Schema, Stream } from "effect"
import { Rpc } from "effect/rpc"
import { DurableDeferred, Workflow } from "effect/workflow"
import { Actor, Actors } from "../../src/index.ts"
import { Routes, type Target } from "../../src/http/ExternalCalls.ts"

class Negative extends Schema.TaggedError<Negative>()("Negative", { by: Schema.Int }) {}

export const Counter = Actor.make("Counter", {
  state: Schema.Int,
  initial: 0,
  version: 2,
  migrate: Number,
  calls: [
    Rpc.make("Add", { payload: { by: Schema.Int }, success: Schema.Int, error: Negative }),
    Rpc.make("Echo", { payload: Schema.Json, success: Schema.Json }),
    Rpc.make("Slow", { success: Schema.Int }),
    Rpc.make("Die"),
    Rpc.make("Reset")
  ]
})

const Vault = Actor.make("Vault", { state: Schema.Int, initial: 0, calls: [] })

const Approved = DurableDeferred.make("Approved", { success: Schema.Struct({ by: Schema.Int }) })

const Order = Workflow.make("Order", {
  payload: { id: Schema.String },
  success: Schema.Int,
  error: Negative,
  idempotencyKey: ({ id }) => id
})

export const hidden = Layer.merge(
  Counter.toLayer((self) => ({
    Add: ({ by }) =>
      by < 0 ? Effect.fail(new Negative({ by })) : Effect.map(self.set(self.state + by), () => self.state),
    Echo: (json) => Effect.succeed(json),
    Slow: () => Effect.map(Effect.delay(self.set(self.state + 1), 3000), () => self.state),
    Die: () => Effect.die(new Error("the password is 123")),
    Reset: () => self.clear
  })),
  Order.toLayer(Effect.fnUntraced(function*({ id }) {
    if (id === "audited") yield* DurableDeferred.await(DurableDeferred.make("Audit"))
    const { by } = yield* DurableDeferred.await(Approved)
    return by < 0 ? yield* new Negative({ by }) : by
  }))
)

export const layer = Layer.merge(
  hidden,
  Actors.expose([
    { actor: Counter, calls: ["Add", "Echo", "Slow", "Die"], state: true },
    { actor: Vault, calls: [] },
    { workflow: Order, events: [Approved] }
  ])
)

/** `line` is the method and the path. A body that is not a string is sent as JSON. */
export const callerOf = (target: Target.Target) => {
  const open = (line: string, json?: unknown, idempotencyKey?: string) => {
    const [method = "", path = "", query] = line.split(/[ ?]/)
    const body = Buffer.from(typeof json === "string" ? json : JSON.stringify(json) ?? "")
    return Effect.catch(
      Routes.serve(target, { method, path, body, idempotencyKey, basePath: "", query: new URLSearchParams(query) }),
      (problem) => Effect.succeed(Routes.failure(problem, path))
    )
  }
  const ask = (...request: Parameters<typeof open>) =>
    Effect.map(Effect.scoped(open(...request)), ({ body, status }) => [status, JSON.parse(body as string)] as const)
  const status = (...request: Parameters<typeof open>) => Effect.map(ask(...request), ([status]) => status)
  /** Returns an effect that reads the next event. */
  const events = (path: string) =>
    Effect.map(
      Effect.flatMap(
        open(`GET ${path}`),
        ({ body }) => Stream.toPull(Stream.decodeText(body as Stream.Stream<Uint8Array>))
      ),
      Effect.map((parts) => parts.join(""))
    )
  return { ask, status, events }
}
