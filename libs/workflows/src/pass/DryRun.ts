/** Replays a journal as its owner would, but no step works and nothing is stored. A step without a result just waits. */
import { Context, Effect, Scheduler, Scope } from "effect"
import * as Values from "../large/Values.ts"
import type { Lock } from "@dkv/shards/storage/Commits"
import type { Definition } from "../body/Body.ts"
import type { Task, Work } from "../body/Task.ts"
import type { Input } from "../core/Input.ts"
import type { Outcome } from "../core/Phase.ts"
import type * as Exits from "../journal/Exits.ts"
import type * as Format from "../journal/Format.ts"
import type { Journal } from "../journal/Journal.ts"
import type { Limiter } from "../limits/Limiter.ts"
import { IdleRunMillis } from "./Eviction.ts"
import { type Owner, Pass } from "./Pass.ts"
import type { SourceLines } from "./SourceLines.ts"
import * as Guards from "../core/Guards.ts"
import * as KeptFrames from "../body/KeptFrames.ts"
import * as Globals from "../turns/Globals.ts"

export interface Ended {
  readonly outcome: Exclude<Outcome, { readonly _tag: "Again" }>
  /** That of the body, or of the whole run once its finalizers have ended. */
  readonly exit: Exits.Any | undefined
  /** The steps without a result that the body has come to. */
  readonly open: ReadonlyArray<Format.Entry>
}

/** A body needs a few passes at most, unless each one takes another way. */
const passesMax = 100

/** It changes the journal. `lines` gets the operations that the body asks for. */
export const run = Effect.fnUntraced(
  function*(definition: Definition, journal: Journal, lines?: SourceLines): Effect.fn.Return<Ended> {
    const context = Context.add(definition.context, IdleRunMillis, 0)
    Globals.patch()
    KeptFrames.probe()
    const pacing = Context.get(context, Scheduler.Scheduler)
    const lock: Lock = { shard: "", key: "", revision: 0, scope: Scope.makeUnsafe() }
    const dependencies = { context, definition, lease, limiter, lock, pacing }
    const guards = new Guards.Search()
    for (let passes = 0; passes < passesMax; passes++) {
      const pass = new DryPass(dependencies, journal, {
        assumed: guards.assumed,
        followsCrash: false,
        replaysAtEnd: false
      })
      // A run that fits no other answers of its guards is blocked for the first reason.
      if (guards.assumed.size === 0) pass.lines = lines

      const end = yield* pass.run(ownerOf(pass), () => {})
      const outcome = guards.after(end._tag === "Asleep" ? { _tag: "Suspended" } : end, pass.state)
      const ended = { exit: pass.body.exit, open: pass.state.waits.entries }
      pass.abandon(outcome)
      if (outcome._tag !== "Again") return { ...ended, outcome }
    }
    const reason = `its body has not come to rest in ${passesMax} replays`
    return { outcome: { _tag: "Blocked", reason }, exit: undefined, open: [] }
  }
)

/** All work reaches the core with an `Ask`, so none can get past this.  */
class DryPass extends Pass {
  lines: SourceLines | undefined

  override input(input: Input): void {
    if (input._tag !== "Ask") return super.input(input)

    const task = input.request as Task
    this.lines?.note(task, this.body.style)
    const request: Task = task.work === undefined ? task : { ...task, work: wait }
    super.input({ ...input, request })
  }
}

const wait: Work = (job) => {
  job.end({ _tag: "Wait", until: undefined })
  return () => {}
}

const lease = { isCertain: () => true, untilCertain: Effect.void }

const limiter: Limiter = {
  enter: (_, { key }) => Effect.succeed({ isReserved: true, at: 0, waitsFor: key }),
  release: () => Effect.void
}

const ownerOf = ({ dependencies: { pacing }, state: { journal } }: Pass): Owner => {
  const commits = pacing.makeDispatcher()
  const ignore = (): void => {}
  return {
    // Such a run leaves as soon as it only waits.
    isCrowded: () => true,
    note: (_note, _appended, done) => commits.scheduleTask(done, 0),
    store: (_entry, _own, done) => commits.scheduleTask(() => done("committed"), 0),
    append: ignore,
    pack: (value) => Effect.succeed(Values.pack(value)!),
    keep: () => Effect.void,
    onReplayed: ignore,
    markUndoing: ({ finalizers }, failure) =>
      Effect.sync(() => {
        const hasCompensations = !finalizers.isEmpty || journal.hasCleanupSteps
        journal.head = { status: "running", ...journal.head, undoing: { hasCompensations, failure } }
      })
  }
}
