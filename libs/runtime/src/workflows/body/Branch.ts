/**
 * What a body does with one result, after the run has failed. Each result must then lead to its compensations, and to nothing that
 * ends the other branches (`keepBranches` in `core/Ending.ts`).
 */
import { Cause, Exit, type Fiber } from "effect"
import type { Progress } from "../core/Input.ts"
import type { Finalizers } from "./Finalizers.ts"

/** Mutable. */
export class Branch {
  private readonly fibers = new Set<Fiber.Fiber<unknown, unknown>>()
  private readonly compensations: () => number
  private stopsAfter: number | undefined

  constructor(finalizers: Finalizers, stopsAfter: number | undefined) {
    this.compensations = finalizers.countFromNow()
    this.stopsAfter = stopsAfter
  }

  get progress(): Progress {
    return { compensations: this.compensations(), hasFailed: this.fibers.values().some(hasFailed) }
  }

  /** Called before each operation of a fiber. Returns true once: for the fiber that has added the last allowed compensation. */
  stops(fiber: Fiber.Fiber<unknown, unknown>): boolean {
    this.fibers.add(fiber)
    if (this.stopsAfter === undefined || this.compensations() < this.stopsAfter) return false
    this.stopsAfter = undefined
    return true
  }
}

const hasFailed = (fiber: Fiber.Fiber<unknown, unknown>): boolean => {
  const exit = fiber.pollUnsafe()
  return exit !== undefined && Exit.isFailure(exit) && !Cause.hasInterruptsOnly(exit.cause)
}
