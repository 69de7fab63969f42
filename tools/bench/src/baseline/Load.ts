/** A load that is measured in turns with the baseline. Its functions run in the process of `caller.ts`. */
import type { Client } from "@dkv/client/promise"
import type { Application } from "@dkv/hosting/promise"
import { setTimeout } from "node:timers/promises"
import { rate } from "../calls/Load.ts"
import * as Limits from "../Limits.ts"
import type { Operation } from "../serve/Operations.ts"
import type { Setup } from "../serve/Replicas.ts"

export interface Load {
  /** `N` stands for the size. */
  readonly title: string
  readonly sizes?: ReadonlyArray<number>
  /** Default: operations per second. */
  readonly unit?: "ms"
  /** Loads with the same object share their replicas. */
  readonly replicas: Setup & { readonly count: 1 | 3 }
  /** With this, the runners work only during a turn. It runs before each. */
  readonly whileStopped?: (turn: Turn) => Promise<unknown>
  readonly measure: (turn: Turn) => Promise<Figure>
}

export interface Turn {
  readonly app: Application
  readonly client: Client
  readonly endpoints: ReadonlyArray<string>
  readonly size: number
  readonly millis: number
  /** The date before the runners were started, if they were stopped. */
  readonly begunAt: number
}

export interface Figure {
  /** In the unit of the load. */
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

/** The same with one caller. The value is the time of one operation. */
export const lone = async (turn: Turn, operation: Operation): Promise<Figure> => {
  const { count, value } = await steady(turn, 1, operation)
  return { value: 1000 / value, count }
}

/**
 * Measures from a date until the work that was due then has ended. `prepare` returns how to wait for that. The date depends on the
 * time that the last preparation took. If this one is late, the turn is repeated.
 */
export const atOnce = (prepare: (turn: Turn, dueAt: number) => Promise<() => Promise<unknown>>): Load["measure"] => {
  let millisEach = 1
  return async (turn) => {
    for (let count = turn.size;; count += turn.size) {
      const begunAt = Date.now()
      const dueAt = begunAt + Limits.preparedRestMillis + Math.ceil(turn.size * millisEach)
      const untilEnded = await prepare(turn, dueAt)
      const readyAt = Date.now()
      millisEach = Limits.preparationMargin * (readyAt - begunAt) / turn.size
      await setTimeout(Math.max(dueAt - readyAt, 0))
      await untilEnded()
      if (readyAt < dueAt) return { value: Date.now() - dueAt, count }
    }
  }
}

/** The usual number of callers share so many operations. */
export const times = (count: number, operation: () => Promise<unknown>): Promise<unknown> =>
  Promise.all(Array.from({ length: Limits.actorCallers }, async () => {
    while (count-- > 0) await operation()
  }))

export const until = async (what: string, isReached: () => Promise<boolean>): Promise<void> => {
  const deadline = performance.now() + Limits.actorStartMillis
  while (!await isReached()) {
    if (performance.now() > deadline) throw new Error(`the caller has waited in vain until ${what}`)
    await setTimeout(Limits.pollMillis)
  }
}
