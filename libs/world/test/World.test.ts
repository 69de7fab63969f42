import { World } from "@dkv/world/World"
import { assert, it } from "vitest"

const orderOf = (world: World): ReadonlyArray<number> => {
  const order: Array<number> = []
  for (let task = 0; task < 10; task++) world.schedule(() => order.push(task))
  world.step()
  return order
}

it("the seed decides the order of tasks", () => {
  const [first, again, other] = [1, 1, 2].map((seed) => orderOf(new World(seed, { shuffle: true })))
  assert.deepStrictEqual(again, first)
  assert.notDeepEqual(other, first)
})

it("timers fire by their time and then by their age, unless they are cancelled", () => {
  const world = new World(1, { shuffle: true })
  const fired: Array<string> = []
  const set = (name: string, millis: number) => world.after(millis, () => fired.push(`${name} at ${world.now}`))
  set("late", 30)
  set("older", 10)
  set("cancelled", 20)()
  set("newer", 10)
  assert.deepStrictEqual(Array.from({ length: 4 }, () => world.step()), [true, true, true, false])
  assert.deepStrictEqual(fired, ["older at 10", "newer at 10", "late at 30"])
})

it("a turn ends although a task never waits, and no time passes", () => {
  const world = new World(1, { shuffle: false })
  const spin = (): void => world.schedule(spin)
  spin()
  world.after(10, () => {})
  world.turn()
  world.turn()
  assert.deepStrictEqual([world.steps, world.now], [2, 0])
})

it("a skip stops at the next timer that it can end, and leaves the other timers alone", () => {
  const world = new World(1, { shuffle: false })
  const fired: Array<string> = []
  world.after(50, () => fired.push("heartbeat"))
  world.afterSkipping(500, () => fired.push("cancelled"))()
  world.afterSkipping(1000, () => fired.push("timer"))
  assert.deepStrictEqual([world.skip(100), world.skip(5000)], [100, 900])
  world.pass(10)
  assert.deepStrictEqual([fired, world.now, world.skippingNow], [["timer"], 10, 1010])
})
