/** Runs with a large payload, a large step, a large event and a large result. Each attempt of the step returns another value. */
import { Client } from "@dkv/client"
import { type Actors, Workflows } from "@dkv/hosting"
import { Effect, type Layer, Schema, Stream } from "effect"
import { DurableDeferred, Workflow } from "effect/workflow"
import type { Ledger } from "./Ledger.ts"
import { below, insist } from "./Load.ts"

const Dossier = Workflow.make("Dossier", {
  payload: { id: Schema.String, text: Schema.String },
  success: Schema.String,
  idempotencyKey: ({ id }) => id
})

const Annex = DurableDeferred.make("Annex", { success: Schema.String })

/** It takes five parts. */
const large = (text: string): string => `${text}|`.padEnd(1_100_000, text)
const titleOf = (text: string): string => text === large(text.split("|")[0]!) ? text.split("|")[0]! : "damaged"

/** The dossiers of one seed. Mutable. */
export class Dossiers {
  attempts = 0
  private readonly ids = new Set<string>()
  private readonly ledger: Ledger

  constructor(ledger: Ledger) {
    this.ledger = ledger
  }

  /** One step of a caller. */
  step(id: string): Effect.Effect<void, unknown, Actors.Services> {
    return Effect.gen({ self: this }, function*() {
      const payload = { id, text: large(id) }
      const executionId = yield* Dossier.executionId(payload)
      const token = DurableDeferred.tokenFromExecutionId(Annex, { workflow: Dossier, executionId })
      const annex = insist(DurableDeferred.succeed(Annex, { token, value: large(`annex of ${id}`) }))
      this.ids.add(executionId)
      const [answer] = yield* Effect.all(
        [insist(Dossier.execute(payload)), Effect.delay(annex, yield* below(1000))],
        { concurrency: 2 }
      )
      const isWhole = new RegExp(`^${id}, draft \\d+, annex of ${id}$`).test(titleOf(answer))
      this.ledger.note("whole", isWhole, () => `${id} has the result ${titleOf(answer)}`)
    })
  }

  /** Each run has its four values, and nothing else is left. */
  readonly check: Effect.Effect<void, unknown, Client.Client> = Effect.gen({ self: this }, function*() {
    const client = yield* Client.Client
    for (const [folder, count] of [["large", 4], ["part", 20]] as const) {
      const all = yield* Stream.runCollect(client.stream({ prefix: `actors/${folder}/`, keysOnly: true }))
      for (const id of this.ids) {
        const { length } = all.filter(({ key }) => Client.keyText(key).includes(id))
        this.ledger.check("swept", length === count, () => `${id} has ${length} keys below ${folder}/`)
      }
    }
  })
}

export const layer = (dossiers: Dossiers): Layer.Layer<never, never, Actors.Services> =>
  Dossier.toLayer(Effect.fnUntraced(function*({ text }) {
    const write = Effect.sync(() => large(`draft ${++dossiers.attempts}`))
    const draft = yield* Workflows.step("draft", write, { success: Schema.String })
    const annex = yield* DurableDeferred.await(Annex)
    return large([text, draft, annex].map(titleOf).join(", "))
  }))
