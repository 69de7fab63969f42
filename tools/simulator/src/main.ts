/** `npm run sim` runs many seeds on all cores, or one seed with its trace, or finds what a failure needs. */
import { NodeRuntime, NodeServices } from "@effect/platform-node"
import { Options, type Run } from "@dkv/testkit/simulator"
import { Console, Effect, Option } from "effect"
import { Command, Flag } from "effect/cli"
import { createRequire } from "node:module"
import * as Os from "node:os"
import * as Attempt from "./Attempt.ts"
import * as Bugs from "./Bugs.ts"
import * as Exploration from "./Exploration.ts"
import type * as Pool from "./Pool.ts"
import * as Protocol from "./Protocol.ts"
import * as Seeds from "./Seeds.ts"
import * as Shrink from "./Shrink.ts"
import { all, bugsOf, replayOf, type Subject } from "./Subjects.ts"

type Ending = Pick<Run.Report, "failure" | "hash" | "picture" | "virtualMillis"> & { readonly steps?: number }

const isPart = (text: string): text is Options.Part => Options.parts.some((part) => part === text)

const seedsDefault = 200

const fail = Effect.sync(() => {
  process.exitCode = 1
})

/** Writes each line at once, so that the trace is there even if the run never ends, or ends the process. */
const one = Effect.fnUntraced(function*(seed: number, without: ReadonlyArray<Options.Part>, subject: Subject) {
  const trace = (line: string) => void process.stdout.write(`${line}\n`)
  const attempt: Effect.Effect<Ending, string> = subject === "actors"
    ? Effect.map(Attempt.actors(seed, trace), (outcome) => ({
      ...outcome,
      failure: outcome.failure ?? undefined,
      picture: undefined
    }))
    : subject === "gossip"
    ? Effect.map(Attempt.gossip(seed, trace), (report) => ({ ...report, picture: undefined }))
    : Attempt.make(seed, { without, trace })
  const said = yield* Effect.match(attempt, {
    onFailure: (how) => ({ failed: true, text: Protocol.crash(how), picture: undefined }),
    onSuccess: ({ failure, hash, picture, steps, virtualMillis }) => ({
      failed: failure !== undefined,
      text: `${failure ?? "nothing wrong"} (${steps === undefined ? "" : `${steps} steps in `}${
        (virtualMillis / 1000).toFixed(1)
      } virtual seconds, trace ${hash.toString(16)})`,
      picture
    })
  })
  if (said.picture !== undefined) yield* Console.log(said.picture)
  yield* Console.log(`\nseed ${seed}: ${said.text}`)
  if (said.failed) yield* fail
})

const shrink = Effect.fnUntraced(function*(seed: number, given: ReadonlyArray<Options.Part>) {
  const shrunk = yield* Shrink.shrink(
    given,
    (without) => Attempt.failure(Attempt.make(seed, { without })),
    (part) => Console.log(`also fails without ${part}`)
  )
  if (shrunk === undefined) return yield* Console.log(`seed ${seed} shows nothing wrong`)
  const { needed, without } = shrunk
  yield* Console.log(`the failure needs: ${needed.join(", ") || "none of the parts"}\n${replayOf(seed, without)}`)
})

const many = Effect.fnUntraced(function*(request: Pool.Request, mustCover: boolean) {
  const { isClean, summary, verdict } = yield* Seeds.run(request)
  yield* Console.log(`\n${summary.render()}\n\n${verdict}`)
  const gaps = [...summary.missed, ...summary.unchecked]
  if (gaps.length > 0) yield* Console.log(`faults and rules that did not occur: ${gaps.join(", ")}. Run more seeds`)
  if (!isClean || (mustCover && gaps.length > 0)) yield* fail
})

const plantedBugs = Effect.fnUntraced(function*(request: Omit<Pool.Request, "count">, only: string) {
  const planted = bugsOf(request.subject)
  const bugs = planted.filter(({ name }) => name.includes(only))
  if (bugs.length === 0) {
    yield* Console.error(`no planted bug has "${only}" in its name:\n  ${planted.map(({ name }) => name).join("\n  ")}`)
    return yield* fail
  }
  if ((yield* Bugs.search(bugs, request)).missed.length > 0) yield* fail
})

const positive = (flag: Flag.Flag<number>, name: string): Flag.Flag<number> =>
  Flag.filter(flag, (value) => value > 0, () => `--${name} must be more than 0`)

