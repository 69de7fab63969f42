/** Prints the bytes that a run and a call leave in the old generation. It needs `--expose-gc`. */
// @effect-diagnostics asyncFunction:off
import { getHeapSpaceStatistics } from "node:v8"
import { actor, serve, workflow } from "../../src/promise.ts"

const Counter = actor("Counter", { initial: { total: 0 }, calls: { add: async (self) => ++self.state.total } })

const Order = workflow("Order", {
  key: ({ id }: { id: string }) => id,
  run: async (run) => await run.step("pay", async () => 1) + await run.step("ship", async () => 1)
})

const app = await serve({
  ...JSON.parse(process.argv[2]!) as object,
  dataDirectory: "data",
  actors: [Counter],
  workflows: [Order]
})

const oldBytes = (): number =>
  getHeapSpaceStatistics().find(({ space_name }) => space_name === "old_space")!.space_used_size

/** The median of several rounds. The first ones also compile code. */
const bytesLeftBy = async (work: (at: number) => Promise<unknown>): Promise<number> => {
  const rounds: Array<number> = []
  for (let round = 0; round < 25; round++) {
    const before = oldBytes()
    for (let at = 0; at < 100; at++) await work(100 * round + at)
    // An object is promoted when it survives its second collection.
    gc!({ type: "minor" })
    gc!({ type: "minor" })
    rounds.push((oldBytes() - before) / 100)
  }
  return rounds.slice(12).sort((one, other) => one - other)[6]!
}

const run = await bytesLeftBy((at) => app.execute(Order, { id: String(at) }))
const call = await bytesLeftBy((at) => app.call(Counter, String(at % 100)).add())
await app.close()
process.stdout.write(`\n${JSON.stringify({ run, call })}`)
