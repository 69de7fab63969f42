/**
 * An event that was stored before a deadline wins against it, also if the body comes to their race only later:
 *
 *     The deadline is at 10:00, and "Paid" is sent at 9:10. A step before the race is retried until 11:00.
 *
 * The promise of the sleep has its result by then, and would win at once. So the race gets a new sleep with the same end in its place.
 */
import type { Body } from "@dkv/workflows/body/Body"
import * as WaitSteps from "@dkv/workflows/steps/WaitSteps"
import type { Effect } from "effect"

import * as PromisePatches from "./PromisePatches.ts"

type Perform = (effect: Effect.Effect<unknown, unknown, unknown>, kind: "wait") => Promise<unknown>

export const inOrderOfTimes = (
  body: Body,
  perform: Perform,
  members: ReadonlyArray<unknown>
): ReadonlyArray<unknown> => {
  const counts = members.map(PromisePatches.consumersOf)
  if (!counts.some((one) => typeof one?.origin === "object" && one.isSettled)) return members
  // A wait may be behind a `Promise.all` or an async function. One for a repeated event begins only with its race.
  const hasWait = counts.some((one) => one?.origin === "event" && !one.isSettled) ||
    body.state.steps.open.values().some(({ isAwaited, request }) => isAwaited && request.kind === "event")
  if (!hasWait) return members
  return members.map((member, at) => {
    const { isSettled, origin } = counts[at] ?? {}
    if (typeof origin !== "object" || !isSettled) return member
    const { journal, turn } = body.state
    const name = body.numbered("sleep", `${origin.name} (over)`)
    // An older layout has let the sleep win.
    if (turn.kind !== "new" && !journal.entries.has(`sleep/${name}`)) return member
    // The body has used the sleep, also if that loses.
    void (member as Promise<unknown>).catch(() => {})
    return perform(WaitSteps.sleep(body, name, 0, { until: origin.dueAt }), "wait").then(() => member)
  })
}
