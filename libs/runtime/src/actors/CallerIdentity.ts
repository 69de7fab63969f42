/** The identity of the caller. `Actors` exports it. */
import { Effect } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import { CallingUser } from "@dkv/shards/base/CallingUser"
import * as Changes from "@dkv/shards/storage/Changes"
import { Current } from "@dkv/workflows/body/Body"

/** The user who has called this handler, or started this run. The name comes from `authorize`, from `as`, or from the login at a member. */
export const caller: Effect.Effect<string | undefined> = Effect.withFiber((fiber) =>
  Effect.succeed(fiber.getRef(Changes.Current)?.handler?.caller ?? fiber.getRef(Current)?.state.journal.start!.caller)
)

/** Calls, sends and starts in the name of a user. */
export const as = (user: string) => <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  isName(user) ? Effect.provideService(effect, CallingUser, user) : Effect.die(new Error(`as needs ${nameRule}`))

export const isName = (user: unknown): user is string =>
  typeof user === "string" && user !== "" && user.length <= Limits.externalNameLengthMax

export const nameRule = `the name of a user, as a string of 1 to ${Limits.externalNameLengthMax} characters`
