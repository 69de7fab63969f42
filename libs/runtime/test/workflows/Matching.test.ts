/** Parallel calls to one method behind promises, which end in another order in a replay. */
import { assert } from "@effect/vitest"
import { Clock, Duration, Effect, Layer, Schema } from "effect"
import { Rpc } from "effect/rpc"
import { Actor } from "../../src/index.ts"
import {
  act,
  atOnce,
  type Body,
  compensated,
  ends,
  go,
  inOrder,
  interrupt,
  note,
  type open,
  program,
  step,
  test
} from "./Flows.ts"

type Flows = Effect.Success<typeof open>

const Shelf = Actor.make("Shelf", {
  state: Schema.Int,
  initial: 0,
  calls: [Rpc.make("Take", { payload: { item: Schema.String }, success: Schema.String })]
})

const withShelf = (body: Body) =>
  Layer.merge(
    program(body),
    Shelf.toLayer(() => ({ Take: ({ item }) => Effect.as(Effect.delay(note(item), 10), item) }))
  )

const take = (item: string, shelf = "one") => Effect.orDie(Shelf.call(shelf).Take({ item }))

/** Waits outside of the steps. */
const promises = Effect.map(Clock.Clock, (clock) => (millis: number) => clock.sleep(Duration.millis(millis)))

const thenGo = (body: Body): Body => Effect.tap(body, go)

const lossOfRecord = "has taken its record"

test("calls that have ended in turn keep their results", function*(flows) {
  const promise = yield* promises
  const order = (tea: number, cup: number) =>
    withShelf(thenGo(atOnce(Effect.andThen(promise(tea), take("tea")), Effect.andThen(promise(cup), take("cup")))))
  yield* Effect.all([flows.deploy(order(10, 500)), flows.suspend()])
  yield* Effect.all([flows.deploy(order(500, 10)), flows.signal()])
  yield* ends(flows, "tea,cup; tea,cup")
  assert.isEmpty([...flows.logged("payload"), ...flows.logged(lossOfRecord)])
})

/** `tea` has its record, and the promise before `cup` is still open when the run moves. */
const moved = Effect.fnUntraced(function*(
  flows: Flows,
  branch: (item: string) => Body,
  [tea, cup]: readonly [number | undefined, number | undefined]
) {
  const promise = yield* promises
  const after = (millis: number | undefined, item: string): Body =>
    Effect.andThen(millis === undefined ? Effect.void : promise(millis), branch(item))
  const order = (tea: number | undefined, cup: number | undefined) =>
    withShelf(thenGo(atOnce(after(cup, "cup"), after(tea, "tea"))))
  yield* Effect.all([flows.deploy(order(10, 1e6)), flows.start(), Effect.sleep(1000)])
  yield* Effect.all([flows.deploy(order(tea, cup)), Effect.sleep(10_000)])
})

for (
  const [name, millis] of [
    ["soon", [50, 10]],
    ["much later", [3000, 10]],
    ["at once, as from a cache", [undefined, undefined]]
  ] as const
) {
  test(`a new call takes no record of a branch that comes ${name}`, function*(flows) {
    yield* Effect.all([moved(flows, take, millis), flows.signal()])
    yield* ends(flows, "cup,tea; tea,cup")
    assert.isEmpty([...flows.logged("payload"), ...flows.logged(lossOfRecord)])
  })
}

test(
  "a step that has begun with the result of another call is reported, and each call takes effect once",
  function*(flows) {
    const branch = (item: string): Body => item === "cup" ? Effect.tap(take(item), act("wrap")) : take(item)
    yield* Effect.all([moved(flows, branch, [3000, 10]), flows.signal()])
    yield* ends(flows, "cup,tea; tea,wrap,cup")
    assert.lengthOf(flows.logged(lossOfRecord), 1)
  }
)

test("each of these calls is compensated once", function*(flows) {
  yield* Effect.all([moved(flows, (item) => compensated(take(item)), [50, 10]), flows.repair(interrupt)])
  assert.strictEqual(yield* flows.outcome(), "interrupted")
  assert.sameMembers(flows.seen, ["tea", "cup", "undo tea", "undo cup"])
})

test("one further replay is enough for all actors of a type", function*(flows) {
  const shelves = ["a", "b", "c", "d"]
  let replays = 0
  const branch = (item: string) =>
    Effect.andThen(
      Effect.sync(() => replays += Number(item === "cup")),
      atOnce(...shelves.map((shelf) => take(item, shelf)))
    )
  yield* moved(flows, branch, [15, 10])
  assert.deepStrictEqual(flows.seen.join(" "), "tea tea tea tea cup cup cup cup")
  assert.strictEqual(replays, 2)
})

/** The commit of the actor is the last one of the first runner. */
const crash = Effect.fnUntraced(function*(flows: Flows, first: Body, next: Body) {
  const crashed = yield* flows.add(
    withShelf(first),
    {},
    { around: (commit) => Effect.suspend(() => flows.seen.length > 0 ? Effect.tap(commit, cut) : commit) }
  )
  const cut: Effect.Effect<void> = crashed.setCut(true)
  yield* Effect.addFinalizer(() => crashed.setCut(false))
  yield* Effect.all([flows.start(), Effect.sleep(1000), flows.add(withShelf(next))])
})

test("a call that a crash has cut off keeps its idempotency key", function*(flows) {
  const promise = yield* promises
  const order = (tea: number, cup: number) =>
    atOnce(Effect.andThen(promise(tea), take("tea")), Effect.andThen(promise(cup), take("cup")))
  yield* crash(flows, order(10, 1e6), order(100, 10))
  yield* ends(flows, "tea,cup; tea,cup")
  assert.isEmpty([...flows.logged("payload"), ...flows.logged(lossOfRecord)])
}, 120_000)

test("such a call takes effect once if its payload has changed, and its body gets no made-up result", function*(flows) {
  const promise = yield* promises
  const order = (item: string) => inOrder(promise(10), Effect.flatMap(take(item), (got) => note(`got ${got}`)))
  yield* crash(flows, order("tea at 5"), Effect.as(order("tea at 6"), "ok"))
  yield* ends(flows, "ok; tea at 5,got tea at 5")
  assert.isEmpty(flows.logged("is blocked"))
}, 120_000)

test("a deploy that changes the payloads behind a promise blocks no run", function*(flows) {
  const promise = yield* promises
  const order = (...items: Array<string>) => withShelf(thenGo(inOrder(promise(10), ...items.map((item) => take(item)))))
  yield* Effect.all([flows.deploy(order("tea", "cup")), flows.suspend()])
  yield* Effect.all([flows.deploy(order("jam", "tea")), flows.signal()])
  yield* ends(flows, ",tea,cup; tea,cup")
  assert.isEmpty(flows.logged("is blocked"))
  assert.lengthOf(flows.logged("has the payload of another"), 1)
})

const mail = step("mail", 1000)

for (
  const [name, warnings, bodyOf] of [
    ["in branches that await promises", 1, (late) => atOnce(inOrder(late, mail), inOrder(late, late, mail))],
    ["in turn", 0, (late) => inOrder(late, mail, late, mail)],
    ["at once after one promise", 0, (late) => inOrder(late, atOnce(mail, mail))]
  ] satisfies Array<[string, number, (late: Body) => Body]>
) {
  test(`steps with one name get ${warnings > 0 ? "a" : "no"} warning ${name}`, function*(flows) {
    const promise = yield* promises
    yield* Effect.all([flows.deploy(program(bodyOf(promise(10)))), flows.outcome()])
    assert.lengthOf(flows.logged("shares its name"), warnings)
  })
}
