/**
 * Short runs of quick steps, each started by an `execute` that waits. Most of them start directly, and keep their steps in the shared
 * journal until they end. Each attempt of a step returns a new number, so a result that is lost shows in the next replay.
 */
import { Actors, Workflows } from "@dkv/hosting"
import { Client } from "@dkv/client"
import { patiently } from "@dkv/runtime/internal"
import { Effect, Exit, Layer, Option, Random, Schema, Stream } from "effect"
import { Entity } from "effect/cluster"
import { Activity, Workflow } from "effect/workflow"
import type { Ledger } from "./Ledger.ts"
import { below, insist } from "./Load.ts"

/** A flaky step fails once, so it has two entries. A slow one may outlast the youth of its run. */
const kinds = ["step", "step", "step", "step", "activity", "activity", "activity", "flaky", "slow"] as const

/** The errands that start together. Their steps take no time, so they end in one commit, and share a list. */
const crowdSize = 6

const definition = {
  payload: { id: Schema.String, steps: Schema.Array(Schema.Literals([...kinds, "instant", "nap"])) },
  success: Schema.Array(Schema.Int),
  idempotencyKey: ({ id }: { readonly id: string }) => id
}
const Errand = Workflow.make("Errand", definition)

/** It is removed as soon as it has finished. A second `execute` would begin a new run, so each gets only one. */
const BriefErrand = Workflow.make("BriefErrand", definition)

type Payload = typeof Errand.payloadSchema.Type

/** The errands of one seed. Mutable. */
export class Errands {
  /** By errand, the results that a later step has followed. */
  readonly results = new Map<string, Array<number>>()
  attempts = 0
  readonly ledger: Ledger

  constructor(ledger: Ledger) {
    this.ledger = ledger
  }

  /** One step of a caller. */
  step(id: string): Effect.Effect<void, unknown, Actors.Services> {
    return Effect.gen({ self: this }, function*() {
      if ((yield* below(4)) === 0) return yield* this.crowd(id)
      const payload = { id, steps: (yield* Random.shuffle(kinds)).slice(0, 2 + (yield* below(4))) }
      this.results.set(id, [])
      if ((yield* below(3)) === 0) {
        const exit = yield* Effect.exit(BriefErrand.execute(payload))
        // After an outage, the run may have finished and gone with its result.
        if (Exit.isFailure(exit) && String(exit).includes("is no longer in the store")) return
        return this.checkAnswer(payload, yield* exit)
      }
      const execute = Effect.map(insist(Errand.execute(payload)), (answer) => this.checkAnswer(payload, answer))
      const second = (yield* below(3)) === 0 ? execute : this.show(id)
      const watched = Effect.raceFirst(execute, Effect.forever(Effect.delay(this.listRunning(id), 1000)))
      yield* Effect.all([watched, Effect.delay(second, yield* below(500))], { concurrency: 2 })

      if ((yield* below(6)) === 0) yield* execute
    })
  }

  /** A run that is woken again and again, so that it is often in memory when its timer fires. */
  stroll(id: string): Effect.Effect<void, unknown, Actors.Services> {
    return Effect.gen({ self: this }, function*() {
      const payload: Payload = { id, steps: ["nap", "instant", "instant", "nap", "instant", "instant"] }
      this.results.set(id, [])
      const resume = Errand.resume(yield* Errand.executionId(payload))
      const waking = Effect.forever(Effect.flatMap(below(400), (millis) => Effect.delay(resume, millis)))
      this.checkAnswer(payload, yield* Effect.raceFirst(insist(Errand.execute(payload)), waking))
    })
  }

  private crowd(name: string): Effect.Effect<void, unknown, Actors.Services> {
    const one = (id: string) => {
      const payload: Payload = { id, steps: ["instant", "instant"] }
      this.results.set(id, [])
      const execute = Effect.map(insist(Errand.execute(payload)), (answer) => this.checkAnswer(payload, answer))
      return Effect.andThen(Effect.all([execute, this.list(id)], { concurrency: 2 }), this.list(id))
    }
    const ids = Array.from({ length: crowdSize }, (_, at) => `${name}.${at}`)
    return Effect.andThen(Effect.forEach(ids, one, { concurrency: "unbounded" }), this.purge(ids[0]!))
  }

  /** A run whose step has begun is in the list once, whether it runs or has finished. */
  private list(id: string): Effect.Effect<void, never, Actors.Services> {
    return Effect.gen({ self: this }, function*() {
      yield* Effect.sleep(yield* below(30))
      const hasBegun = this.results.get(id)!.length > 0
      const ids = [yield* Errand.executionId({ id, steps: [] })]
      const page = yield* Effect.option(Workflows.list({ name: Errand._tag, ids, limit: 1000 }))
      if (Option.isNone(page) || page.value.next !== undefined) return
      const count = page.value.items.length
      this.ledger.note("listed", count === 1 || (count === 0 && !hasBegun), () => `${id} is listed ${count} times`)
    })
  }

