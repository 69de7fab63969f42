/** Finds the line of the program at which a dry run has stopped. Only a check pays for the stacks that this needs. */
import { Context, Effect, Fiber } from "effect"
import * as CallSites from "@dkv/shards/base/CallSites"
import { IsChecking } from "@dkv/shards/base/StoredChecks"
import type { Task } from "../body/Task.ts"
import type { Style } from "../core/Phase.ts"

/** The frames between an async function and its request are those of dkv and Effect. */
const depth = 64

const Written = Context.Reference<CallSites.Place | undefined>("@dkv/actors/SourceLines", {
  defaultValue: () => undefined
})

/** An effect runs when the program is no longer on the stack. So during a check, it keeps the place where it was made. */
export const mark = <A, E, R>(operation: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Fiber.getCurrent()?.getRef(IsChecking) === true
    ? Effect.provideService(operation, Written, CallSites.capture())
    : operation

/** The places where one body has asked for its operations. Mutable. */
export class SourceLines {
  /** By the words with which a reason names an operation, in the order of the requests. */
  private readonly places = new Map<string, CallSites.Place | undefined>()

  /** Call it while the body asks. */
  note({ context, kind, name }: Task, style: Style): void {
    const place = style === "async" ? CallSites.capture(undefined, depth) : Context.get(context, Written)
    this.places.set(`the ${kind} "${name}"`, place)
  }

  /** As `file:line`: where the body has thrown, or has asked for the operation that the reason names, or else for its last one. */
  find(reason: string, stack: string | undefined): string | undefined {
    const all = [...this.places]
    const [, place] = all.find(([title]) => reason.includes(title)) ?? all.at(-1) ?? []
    return CallSites.lineOf({ stack }) ?? (place && CallSites.lineOf(place))
  }
}
