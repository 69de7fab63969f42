/** The steps that sleep, or wait for an event. */
import { type Duration, Effect, Exit, Option, Predicate, Result, Schema } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import { type Body, nothing } from "../body/Body.ts"
import { Mistake } from "../body/Task.ts"
import type * as Exits from "../journal/Exits.ts"
import * as Format from "../journal/Format.ts"
import { millisOf, timeoutMillisOf } from "@dkv/shards/base/time/Durations"
import { unlessRecorded } from "../body/InvalidTime.ts"
import * as CallSites from "@dkv/shards/base/CallSites"
import type { Wait } from "../core/Step.ts"
import * as WaitFilters from "./WaitFilters.ts"

/** `until` is the date at which it ends, if the program has given one. */
export const sleep = (
  body: Body,
  name: string,
  millis: number,
  { isResident = false, until }: { readonly isResident?: boolean; readonly until?: number | undefined } = {}
): Effect.Effect<void> =>
  Effect.asVoid(body.perform({
    ...nothing,
    kind: "sleep",
    name,
    isResident,
    isBrief: millis <= Limits.briefMillis,
    topic: Format.clockPrefix + name,
    wait: { millis, until }
  }))

export interface Event extends Exits.Schemas {
  readonly name: string
}

/** `Workflows.event` adds this field to a `DurableDeferred`. */
export const repeats = (event: object): boolean => "repeats" in event && event.repeats === true

/** Whether the program has left open what a second wait means. Effect defines that for its own `DurableDeferred`. */
const isUndecided = (event: object): boolean => "repeats" in event && event.repeats === undefined

/** One approval must not release two payments. */
const checkSecondWait = (body: Body, awaited: Event): void => {
  const { driver, state: { journal, received } } = body
  if (!isUndecided(awaited) || !journal.events.has(awaited.name)) return
  const hasGot = driver?.hasUsed(awaited.name) ??
    received.values().map((key) => journal.entries.get(key)!).some((one) =>
      Format.hasEvent(one) && (one.event ?? one.name) === awaited.name
    )
  if (!hasGot) return
  body.pauseAtDoubt(
    `waits again for the event "${awaited.name}", which it has got. If each wait needs its own, define it with { repeats: true }. ` +
      "If the first one counts for all, write { repeats: false }"
  )
}

export interface Waiting {
  /** The name of the step, if that is not the name of the event. */
  readonly name?: string
  readonly timeoutMillis?: number
  /** The run has sent the event itself, as the result of a race. So it gets it also while it stops. */
  readonly isOwn?: boolean
  readonly isOptional?: boolean
  readonly matches?: Wait["matches"]
}

/** None after the timeout. */
export const event = (
  body: Body,
  awaited: Event,
  { isOptional, isOwn = false, matches, name = awaited.name, timeoutMillis = Infinity }: Waiting = {}
): Effect.Effect<Option.Option<Exits.Any>> => {
  const { entries, events } = body.state.journal
  const hasCome = body.perform({
    kind: "event",
    name,
    successSchema: timeoutMillis < Infinity ? Schema.Boolean : Schema.Any,
    errorSchema: Schema.Never,
    topic: awaited.name,
    isAlwaysWanted: isOwn,
    isOptional,
    wait: { millis: timeoutMillis, repeats: repeats(awaited), matches }
  })
  return Effect.flatMap(hasCome, (exit) =>
    timeoutMillis < Infinity && Exit.isSuccess(exit) && exit.value === false
      ? Effect.succeedNone
      : Effect.asSome(
        body.decode(
          { ...awaited, kind: "event", name },
          (entries.get(`event/${name}`)?.taken ?? events.get(awaited.name))?.exit
        )
      ))
}

export interface Options<A = never> {
  readonly timeout?: Duration.Input | undefined
  /** For an event that repeats. Those for which it returns true are taken and dropped, and the wait goes on. */
  readonly drop?: ((value: A) => boolean) | undefined
  /** For an event that repeats. The wait takes only one for which it returns true, and the others stay unread. */
  readonly match?: ((value: A) => boolean) | undefined
}

/** The same with a number, so each wait is a step of its own. It may run again after an interrupt. A wrong option is thrown. */
export const next = (
  body: Body,
  awaited: Event,
  { drop, match, timeout = Infinity }: Options = {}
): ReturnType<typeof event> => {
  checkSecondWait(body, awaited)
  let name = body.numbered("event", awaited.name)
  // What is left of a deadline can be any number.
  const mayBeRest = name.includes("#") || body.surroundings.reads > 0
  const given = (mayBeRest ? millisOf : timeoutMillisOf)("timeout", timeout, -Infinity)
  if (Result.isFailure(given)) unlessRecorded(body.state.journal.entries, { kind: "event", name }, given.failure)
  let timeoutMillis = Math.max(0, Result.getOrElse(given, () => 0))
  for (const [option, test] of [["drop", drop], ["match", match]] as const) {
    if (test === undefined || (typeof test === "function" && repeats(awaited))) continue
    throw new Error(
      `${option} needs a function, and an event that repeats: define ${awaited.name} with { repeats: true }`
    )
  }
  if (drop === undefined && match === undefined) return event(body, awaited, { name, timeoutMillis })
  const place = CallSites.capture()
  const once: ReturnType<typeof event> = Effect.withFiber(({ context }) => {
    const filter = match && WaitFilters.matcher({ body, awaited, context, place }, match)
    return Effect.tap(
      event(body, awaited, { name, timeoutMillis, matches: filter?.matches }),
      filter?.check ?? Effect.void
    )
  })
  if (drop === undefined) return once
  const drops = (value: unknown): boolean => {
    const answer = drop(value as never)
    if (!Predicate.isPromiseLike(answer) && !Effect.isEffect(answer)) return answer
    throw new Mistake(
      `drop of the wait for "${awaited.name}" has returned a promise or an effect: return true or false`
    )
  }
  let endAt: number | undefined
  const loop: ReturnType<typeof event> = Effect.flatMap(
    once,
    (found) => {
      const entry = body.state.journal.entries.get(`event/${name}`)!
      const isDropped = Option.exists(found, (exit) => Exit.isSuccess(exit) && drops(exit.value))
      if (!isDropped) return Effect.succeed(found)
      endAt ??= entry.dueAt ?? entry.startedAt + timeoutMillis
      timeoutMillis = Math.max(0, endAt - body.state.turn.at)
      name = body.numbered("event", awaited.name)
      return loop
    }
  )
  // With `match`, it drops only its own events.
  return match === undefined ? WaitFilters.whileDropping({ body, awaited, place }, loop) : loop
}
