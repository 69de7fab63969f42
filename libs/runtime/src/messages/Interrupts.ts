/**
 * `Sharding` delivers messages one at a time, and waits while an entity starts. A workflow starts with a lookup of its interrupt, so
 * each would hold up all messages of its runner for a round trip. One read before a batch of deliveries answers those lookups.
 *
 * An answer holds until the next batch, while the same lock is held. So it has every interrupt that an owner has handled, and a start
 * needs no others. A run that exits also looks for an interrupt that was not delivered, so it always reads the store.
 */
import { Effect, Option, Predicate } from "effect"
import { WorkflowEngine } from "effect/workflow"
import type { Delivery } from "../inbox/Mailboxes.ts"
import type { Fences, Lock } from "../store/Commits.ts"
import * as Layout from "../store/Layout.ts"
import type { Store } from "../store/Store.ts"
import * as Workflows from "./Workflows.ts"

export interface Interrupts {
  /** Runs before each batch. */
  readonly readAhead: (deliveries: ReadonlyArray<Delivery>) => Effect.Effect<void>
  /** Whether a workflow that starts may take the interrupt with this key as missing. */
  readonly isMissing: (key: string) => Effect.Effect<boolean>
}

/** Moves interrupts to the front. Otherwise a workflow that has waited in a backlog would start an activity before it sees its interrupt. */
export const first = (deliveries: ReadonlyArray<Delivery>): Array<Delivery> => [
  ...deliveries.filter(isInterrupt),
  ...deliveries.filter((delivery) => !isInterrupt(delivery))
]

const isInterrupt = ({ envelope }: Delivery): boolean =>
  envelope._tag === "Request" && envelope.tag === "deferred" && Workflows.isWorkflow(envelope.address) &&
  Predicate.hasProperty(envelope.payload, "name") && envelope.payload.name === Workflows.interruptSignal

export const make = ({ client, layout }: Store, fences: Fences): Interrupts => {
  let missing = new Map<string, Lock>()
  return {
    readAhead: (deliveries) =>
      Effect.suspend(() => {
        missing.clear()
        const wanted = new Map<string, Lock>()
        for (const { envelope } of deliveries) {
          const { address } = envelope
          // The request of an activity comes from a workflow that runs already.
          if (envelope._tag !== "Request" || envelope.tag === "activity" || !Workflows.isWorkflow(address)) continue
          const lock = fences.held(Layout.shardOf(address))
          if (lock !== undefined) wanted.set(layout.keyed(address, "deferred", Workflows.interruptSignal), lock)
        }
        // A single workflow gains nothing, and may be in memory already.
        return wanted.size < 2 ? Effect.void : Effect.match(client.getMany([...wanted.keys()]), {
          onSuccess: ({ kvs }) => void (missing = new Map([...wanted].filter((_, at) => Option.isNone(kvs[at]!)))),
          // Each lookup then reads for itself, and deals with its own failure.
          onFailure: () => {}
        })
      }),
    isMissing: (key) =>
      Effect.map(Effect.serviceOption(WorkflowEngine.WorkflowInstance), (run) => {
        const lock = missing.get(key)
        return Option.isNone(run) && lock !== undefined && fences.held(lock.shard) === lock
      })
  }
}
