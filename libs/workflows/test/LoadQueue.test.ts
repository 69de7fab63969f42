import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { LoadQueue } from "../src/owner/LoadQueue.ts"

it("one run always loads, and no later run overtakes one that waits", () => {
  const queue = new LoadQueue()
  const loaded: Array<string> = []
  const enter = (name: string, fits: boolean) => {
    const run = {}
    return { run, fiber: Effect.runFork(queue.enter(run, () => fits, () => loaded.push(name))) }
  }
  const [first, , killed] = [enter("first", false), enter("huge", false), enter("killed", false), enter("small", true)]
  expect(loaded).toEqual(["first"])
  queue.leave(first!.run)
  expect(loaded).toEqual(["first", "huge"])
  killed!.fiber.interruptUnsafe()
  expect(loaded).toEqual(["first", "huge", "small"])
})
