/**
 * What a body does with one result, after the run has failed. Each result must then lead to its compensations, and to nothing that
 * ends the other branches (`core/Branches.ts`).
 */
import { Cause, type Fiber } from "effect"
import type { Progress } from "../core/Input.ts"
import type { Finalizers } from "./Finalizers.ts"

/** Mutable. */
export class Branch {
  private readonly fibers = new Set<Fiber.Fiber<unknown, unknown>>()
  private readonly compensations: () => number
  private stopsAfter: number | undefined
  private ofFirstFiber: number | undefined

  constructor(finalizers: Finalizers, stopsAfter: number | undefined) {
    this.compensations = finalizers.countFromNow()
    this.stopsAfter = stopsAfter
  }

  get progress(): Progress {
    const fibers = [...this.fibers]
    // The losers of a race are interrupted too, but only after a success, and by another fiber.
    const hasWinner = fibers.some((fiber) => fiber.pollUnsafe()?._tag === "Success")
    const hasFailed = fibers.some((fiber) => {
      const exit = fiber.pollUnsafe()
      if (exit?._tag !== "Failure") return false
      return !hasWinner || !Cause.hasInterruptsOnly(exit.cause) || Cause.interruptors(exit.cause).has(fiber.id)
    })
    return { compensations: this.compensations(), hasFailed }
  }

  /** Those that were added before a second fiber ran. */
  get ownCompensations(): number {
    return this.ofFirstFiber ?? this.compensations()
  }

  /** Called before each operation of a fiber. Returns true once: for the fiber that has added the last allowed compensation. */
  stops(fiber: Fiber.Fiber<unknown, unknown>): boolean {
    if (this.fibers.add(fiber).size > 1) this.ofFirstFiber ??= this.compensations()
    if (this.stopsAfter === undefined || this.compensations() < this.stopsAfter) return false
    this.stopsAfter = undefined
    return true
  }
}