const sim = Command.make(
  "sim",
  {
    seeds: positive(
      Flag.Int("seeds").pipe(Flag.withDescription(`Number of seeds to run (default: ${seedsDefault})`)),
      "seeds"
    ).pipe(Flag.optional),
    from: Flag.Int("from").pipe(Flag.withDescription("First seed"), Flag.withDefault(1)),
    seed: Flag.Int("seed").pipe(Flag.withDescription("Run one seed, with a line per event"), Flag.optional),
    minutes: positive(
      Flag.Finite("minutes").pipe(Flag.withDescription("Fill this time with all planted bugs and with new seeds")),
      "minutes"
    ).pipe(Flag.optional),
    cover: Flag.Boolean("cover").pipe(
      Flag.withDescription("With --seeds: fail unless each fault has occurred and each rule was checked"),
      Flag.withDefault(false)
    ),
    gossip: Flag.Boolean("gossip").pipe(
      Flag.withDescription("Simulate gossip and grants instead of Raft"),
      Flag.withDefault(false)
    ),
    actors: Flag.Boolean("actors").pipe(
      Flag.withDescription("Simulate actors, entities and workflows on runners"),
      Flag.withDefault(false)
    ),
    shrink: Flag.Boolean("shrink").pipe(
      Flag.withDescription("With --seed: find the faults that the failure needs"),
      Flag.withDefault(false)
    ),
    planted: Flag.Boolean("planted").pipe(
      Flag.withDescription("Plant each known bug, and show how many seeds it takes to find it"),
      Flag.withDefault(false)
    ),
    only: Flag.String("only").pipe(
      Flag.withDescription("With --planted: only bugs whose names contain this text"),
      Flag.withDefault("")
    ),
    without: Flag.String("without").pipe(
      Flag.withDescription(`Leave out some of: ${Options.parts.join(", ")}`),
      Flag.withDefault(""),
      Flag.filterMap(
        (text) => {
          const items = text.split(",").filter((item) => item !== "")
          return items.every(isPart) ? Option.some(items.filter(isPart)) : Option.none()
        },
        (text) => `--without takes ${Options.parts.join(", ")}, separated by commas, not "${text}"`
      )
    ),
    workers: positive(
      Flag.Int("workers").pipe(
        Flag.withDescription("Number of worker processes"),
        Flag.withDefault(Os.availableParallelism())
      ),
      "workers"
    )
  },
  Effect.fnUntraced(function*(options) {
    const { actors, from, gossip, seed, seeds, without, workers } = options
    if (actors && gossip) {
      yield* Console.error("--actors and --gossip are different simulations: give one of them")
      return yield* fail
    }
    const subject: Subject = actors ? "actors" : gossip ? "gossip" : undefined
    if (subject !== undefined && (options.shrink || without.length > 0)) {
      yield* Console.error(`--shrink and --without are only for Raft: use --${subject} --seed N for a trace`)
      return yield* fail
    }
    if (options.shrink && Option.isNone(seed)) {
      yield* Console.error("--shrink needs a seed that fails: use --seed N --shrink")
      return yield* fail
    }
    if (options.only !== "" && !options.planted) {
      yield* Console.error("--only selects planted bugs: use --planted --only TEXT")
      return yield* fail
    }
    if (Option.isSome(options.minutes)) {
      if (
        Option.isSome(seeds) || Option.isSome(seed) || from !== 1 || without.length > 0 || options.planted ||
        options.cover
      ) {
        yield* Console.error("--minutes chooses its own seeds: combine it only with --workers, --gossip or --actors")
        return yield* fail
      }
      const subjects = subject === undefined ? all : [subject]
      if (!(yield* Exploration.run(subjects, options.minutes.value * 60_000, workers))) yield* fail
      return
    }
    if (options.planted) {
      if (Option.isSome(seeds) || Option.isSome(seed)) {
        yield* Console.error(
          `--planted takes up to ${Bugs.seedsMax} seeds for each bug, and needs no --seeds or --seed`
        )
        return yield* fail
      }
      return yield* plantedBugs({ from, without, workers, subject }, options.only)
    }
    if (Option.isNone(seed)) {
      return yield* many({
        from,
        count: Option.getOrElse(seeds, () => seedsDefault),
        without,
        workers,
        subject
      }, options.cover)
    }
    return yield* options.shrink ? shrink(seed.value, without) : one(seed.value, without, subject)
  })
).pipe(
  Command.withDescription("Runs whole clusters in virtual time, with faults, each from one seed"),
  Command.withExamples([
    { command: "sim --seeds 2000 --from 1", description: "Many seeds, over all cores" },
    { command: "sim --minutes 30", description: "All planted bugs, and new seeds of all three simulations" },
    { command: "sim --seed 42", description: "One seed again, with its trace" },
    { command: "sim --planted", description: "Test the simulator with bugs that it has to find" },
    { command: "sim --gossip --seeds 50", description: "Gossip, with dishonest members" },
    { command: "sim --actors --seeds 50", description: "Actors and workflows, with faults of runners" },
    { command: "sim --seed 42 --shrink", description: "The faults that its failure needs" }
  ])
)

Command.run(sim, { version: createRequire(import.meta.url)("../package.json").version }).pipe(
  Effect.provide(NodeServices.layer),
  NodeRuntime.runMain
)
