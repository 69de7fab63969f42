import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import * as Generator from "../../src/programs/language/Generator.ts"
import {
  allOps,
  changeOf,
  faultKinds,
  longKills,
  type Scenario,
  versionChanges
} from "../../src/programs/language/Program.ts"
import * as Source from "../../src/programs/language/Source.ts"
import * as Search from "../../src/programs/Search.ts"
import { programOf, scenarioOf } from "./Examples.ts"

it.effect("the seeds of the long test have each kind of operation, change, action and fault", () =>
  Effect.gen(function*() {
    const scenarios = yield* Effect.forEach(Array.from({ length: 22 }, (_, at) => at + 1), Generator.scenario)
    const programs = scenarios.flatMap(({ programs }) => programs)
    const ops = programs.flatMap(allOps)
    const kinds = (items: ReadonlyArray<{ readonly kind: string }>) => new Set(items.map(({ kind }) => kind)).size
    assert.strictEqual(kinds(ops), 25)
    assert.strictEqual(new Set(ops.flatMap((op) => changeOf(op) ?? [])).size, 7)
    assert.strictEqual(kinds(programs.flatMap(({ actions }) => actions)), 7)
    assert.strictEqual(
      kinds(scenarios.flatMap(({ faults }) => faults)),
      [...faultKinds, ...versionChanges, ...longKills].length
    )
    assert.deepStrictEqual(yield* Generator.scenario(1), scenarios[0])
  }))

it.effect("a failure shrinks to the operations that it needs", () =>
  Effect.gen(function*() {
    const scenario = yield* Generator.scenario(1)
    const needs = (program: Scenario["programs"][number]) =>
      allOps(program).some((op) => op.kind === "step" && op.undo !== undefined) &&
      allOps(program).some((op) => op.kind === "sleep")
    const finding = { rule: "undone", text: "", program: scenario.programs.find(needs)!.number } as const
    const test = (given: Scenario) => Effect.succeed(given.programs.some(needs) ? [{ scenario: given, finding }] : [])
    const { faults, programs } = (yield* Search.shrink({ scenario, finding }, test)).scenario
    assert.deepStrictEqual([faults, programs.length, programs[0]!.actions], [[], 1, []])
    assert.sameMembers(allOps(programs[0]!).map(({ kind }) => kind), ["step", "sleep"])
  }))

it("a program is printed in its style, with both releases and its schedule", () => {
  const program = programOf("async", [
    { kind: "step", id: 1, millis: 0, undo: "works", change: "added with since" },
    { kind: "race", id: 2, lanes: [[{ kind: "wait", id: 3, event: "Paid" }], [{ kind: "sleep", id: 4, millis: 2000 }]] }
  ], { actions: [{ kind: "interrupt", run: 0, after: 3, atMillis: 5 }] })
  const race = `  await Promise.race([
    run.wait(Paid) /* 3 */,
    run.sleep("sleep4", "2 s"),
  ]) /* 2 */`
  assert.strictEqual(
    Source.of({ ...scenarioOf(program), faults: [{ kind: "deploy", atMillis: 1000 }] }, program),
    `// the first release
const A = workflow("A", { onError: "fail", async run(run, { round }) {
${race}
} })
// the next release
const A = workflow("A", { onError: "fail", async run(run, { round }) {
  if (await run.since("since1")) {
    await run.step("step1", work, { undo })
  } else {
  }
${race}
} })
// at 0 ms: start A
// at 1 s: deploy
// 5 ms after operation 3 is reached: interrupt A`
  )
})
