/**
 * Schedules that are due each second, while callers pause, resume and backfill one of them. Retention removes each run soon after its
 * end. So a time that starts twice is a new run, and shows in its step key.
 */
import { type Actors, Schedules, Workflows } from "@dkv/hosting"
import { Clock, Effect, Layer, Schedule, Schema } from "effect"
import { Workflow } from "effect/workflow"
import type { Ledger } from "./Ledger.ts"
import { below } from "./Load.ts"

const Tick = Workflow.make("Tick", {
  payload: { key: Schema.String, due: Schema.String },
  idempotencyKey: ({ key }) => key
})

/** `slow` is mostly behind, and the next release leaves out its odd seconds. */
const names = ["slow", "eager", "operated"] as const
type Name = (typeof names)[number]

/** The schedules of one seed. Mutable. */
export class Timetable {
  private readonly ledger: Ledger
  private readonly isDeployed: boolean
  /** By schedule and due time, the key of its step. */
  private readonly runs: Record<Name, Map<number, string>> = { slow: new Map(), eager: new Map(), operated: new Map() }
  /** All times between these two must run. */
  private from = 0
  private until: number | undefined

  constructor(ledger: Ledger, isDeployed: boolean) {
    this.ledger = ledger
    this.isDeployed = isDeployed
  }

  layer(release: "first" | "next"): Layer.Layer<never, never, Actors.Services> {
    return Layer.mergeAll(
      Workflows.configure(Tick, { retention: 0 }).toLayer(({ due, key }) =>
        Workflows.step("work", (attempt) => this.work(key.split("/")[0] as Name, Date.parse(due), attempt.key))
      ),
      Schedules.layer("slow", { workflow: Tick, every: release === "first" ? 1000 : 2000 }),
      Schedules.layer("eager", { workflow: Tick, cron: "* * * * * *", overlap: "allow" }),
      Schedules.layer("operated", { workflow: Tick, every: 1000 })
    )
  }

  readonly setup: Effect.Effect<void, unknown, Actors.Services> = Effect.gen({ self: this }, function*() {
    yield* Effect.retry(Effect.forEach(names, Schedules.show), Schedule.spaced(100))
    this.from = 1000 * Math.ceil(1 + (yield* Clock.currentTimeMillis) / 1000)
  })

  /** One step of a caller. A resume of a schedule that is not paused only writes its key, in a race with its actor. */
  readonly step: Effect.Effect<unknown, unknown, Actors.Services> = Effect.gen({ self: this }, function*() {
    yield* Effect.sleep(yield* below(1500))
    const actions = [
      Schedules.pause("operated"),
      Schedules.resume("operated"),
      Schedules.backfill("operated", { from: this.from - 5000 }),
      Schedules.resume("eager")
    ]
    yield* actions[yield* below(actions.length)]!
  })

  readonly check: Effect.Effect<void, unknown, Actors.Services> = Effect.gen({ self: this }, function*() {
    const until = this.until ??= yield* this.fillPauses
    const { everyMillis } = yield* Schedules.show("slow")
    this.ledger.check("declared", everyMillis === (this.isDeployed ? 2000 : 1000), () => `slow has ${everyMillis} ms`)
    for (const name of names) {
      for (let due = this.from; due <= until; due += 1000) {
        const mayLack = name === "slow" && this.isDeployed && due % 2000 !== 0
        this.ledger.check("gap", mayLack || this.runs[name].has(due), () => `${name} has no run at ${due}`)
      }
    }
    this.ledger.checkNotes()
  })

  /** Returns the time up to which no pause is left. */
  private readonly fillPauses = Effect.gen({ self: this }, function*() {
    const now = yield* Clock.currentTimeMillis
    yield* Schedules.resume("operated")
    yield* Schedules.backfill("operated", { from: this.from - 5000 })
    return now
  })

  private work(name: Name, due: number, stepKey: string): Effect.Effect<void> {
    return Effect.gen({ self: this }, function*() {
      const runs = this.runs[name]
      const latest = Math.max(...runs.keys())
      const isInOrder = name !== "slow" || runs.has(due) || due > latest
      this.ledger.note("turn", isInOrder, () => `${name} runs ${due} after ${latest}`)
      this.ledger.note("repeat", (runs.get(due) ?? stepKey) === stepKey, () => `${name} runs ${due} again`)
      runs.set(due, stepKey)
      if (name === "slow" && this.until === undefined) yield* Effect.sleep(yield* below(3000))
    })
  }
}
