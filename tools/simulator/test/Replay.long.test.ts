/** Repeats one seed, which throws. */
import { NodeServices } from "@effect/platform-node"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { ChildProcess, ChildProcessSpawner } from "effect/process"
import * as Patched from "../src/Patched.ts"

/** The output of a simulator that throws after two seconds of each run. */
const said = Effect.fnUntraced(
  function*(flags: ReadonlyArray<string>) {
    const spawner = yield* ChildProcessSpawner.ChildProcessSpawner
    const main = yield* Patched.program({
      name: "throw",
      file: "libs/testkit/src/simulator/run/Run.ts",
      find: "      cluster.look()\n",
      replace: "      cluster.look()\n      if (world.now > 2000) throw new Error(\"planted\")\n"
    }, "main.ts")
    const handle = yield* spawner.spawn(ChildProcess.make(process.execPath, [main, "--seed", "2", ...flags], {
      extendEnv: true
    }))
    const text = yield* handle.stdout.pipe(Stream.decodeText(), Stream.mkString)
    return { text, code: yield* handle.exitCode }
  },
  Effect.scoped,
  Effect.provide(NodeServices.layer)
)

describe("a seed that throws", () => {
  it.live("prints its trace up to the exception, and then the exception", () =>
    Effect.gen(function*() {
      const { code, text } = yield* said([])
      assert.isAbove(text.split("\n").length, 20)
      assert.match(text, /options \{[^]*\nseed 2: crash: Error: planted\n.*Run\.ts/)
      assert.strictEqual(code, 1)
    }))

  it.live("can be shrunk like any other", () =>
    Effect.gen(function*() {
      const { code, text } = yield* said(["--shrink"])
      assert.match(text, /also fails without crash[^]*the failure needs: none of the parts/)
      assert.strictEqual(code, 0)
    }))
})
