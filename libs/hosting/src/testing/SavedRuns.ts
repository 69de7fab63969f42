/** Gives a test a run that `dkvctl workflows save` has written. `docs/guides/workflows/debugging.md` is the manual. */
import * as TextFile from "@dkv/base/TextFile"
import { ActorsError, Workflows } from "@dkv/runtime"
import { Actors, type RegisteredWorkflows, SavedRunReplay, SavedRunImport, RuntimeClock } from "@dkv/runtime/internal"
import { SavedRun } from "@dkv/runtime/internal/admin"
import { Clock, Context, Effect, Result } from "effect"
import { readFile, stat } from "node:fs/promises"
import type { Timeline } from "./Timeline.ts"

export type File = string | URL

export interface ReplayOptions {
  /** The number of an earlier round of `continueWith`, as `show` has it. Default: the last round. */
  readonly round?: number | undefined
}

export interface LoadOptions extends ReplayOptions {
  /** The first step that runs again. Without it, all finished steps keep their results. */
  readonly from?: string | undefined
}

/** The saved runs of one test. */
export class SavedRuns {
  readonly definitions: Map<string, RegisteredWorkflows.Definition> = new Map()
  private readonly timeline: Timeline

  constructor(timeline: Timeline) {
    this.timeline = timeline
  }

  /** The replay has a clock of its own, which stands at the time of the file. */
  replay(file: File, { round }: ReplayOptions): Effect.Effect<SavedRunReplay.Replayed, ActorsError> {
    return Effect.flatMap(this.open(file, round), ({ definition, saved }) => {
      const context = definition.context.pipe(
        Context.add(Clock.Clock, standingAt(saved.stoppedMillis)),
        Context.add(RuntimeClock.Skipping, undefined)
      )
      return Effect.setContext(SavedRunReplay.replay({ ...definition, context }, saved), context)
    })
  }

  /** Returns the run when the program is idle again. */
  load(file: File, { from, round }: LoadOptions): Effect.Effect<Workflows.Details, ActorsError, Actors> {
    return Effect.gen({ self: this }, function*() {
      const { definition, id, saved } = yield* this.open(file, round)
      yield* RuntimeClock.unskipped(SavedRunImport.restore(yield* Actors, definition, saved, from))
      yield* this.timeline.skip(0)
      return yield* Effect.orDie(Workflows.show(definition.workflow, id))
    })
  }

  private open(file: File, round: number | undefined) {
    return Effect.flatMap(read(file, round), (saved) => {
      const { executionId: id, workflowName: name } = SavedRun.referenceOf(saved)
      const definition = this.definitions.get(name)
      return definition === undefined
        ? refuse(file, `has a run of the workflow ${name}, which this test lacks: add it to the program`)
        : Effect.succeed({ definition, id, saved })
    })
  }
}

const read = Effect.fnUntraced(
  function*(file: File, round: number | undefined): Effect.fn.Return<SavedRun.SavedRun, ActorsError> {
    if (typeof file !== "string" && !(file instanceof URL)) {
      return yield* new ActorsError({ message: `a saved run is a file: give its path, such as "order-17.json"` })
    }
    const onDisk = <A>(call: () => Promise<A>): Effect.Effect<A, ActorsError> =>
      Effect.tryPromise({ try: call, catch: (error) => refuse(file, `cannot be read: ${(error as Error).message}`) })
    const { size } = yield* onDisk(() => stat(file))
    if (size > SavedRun.bytesMax) {
      return yield* refuse(file, `is no saved run: it has ${size} bytes, and the limit is ${SavedRun.bytesMax}`)
    }
    const text = TextFile.decode(yield* onDisk(() => readFile(file)))
    if (text === undefined) return yield* refuse(file, TextFile.notText)
    return yield* SavedRun.parse(text).pipe(
      Result.flatMap((saved) => round === undefined ? Result.succeed(saved) : SavedRun.atRound(saved, round)),
      Result.mapError((why) => refuse(file, why)),
      Effect.fromResult,
      Effect.flatMap(SavedRun.rehash)
    )
  }
)

const refuse = (file: File, why: string): ActorsError => new ActorsError({ message: `${String(file)} ${why}` })

/** No sleep of the run becomes due during its replay. */
const standingAt = (millis: number): Clock.Clock => {
  const nanos = BigInt(Math.floor(millis)) * 1_000_000n
  return {
    currentTimeMillisUnsafe: () => millis,
    currentTimeMillis: Effect.succeed(millis),
    currentTimeNanosUnsafe: () => nanos,
    currentTimeNanos: Effect.succeed(nanos),
    monotonicTimeNanosUnsafe: () => nanos,
    monotonicTimeNanos: Effect.succeed(nanos),
    sleep: () => Effect.never
  }
}
