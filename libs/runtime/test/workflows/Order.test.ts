/** Promises end differently in a replay that comes in the middle of an undoing. */
import { assert } from "@effect/vitest"
import { Clock, Duration, Effect } from "effect"
import { Workflow } from "effect/workflow"
import { Workflows } from "../../src/index.ts"
import {
  act,
  atOnce,
  type Body,
  ends,
  go,
  inOrder,
  no,
  note,
  type open,
  program,
  refusal,
  replay,
  step,
  test
} from "./Flows.ts"

type Course = number | "at once" | "fails"

/** `gap` is a promise, with its course before the first refund and after it. */
type Code = (gap: (first: Course, later: Course) => Effect.Effect<void, string>) => Body

/** All refunds have one name, so they are known by their numbers. */
const refunded = (name: string, work: Body): Body =>
  Workflow.withCompensation(
    work,
    () => Effect.ignore(inOrder(Workflows.step("refund", note(`undo ${name}`)), go, replay))
  )
const pay = (name: string, millis: number, gap: Body = Effect.void): Body =>
  refunded(name, inOrder(act(name, millis), gap))

const cleaned = (gap: Body): Body => Effect.ignore(inOrder(gap, Workflow.addFinalizer(() => Effect.void)))

/** Returns how to go back to the first course. */
const replayed = Effect.fnUntraced(function*({ deploy, signal, start }: Effect.Success<typeof open>, code: Code) {
  const clock = yield* Clock.Clock
  const take = (course: Course): Effect.Effect<void, string> =>
    course === "fails"
      ? Effect.andThen(take(10), no)
      : course === "at once"
      ? Effect.void
      : clock.sleep(Duration.millis(course))
  const first = deploy(program(code(take)))
  yield* Effect.all([first, start(), Effect.sleep(15_000), deploy(program(code((_, later) => take(later)))), signal()])
  return { first }
})

const cases: Record<string, readonly [Code, string]> = {
  "only the replay has to wait": [
    (gap) => inOrder(atOnce(pay("a", 0, gap("at once", 900)), pay("b", 50)), no),
    "a,b,undo b,undo a"
  ],
  "only the replay has to wait beside a failure": [
    (gap) => atOnce(refusal(100), pay("a", 500, gap("at once", 200))),
    "a,undo a"
  ],
  "a step with an undo follows a promise": [
    (gap) => inOrder(atOnce(inOrder(act("x"), gap(500, 500), step("a", 2000)), pay("b", 1000)), no),
    "x,b,a,undo b,undo a"
  ],
  "a promise has failed the run, and succeeds in the replay": [
    (gap) => inOrder(pay("a", 0), pay("b", 0, gap("fails", 10)), act("ship")),
    "a,b,undo a,undo b"
  ],
  "the replay adds a second compensation for a step": [
    (gap) => inOrder(pay("a", 0), Effect.ignore(refunded("more", gap("fails", 10))), pay("b", 0), no),
    "a,b,undo b,undo a,undo more"
  ],
  "the replay adds a finalizer before a compensation": [
    (gap) => inOrder(pay("a", 0), pay("b", 0, cleaned(gap("fails", 10))), no),
    "a,b,undo b,undo a"
  ],
  "the replay lacks a finalizer before a compensation": [
    (gap) => inOrder(pay("a", 0), pay("b", 0, cleaned(gap(10, "fails"))), no),
    "a,b,undo b,undo a"
  ],
  "the replay lacks a finalizer after another step": [
    (gap) => inOrder(pay("a", 0), act("x"), cleaned(gap(10, "fails")), no),
    "a,x,undo a"
  ],
  "two branches share a promise beside a failure": [
    (gap) =>
      Effect.flatMap(
        Effect.cached(gap(2000, 2000)),
        (shared) => atOnce(inOrder(act("x"), shared), refusal(1000), pay("a", 5000, shared))
      ),
    "x,a,undo a"
  ]
}

for (const [name, [code, effects]] of Object.entries(cases)) {
  test(`each undo runs once if ${name}`, function*(flows) {
    yield* replayed(flows, code)
    yield* ends(flows, `failed: no; ${effects}`)
  })
}

test("a replay that lacks a finished compensation is blocked until it has that again", function*(flows) {
  const { first } = yield* replayed(flows, (gap) => inOrder(pay("a", 0), pay("b", 0, gap(10, "fails")), no))
  yield* Effect.andThen(flows.reaches("blocked"), first)
  yield* ends(flows, "failed: no; a,b,undo b,undo a")
})

test("a replay that lacks an open compensation goes on with a warning", function*(flows) {
  yield* replayed(flows, (gap) => inOrder(pay("a", 0), Effect.ignore(pay("b", 0, gap(10, "fails"))), pay("c", 0), no))
  yield* ends(flows, "failed: no; a,b,c,undo c,undo a")
  assert.lengthOf(flows.logged("goes on without a compensation"), 1)
})
