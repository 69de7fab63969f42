import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { execFileSync } from "node:child_process"
import * as Net from "node:net"
import * as FreePorts from "../src/FreePorts.ts"

/** Takes a whole block in another process, whose search begins at the block of `port`. */
const takeElsewhere = (port: number): ReadonlyArray<number> => {
  const program = `
    import { Effect, Random } from "effect"
    import * as FreePorts from "./src/FreePorts.ts"
    const random = { nextIntUnsafe: () => 0, nextDoubleUnsafe: () => ${(port - 10_000) / 22_100} }
    const ports = FreePorts.take(FreePorts.countMax).pipe(Effect.provideService(Random.Random, random))
    console.log(JSON.stringify(await Effect.runPromise(ports)))`
  const options = { cwd: new URL("..", import.meta.url), encoding: "utf8" } as const
  return JSON.parse(execFileSync(process.execPath, ["--input-type=module", "--eval", program], options))
}

describe("free ports", () => {
  it.live("are consecutive, and calls at the same time get different ones", () =>
    Effect.gen(function*() {
      const taken = yield* Effect.forEach([7, 60, 1, 60, 7], FreePorts.take, { concurrency: "unbounded" })
      for (const ports of taken) assert.deepStrictEqual(ports, ports.map((_, at) => ports[0]! + at))
      assert.strictEqual(new Set(taken.flat()).size, 135)
    }))

  it.live("do not go to another process, although nothing listens on them", () =>
    Effect.gen(function*() {
      const ours = yield* FreePorts.take(FreePorts.countMax)
      const theirs = takeElsewhere(ours[50]!)
      assert.strictEqual(new Set([...ours, ...theirs]).size, 2 * FreePorts.countMax)
    }))

  it.live("leave out a port on which a program listens", () =>
    Effect.gen(function*() {
      yield* FreePorts.take(FreePorts.countMax)
      const next = (yield* FreePorts.one) + 1
      yield* Effect.acquireRelease(
        Effect.callback<Net.Server>((resume) => {
          const server: Net.Server = Net.createServer().listen(next, "127.0.0.1", () => resume(Effect.succeed(server)))
        }),
        (server) => Effect.sync(() => server.close())
      )
      assert.notStrictEqual(yield* FreePorts.one, next)
    }))
})
