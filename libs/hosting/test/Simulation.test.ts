/** The simulation as a user has it. `tools/simulator` runs many seeds of it. */
import { assert, it } from "@effect/vitest"
import { Clock, Effect, Layer, Schema } from "effect"
import { Rpc } from "effect/rpc"
import { Actor } from "../src/index.ts"
import { Simulation } from "../src/simulation.ts"

const Counter = Actor.make("Counter", { state: Schema.Int, initial: 0, calls: [Rpc.make("Add")] })
const actors = Counter.toLayer((self) => ({ Add: () => self.set(self.state + 1) }))
const load = () => Counter.call("one").Add()
const small = { seed: 3, runners: 1, callers: 1, duration: 1000, runner: { sharding: { shardsPerGroup: 1 } } }

it.live("an invariant sees each commit, and its failure names the seed and replays", () =>
  Effect.gen(function*() {
    const seen: Array<number> = []
    const always = Effect.map(Counter.state("one"), (count) => seen.push(count) > 0 && count < 2)
    const error = yield* Effect.flip(Simulation.run({ actors, load, always }, { ...small, duration: 3000, faults: [] }))
    assert.match(error.message, /^seed 3: always is broken: at revision \d+, it is false/)
    assert.include(error.message, "{ seed: 3, seeds: 1, trace: console.log }")
    assert.deepStrictEqual([...new Set(seen)], [0, 1, 2])
  }))

it.live("a failure that does not replay says why", () =>
  Effect.gen(function*() {
    let steps = 0
    const dying = () => ++steps > 2 ? Effect.die("no luck") : load()
    const { message } = yield* Effect.flip(Simulation.run({ actors, load: dying }, small))
    assert.match(message, /the load has failed: .*no luck[^]*A second run of this seed was different/)
  }))

it.live("a killed runner runs no finalizer during its seed, and its actors go on", () =>
  Effect.gen(function*() {
    const counts = { starts: 0, ends: 0, endsAtLast: NaN, added: 0 }
    const counted = Effect.acquireRelease(Effect.sync(() => counts.starts++), () => Effect.sync(() => counts.ends++))
    const [report] = yield* Simulation.run(
      {
        actors: Layer.merge(actors, Layer.effectDiscard(counted)),
        load: () => Effect.map(load(), () => counts.added++),
        eventually: Effect.map(Counter.state("one"), (count) => {
          counts.endsAtLast = counts.ends
          return count === counts.added
        })
      },
      { ...small, duration: 5000, faults: ["kill runner"] }
    )
    assert.isAbove(report!.faults["kill runner"]!, 0)
    assert.deepStrictEqual([counts.endsAtLast, counts.ends], [0, 1 + report!.faults["kill runner"]!])
  }))

it.live("a faulty release is rolled back before the next one comes", () =>
  Effect.gen(function*() {
    const starts: Array<string> = []
    const release = (name: string) => Layer.merge(actors, Layer.effectDiscard(Effect.sync(() => starts.push(name))))
    const releases = { actors: release("first"), rolledBack: release("faulty"), next: release("next") }
    yield* Simulation.run({ ...releases, load }, { ...small, duration: 3000, faults: [] })
    assert.match(starts.join(), /^first,faulty,first,(next,first,)?next$/)
  }))

it.live("30 days pass under faults, and each timer fires on its day", () =>
  Effect.gen(function*() {
    const day = 86_400_000
    const Diary = Actor.make("Diary", { state: Schema.Array(Schema.Int), initial: [], calls: [Rpc.make("Note")] })
    const lines: Array<string> = []
    const [report] = yield* Simulation.run(
      {
        actors: Diary.toLayer((self) => ({
          Note: Effect.fnUntraced(function*() {
            yield* self.set([...self.state, Math.round(((yield* Clock.currentTimeMillis) - Date.UTC(2030, 0)) / day)])
            yield* self.timer("next").after("7 days").Note()
          })
        })),
        setup: Diary.call("ann").Note(),
        load: () => Effect.void,
        eventually: Effect.map(Diary.state("ann"), (days) => assert.deepStrictEqual(days, [0, 7, 14, 21, 28]))
      },
      { ...small, skip: "30 days", faults: ["crash runner"], trace: (line) => lines.push(line) }
    )
    assert.isAbove(report!.virtualMillis, 30 * day)
    assert.match(lines.join("\n"), /^\d{6,}\.\d+ crash runner/m)
  }))

