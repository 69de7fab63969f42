/** `npm run programs` runs generated workflow programs against the model, and prints the smallest form of each failure. */
import { NodeRuntime, NodeServices } from "@effect/platform-node"
import { Clock, Console, Effect, FileSystem, Option } from "effect"
import { Command, Flag } from "effect/cli"
import { createRequire } from "node:module"
import * as Generator from "./language/Generator.ts"
import type { Scenario } from "./language/Program.ts"
import { type Rule, rules } from "./model/Rules.ts"
import * as Planted from "./Planted.ts"
import * as Search from "./Search.ts"

const directory = ".data/programs"

const fail = Effect.sync(() => {
  process.exitCode = 1
})

const replay = Effect.fnUntraced(function*(file: string) {
  const scenario: Scenario = JSON.parse(yield* (yield* FileSystem.FileSystem).readFileString(file))
  const failures = yield* Search.failuresOf(scenario, (line) => void process.stdout.write(`${line}\n`))
  yield* Console.log(`\n${failures.map(Search.describe).join("\n\n") || "nothing wrong"}`)
  if (failures.length > 0) yield* fail
})

const explain = Effect.fnUntraced(function*(failure: Search.Failure) {
  const files = yield* FileSystem.FileSystem
  const { finding, scenario: { seed } } = failure
  const shrunk = yield* Search.shrink(failure)
  const file = `${directory}/${seed}-${finding.program ?? "all"}-${finding.rule}.json`
  yield* files.makeDirectory(directory, { recursive: true })
  yield* files.writeFileString(file, JSON.stringify(shrunk.scenario))
  yield* Console.log(`\n${Search.describe(shrunk)}\n\nagain: ${Search.commandOf(failure)}`)
  yield* Console.log(`trace: npm run programs -- --replay ${file}`)
})

const search = Effect.fnUntraced(
  function*(first: number, count: number, isWanted: (failure: Search.Failure) => boolean) {
    const seeds = Math.ceil(count / Generator.programsPerScenario)
    const begun = yield* Clock.currentTimeMillis
    const failures: Array<Search.Failure> = []
    for (let seed = first; seed < first + seeds; seed++) {
      const found = (yield* Effect.flatMap(Generator.scenario(seed), Search.failuresOf)).filter(isWanted)
      for (const { finding: { program, rule, text } } of found) {
        yield* Console.log(`seed ${seed}, program ${program ?? "unknown"}, ${rule}: ${text}`)
      }
      failures.push(...found)
      const done = (seed - first + 1) * Generator.programsPerScenario
      const seconds = Math.round((yield* Clock.currentTimeMillis) - begun) / 1000
      if (done % 1000 === 0 || seed === first + seeds - 1) {
        yield* Console.log(`${done} programs in ${seconds.toFixed(0)} s, ${failures.length} failures`)
      }
    }
    return failures
  }
)

const searchPlanted = Effect.fnUntraced(function*(seed: number, count: number, rule: Rule | undefined) {
  for (const bug of Planted.planted.filter(({ breaks }) => breaks === (rule ?? breaks))) {
    const found = yield* Planted.search(bug, seed, count)
    yield* Console.log(`${bug.name}: ${Option.getOrElse(found, () => `not found in ${count} programs`)}`)
    if (Option.isNone(found)) yield* fail
  }
})

const programs = Command.make(
  "programs",
  {
    count: Flag.Int("count").pipe(
      Flag.withDescription(
        `Number of programs: 1000, or up to 5000 for each planted bug. Each seed has ${Generator.programsPerScenario}`
      ),
      Flag.filter((count) => count > 0, () => "--count must be more than 0"),
      Flag.optional
    ),
    seed: Flag.Int("seed").pipe(Flag.withDescription("First seed"), Flag.withDefault(1)),
    program: Flag.Int("program").pipe(Flag.withDescription("Run one seed, and judge only this program"), Flag.optional),
    rule: Flag.Literals("rule", Object.keys(rules) as Array<Rule>).pipe(
      Flag.withDescription("Check only this rule"),
      Flag.optional
    ),
    shrink: Flag.Int("shrink").pipe(Flag.withDescription("Failures to shrink for each rule"), Flag.withDefault(1)),
    planted: Flag.Boolean("planted").pipe(Flag.withDescription("Search for the planted bugs"), Flag.withDefault(false)),
    replay: Flag.String("replay").pipe(
      Flag.withDescription("Run a shrunk scenario, with a line per event"),
      Flag.optional
    )
  },
  Effect.fnUntraced(function*(options) {
    if (Option.isSome(options.replay)) return yield* replay(options.replay.value)
    const program = Option.getOrUndefined(options.program)
    const rule = Option.getOrUndefined(options.rule)
    const count = Option.getOrElse(options.count, () => options.planted ? 5000 : 1000)
    if (options.planted) return yield* searchPlanted(options.seed, count, rule)
    const failures = yield* search(
      options.seed,
      program === undefined ? count : 1,
      ({ finding }) =>
        finding.rule === "rest" ||
        ((program ?? finding.program) === finding.program && (rule ?? finding.rule) === finding.rule)
    )
    const groups = Map.groupBy(failures, ({ finding }) => finding.rule)
    for (const [rule, group] of groups) {
      yield* Console.log(`${String(group.length).padStart(6)} ${rule}: ${rules[rule]}`)
    }
    for (const group of groups.values()) yield* Effect.forEach(group.slice(0, Math.max(0, options.shrink)), explain)
    if (failures.length > 0) yield* fail
  })
).pipe(
  Command.withDescription(
    "Runs generated workflow programs under faults, and compares them with a model of the manual"
  ),
  Command.withExamples([
    { command: "programs --count 20000 --seed 1000", description: "Many programs" },
    { command: "programs --seed 7 --program 12", description: "One program again, shrunk if it fails" }
  ])
)

Command.run(programs, { version: createRequire(import.meta.url)("../../package.json").version }).pipe(
  Effect.provide(NodeServices.layer),
  NodeRuntime.runMain
)
