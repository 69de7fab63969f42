import { assert } from "@effect/vitest"
import { Effect, ErrorReporter, Exit, Layer, Schema, Tracer } from "effect"
import { Rpc } from "effect/rpc"
import { Actor } from "../src/index.ts"
import * as Runners from "./Runners.ts"
import { failureOf, test } from "./Virtual.ts"

const Broken = Actor.make("Broken", { state: Schema.Int, initial: 0, calls: [Rpc.make("Run")] })

test("the runner reports and traces the defect of a call", () =>
  Effect.gen(function*() {
    const reported: Array<string> = []
    const spans: Array<Tracer.Span> = []
    const observers = Layer.merge(
      ErrorReporter.layer([ErrorReporter.make(({ error }) => reported.push(error.message))]),
      Layer.succeed(
        Tracer.Tracer,
        Tracer.make({ span: (options) => spans[spans.length] = new Tracer.NativeSpan(options) })
      )
    )
    const { process } = yield* Runners.make
    const handlers = Broken.toLayer(() => ({ Run: () => Effect.die(new Error("a bug")) }))
    const { run } = yield* process(Layer.provide(handlers, observers))
    assert.include(yield* failureOf(run(Broken.call("one").Run())), "a bug")
    assert.deepStrictEqual(reported, ["a bug"])
    const failed = spans.filter(({ status }) => status._tag === "Ended" && Exit.isFailure(status.exit))
    assert.include(failed.map(({ name }) => name), "Actor.defect")
  }))