it.live("no jump comes between a timer and its commit", () => {
  const [day, times] = [86_400_000, [] as Array<number>]
  const note = Effect.map(
    Clock.currentTimeMillis,
    (now) => void times.push(Math.round((now - Date.UTC(2030, 0)) / day))
  )
  // The second sleep ends just before the simulation would take the silence for rest.
  const late = Effect.sleep(day).pipe(Effect.andThen(Effect.sleep(299.9)), Effect.andThen(Counter.send("one").Add()))
  return Simulation.run(
    {
      actors: Layer.merge(Counter.toLayer(() => ({ Add: () => note })), Layer.effectDiscard(Effect.forkScoped(late))),
      load: () => Effect.void
    },
    { ...small, faults: [], skip: "30 days" }
  ).pipe(Effect.map(() => assert.deepStrictEqual(times, [1])))
})

it.live("a load that only fails proves nothing, and fails the seed", () =>
  Effect.gen(function*() {
    const { message } = yield* Effect.flip(Simulation.run({ actors, load: () => Effect.fail("no") }, small))
    assert.include(message, "the load has no effect")
  }))

it.live("a wrong option is refused", () =>
  Effect.gen(function*() {
    const refusal = (options: Simulation.Options) =>
      Effect.map(Effect.flip(Simulation.run({ actors, load }, options)), ({ message }) => message)
    assert.include(yield* refusal({ seeds: 0 }), "seeds must be an integer from 1")
    assert.include(yield* refusal({ duration: Infinity }), "duration must be finite")
    assert.include(yield* refusal({ skip: Infinity }), "skip must be finite")
    assert.include(yield* refusal({ faults: ["fire" as Simulation.Fault] }), "\"fire\" is no fault")
  }))

it.live(
  "a message that ends its process is named and pauses its inbox, and slow ones beside it are not",
  () =>
    Effect.gen(function*() {
      const Import = Actor.make("Import", { state: Schema.Boolean, initial: false, calls: [Rpc.make("Parse")] })
      const sound = ["a", "b", "c", "d"]
      const lines: Array<string> = []
      yield* Simulation.run(
        {
          actors: Import.toLayer((self) => ({
            Parse: () =>
              self.id === "bad" ? Effect.delay(Simulation.endProcess, 100) : Effect.delay(self.set(true), 1000)
          })).pipe(Layer.provide(Layer.effectDiscard(Effect.sleep(1500)))),
          setup: Effect.forEach(["bad", ...sound], (id) => Import.send(id).Parse()),
          load: () => Effect.void,
          eventually: Effect.map(
            Effect.forEach(sound, Import.state),
            (all) => all.every(Boolean) && lines.some((line) => line.includes("holds its paused inbox"))
          )
        },
        { seed: 1, runners: 1, callers: 1, duration: 1000, faults: [], trace: (line) => lines.push(line) }
      )
      assert.lengthOf(lines.filter((line) => line.includes("ends itself")), 5)
      assert.match(
        lines.filter((line) => line.includes("no further attempt")).join("\n"),
        /^.*Parse of Import "bad".*$/
      )
    }),
  120_000
)

it.live("a call that ends its process fails, and slow ones beside it do not", () =>
  Effect.gen(function*() {
    const Import = Actor.make("Import", { state: Schema.Null, initial: null, calls: [Rpc.make("Parse")] })
    const failures: Array<string> = []
    const parse = (id: string) =>
      Effect.catch(
        Import.call(id).Parse(undefined, { timeout: 100_000 }),
        ({ message }) => Effect.sync(() => failures.push(message))
      )
    yield* Simulation.run(
      {
        actors: Import.toLayer(({ id }) => ({
          Parse: () => id === "c" ? Effect.delay(Simulation.endProcess, 100) : Effect.sleep(1500)
        })),
        setup: Effect.forEach("abcde", parse, { concurrency: "unbounded" }),
        load: () => Effect.void
      },
      { seed: 1, runners: 1, callers: 1, duration: 1000, faults: [] }
    )
    assert.match(failures.join("\n"), /^Parse of Import "c".*its handler may end its process$/)
  }), 120_000)
