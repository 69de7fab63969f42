/** One line in the log for one cause. An outage or a full store makes every shard and every message fail at once, and repeatedly. */
import { ClientError } from "@dkv/client"
import { Cause, Clock, Context, Effect, Logger, Predicate } from "effect"
import * as Limits from "./Limits.ts"
import * as Stacks from "./errors/Stacks.ts"

/** Whether a cause is to be logged at this time. */
type Throttle = (cause: string, millis: number) => boolean

const Throttle = Context.Reference<Throttle>("@dkv/actors/Warnings", { defaultValue: () => () => true })

/** Effect logs it for each entity whose commit has failed, at each attempt. */
const restartMessage = "Defect in entity, restarting"

/** Replaces that line after a conflict, which is no defect. */
const conflictLine = {
  logLevel: "Warn",
  message: ["a message runs again, because a key has changed since its handler read it"],
  cause: Cause.empty
} as const

/** Effect logs it ten times a second while the last runner stops. A runner that has lost its lease logs that itself. */
const noRunnersMessage = "No healthy runners available"

/** Logs a warning, unless this process has logged its cause within `Limits.warningMillis`. The cause is an error or a name. */
export const warn = (
  cause: { readonly message: string } | string,
  warning: string,
  stack?: string
): Effect.Effect<void> => Effect.asVoid(tryWarn(cause, warning, stack))

/** The same. It returns whether it has logged. */
export const tryWarn = (
  cause: { readonly message: string } | string,
  warning: string,
  stack?: string
): Effect.Effect<boolean> =>
  Effect.withFiber((fiber) =>
    Effect.flatMap(Clock.currentTimeMillis, (now) => {
      const name = typeof cause === "string" ? cause : causeInStore(cause) ?? cause.message
      return fiber.getRef(Throttle)(name, now)
        ? Effect.as(Effect.logWarning(warning, Stacks.forLog(stack)), true)
        : Effect.succeed(false)
    })
  )

export const conflict: Effect.Effect<void> = warn("Conflict", conflictLine.message[0])

/** Runs an effect with a memory of causes for `warn`. Without one, each warning is logged. */
export const limited = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.suspend(() => Effect.provideService(effect, Throttle, makeThrottle()))

/**
 * Returns a wrapper for `Sharding` and the registration of entities, which gives them the memory of this process. Effect repeats two
 * of its lines. Their loggers get the first once for each cause, the second never, and all other lines as they come.
 */
export const forSharding: Effect.Effect<typeof limited> = Effect.withFiber((fiber) => {
  const throttle = fiber.getRef(Throttle)
  const filtered = (loggers: ReadonlySet<Logger.Logger<unknown, unknown>>) =>
    Logger.make((options) => {
      const line: unknown = Array.isArray(options.message) ? options.message[0] : undefined
      if (line === noRunnersMessage) return
      const cause = line === restartMessage
        ? causeInStore(Cause.squash(options.cause))
        : undefined
      if (cause !== undefined && !throttle(cause, options.date.getTime())) return
      const shown = cause === "Conflict" ? { ...options, ...conflictLine } : options
      loggers.forEach((logger) => logger.log(shown))
    })
  return Effect.succeed<typeof limited>((registration) =>
    Effect.flatMap(Effect.service(Logger.CurrentLoggers), (loggers) =>
      registration.pipe(
        Effect.provideService(Logger.CurrentLoggers, new Set([filtered(loggers)])),
        Effect.provideService(Throttle, throttle)
      ))
  )
})

const makeThrottle = (): Throttle => {
  const loggedAt = new Map<string, number>()
  return (cause, millis) => {
    // The clock may have been set back.
    if (Math.abs(millis - (loggedAt.get(cause) ?? Infinity)) < Limits.warningMillis) return false
    loggedAt.delete(cause)
    loggedAt.set(cause, millis)
    if (loggedAt.size > Limits.warningsMax) loggedAt.delete(loggedAt.keys().next().value!)
    return true
  }
}

/** The messages of these errors differ by shard and by attempt, so they cannot name the cause. */
const causeInStore = (error: unknown): string | undefined => {
  if (error instanceof ClientError) {
    return error.reason === "Unknown" ? "Unavailable" : error.reason === "Invalid" ? error.detail : error.reason
  }
  if (Predicate.isTagged(error, "NotCommitted") && Predicate.hasProperty(error, "reason")) return String(error.reason)
  return error instanceof Error ? causeInStore(error.cause) : undefined
}