  /** That also holds after a crash has ended its youth. A run may be suspended in a backoff, and wake between the two reads. */
  private listRunning(id: string): Effect.Effect<void, never, Actors.Services> {
    return Effect.gen({ self: this }, function*() {
      if (this.results.get(id)!.length === 0) return
      const seen = yield* Effect.option(
        Effect.all([
          Workflows.list({ name: Errand._tag, statuses: ["running", "suspended"], limit: 1000 }),
          Workflows.show(Errand, id)
        ])
      )
      if (Option.isNone(seen)) return
      const [{ items }, { status }] = seen.value
      const isListed = status !== "running" || items.some(({ key }) => key === id)
      this.ledger.note("listed", isListed, () => `${id} is running, and is not listed`)
    })
  }

  private purge(id: string): Effect.Effect<void, never, Actors.Services> {
    return Effect.gen({ self: this }, function*() {
      if (Exit.isFailure(yield* Effect.exit(Workflows.repair(Errand, id, { action: "purge" })))) return
      const { client, layout } = (yield* Actors.Actors).store
      const executionId = yield* Errand.executionId({ id, steps: [] })
      for (const prefix of [layout.sharedJournal, layout.sharedLists]) {
        const all = yield* patiently(Stream.runCollect(client.stream({ prefix })))
        const left = all.find(({ value }) => Client.text(value).includes(executionId))
        this.ledger.note("purged", left === undefined, () => `${Client.keyText(left!.key)} still has ${id}`)
      }
    })
  }

  private show(id: string): Effect.Effect<void, never, Actors.Services> {
    return Effect.gen({ self: this }, function*() {
      const results = [...this.results.get(id)!]
      const steps = yield* Effect.match(Workflows.show(Errand, id), {
        onSuccess: ({ steps }) => steps,
        onFailure: (error) => "reason" in error && error.reason === "NotFound" ? [] : undefined
      })
      if (steps === undefined) return
      for (const [at, result] of results.entries()) {
        const isShown = steps.some((step) => step.name.startsWith(`step${at}`) && step.result === result)
        this.ledger.note("shown", isShown, () => `${id} has got ${results}, and shows ${JSON.stringify(steps)}`)
      }
    })
  }

  private checkAnswer({ id, steps }: Payload, answer: ReadonlyArray<number>): void {
    const results = this.results.get(id)!
    // No later step has followed the last one. But once a caller has its result, it must not run again.
    results[steps.length - 1] ??= answer.at(-1)!
    const isOwn = answer.join() === results.join()

    this.ledger.note("answer", isOwn, () => `${id} has got ${results}, and its caller ${answer}`)
  }
}

export const layer = (errands: Errands): Layer.Layer<never, never, Actors.Services> => {
  const run = (payload: Payload) => body(errands, payload)
  return Layer.merge(Errand.toLayer(run), Workflows.configure(BriefErrand, { retention: 0 }).toLayer(run))
}

const body = (errands: Errands, { id, steps }: Payload) => {
  const got: Array<number> = []
  return Effect.forEach(steps, (kind, at) => {
    const name = `step${at}`
    const execute = work(errands, id, [...got], kind === "slow" ? 1500 : kind === "instant" || kind === "nap" ? 0 : 200)
    const step = kind === "activity"
      ? Activity.make({ name, success: Schema.Int, execute })
      : Workflows.step(name, ({ attempt }) => kind === "flaky" && attempt === 1 ? Effect.die("it is flaky") : execute, {
        success: Schema.Int,
        retry: { delay: 20 }
      })
    return Effect.map(
      kind === "nap" ? Effect.andThen(Workflows.sleep(`nap${at}`, 600), step) : step,
      (result) => got[at] = result
    )
  })
}

const work = Effect.fnUntraced(function*(errands: Errands, id: string, got: ReadonlyArray<number>, millisMax: number) {
  const at = got.length
  for (const [index, result] of got.entries()) {
    const first = errands.results.get(id)![index] ??= result
    errands.ledger.note(
      "kept",
      result === first,
      () => `step${index} of ${id} has returned ${first}, and then ${result}`
    )
  }
  // A runner that has lost its shard may still begin a step. It cannot commit the result.
  const isRepeated = errands.results.get(id)![at] !== undefined && (yield* isOwner)
  errands.ledger.note("kept", !isRepeated, () => `step${at} of ${id} runs again`)
  if (millisMax > 0) yield* Effect.sleep(yield* below(millisMax))

  return ++errands.attempts
})

/** Whether the store shows this runner as the owner of the present run. */
const isOwner = Effect.gen(function*() {
  const { client, layout } = (yield* Actors.Actors).store
  const { shardId } = Option.getOrThrow(yield* Effect.serviceOption(Entity.CurrentAddress))
  const { host, port } = Option.getOrThrow(yield* Effect.serviceOption(Entity.CurrentRunnerAddress))
  const owner = yield* Effect.option(client.getString(`${layout.locks}${shardId.group}:${shardId.id}`))
  return Option.contains(Option.flatten(owner), `${host}:${port}`)
})
