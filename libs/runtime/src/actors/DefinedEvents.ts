/** The events that this process has defined. A replay shows the schema of an event only once a wait takes it. */
import { Effect } from "effect"
import * as Exits from "@dkv/workflows/journal/Exits"
import type * as Format from "@dkv/workflows/journal/Format"
import type { Event } from "@dkv/workflows/steps/WaitSteps"

/** A body may define an event in each replay. Those at the top of modules come first. */
const countMax = 1000

const defined: Array<Event> = []

export const note = <A extends Event>(event: A): A => {
  if (defined.length < countMax) defined.push(event)
  return event
}

/** Why a wait may not be able to take a stored event. */
export const whyUnfit = Effect.fnUntraced(
  function*({ exit, name }: Format.Event): Effect.fn.Return<string | undefined> {
    const named = defined.filter((event) => event.name === name)
    const outcomes = yield* Effect.forEach(named, (event) => Effect.exit(Exits.decode(event, exit)))
    const refusals = outcomes.filter((outcome) => outcome._tag === "Failure")
    const title = `its unread event "${name}"`
    if (named.length === 0) {
      const hasValue = exit._tag !== "Success" || (exit.value ?? null) !== null
      return hasValue ? `${title} cannot be checked: define it with event(), at the top of a module` : undefined
    }
    if (refusals[0] === undefined) return undefined
    const why = refusals.length < named.length ? "one of the events with that name" : "its schema in this program"
    return `${title} does not fit ${why}: ${Exits.reasonOf(refusals[0].cause)}`
  }
)
