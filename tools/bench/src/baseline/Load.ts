/** A load that is measured in turns with the baseline. Its functions run in the process of `caller.ts`. */
import type { Application } from "@dkv/hosting/promise"
import { setTimeout } from "node:timers/promises"
import { rate } from "../calls/Load.ts"
import * as Limits from "../Limits.ts"
import type { Operation } from "../serve/Operations.ts"
import type { Setup } from "../serve/Replicas.ts"

export interface Load {
  readonly title: string
  /** Loads with the same object share their replicas. */
  readonly replicas: Setup & { readonly count: 1 | 3 }
  readonly measure: (turn: Turn) => Promise<Figure>
}

export interface Turn {
  readonly app: Application
  readonly endpoints: ReadonlyArray<string>
  readonly millis: number
}

export interface Figure {
  /** Operations per second. */
  readonly value: number
  /** All operations of the turn. They share its CPU time. */
  readonly count: number
}

/** Each caller repeats the operation for the time of the turn. */
export const steady = async (
  { millis }: Pick<Turn, "millis">,
  callers: number,
  operation: Operation
): Promise<Figure> => {
  let count = 0
  const value = await rate({ actors: Limits.actorEntities, callers, millis }, (id) => (count++, operation(id)))
  return { value, count }
}

export const until = async (what: string, isReached: () => Promise<boolean>): Promise<void> => {
  const deadline = performance.now() + Limits.actorStartMillis
  while (!await isReached()) {
    if (performance.now() > deadline) throw new Error(`the caller has waited in vain until ${what}`)
    await setTimeout(Limits.pollMillis)
  }
}
