/** The schedules that the code of this runner declares. */
import { ActorsError } from "@dkv/shards/base/errors/ActorsError"
import * as Limits from "@dkv/shards/base/Limits"
import type { Declared } from "./Definition.ts"

/** Those of one layer, or of a whole program. */
interface Part {
  schedules: ReadonlyArray<Declared>
  readonly isComplete: boolean
}

/** Mutable. */
export class OwnSchedules {
  /** No layer has closed for a long time, and none is expected. */
  isSettled = false
  private readonly parts = new Set<Part>()
  private byName = new Map<string, Declared>()

  get isComplete(): boolean {
    return this.isSettled || this.parts.values().some(({ isComplete }) => isComplete)
  }

  /** A later change does not show in the result. */
  all(): ReadonlyMap<string, Declared> {
    return this.byName
  }

  /** Returns a function that withdraws them. */
  add(schedules: ReadonlyArray<Declared>, isComplete: boolean): () => void {
    this.byName = byNameOf([...this.byName.values(), ...schedules])
    const part = { schedules, isComplete }
    this.parts.add(part)
    return () => {
      this.parts.delete(part)
      this.index()
    }
  }

  replace(schedules: ReadonlyArray<Declared>): void {
    for (const part of this.parts) if (part.isComplete) part.schedules = schedules
    this.index()
  }

  private index(): void {
    this.byName = byNameOf([...this.parts].flatMap(({ schedules }) => schedules))
  }
}

/** Throws if they are too many, or if a name is used twice. */
export const byNameOf = (schedules: ReadonlyArray<Declared>): Map<string, Declared> => {
  if (schedules.length > Limits.schedulesMax) {
    throw new ActorsError({
      message: `the program has more than ${Limits.schedulesMax} schedules, which is the limit: ` +
        "let one schedule start many runs, or use the timers of actors"
    })
  }
  const byName = new Map<string, Declared>()
  for (const one of schedules) {
    if (byName.has(one.name)) {
      throw new ActorsError({ message: `the program has the schedule ${one.name} twice: give each its own name` })
    }
    byName.set(one.name, one)
  }
  return byName
}
