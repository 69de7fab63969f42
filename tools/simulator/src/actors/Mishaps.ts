/** Runs that fail, and a hook for trouble that is slow and fails too. */
import { Actors, Workflows } from "@dkv/hosting"
import { Effect, type Layer, Schema } from "effect"
import { Workflow } from "effect/workflow"
import type { Ledger } from "./Ledger.ts"
import { below, insist } from "./Load.ts"

const Mishap = Workflow.make("Mishap", {
  payload: { id: Schema.String },
  error: Schema.String,
  idempotencyKey: ({ id }) => id
})

/** The mishaps of one seed. Mutable. */
export class Mishaps {
  /** By run, the keys of the reports that the hook has taken. */
  readonly reports = new Map<string, Set<string>>()
  private readonly ledger: Ledger

  constructor(ledger: Ledger) {
    this.ledger = ledger
  }

  /** One step of a caller. */
  step(id: string): Effect.Effect<void, unknown, Actors.Services> {
    this.reports.set(id, new Set())
    return Effect.asVoid(insist(Effect.ignore(Mishap.execute({ id }))))
  }

  check(): void {
    for (const [id, { size }] of this.reports) this.ledger.check("reported", size === 1, () => `${id} has ${size} keys`)
  }
}

export const hook = ({ reports }: Mishaps): Layer.Layer<never, never, Actors.Services> =>
  Actors.onTrouble(Effect.fnUntraced(function*({ id, key, status }) {
    yield* Effect.sleep(yield* below(1000))
    if ((yield* below(4)) === 0) return yield* Effect.fail("the desk is closed")
    if (status === "failed") reports.get(id)?.add(key)
  }))

export const layer: Layer.Layer<never, never, Actors.Services> = Mishap.toLayer(() =>
  Effect.andThen(Workflows.step("try", Effect.sleep(100)), Effect.fail("it has failed"))
)
