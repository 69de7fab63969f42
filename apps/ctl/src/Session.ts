/** What every command does first: it turns the shared flags into settings and a connection. */
import { Environment } from "@dkv/cli"
import { Context, Effect } from "effect"
import type { Layer } from "effect"
import { Command } from "effect/cli"
import { Cluster } from "./cluster/Cluster.ts"
import {
  actorsPrefixVariable,
  fromPasswordVariable,
  gossipVariables,
  programVariables,
  shared,
  variables
} from "./Flags.ts"
import { warn } from "./Log.ts"
import * as Password from "./Password.ts"
import { fromGiven, time } from "./Settings.ts"
import type { Settings, Typed } from "./Settings.ts"
import * as Tls from "./Tls.ts"
import type { UsageError } from "./UsageError.ts"

/** Makes the layer of a cluster from settings. Tests provide their own. */
export class Reach extends Context.Service<Reach, (settings: Settings) => Layer.Layer<Cluster>>()("@dkv/ctl/Reach") {}

/** The root command, without its subcommands: they read the shared flags from it. */
export const root = Command.make("dkvctl").pipe(Command.withSharedFlags(shared))

/** The time of a flag, in milliseconds. Warns if the unit seems to be missing. */
export const millisOf = Effect.fnUntraced(function*(
  typed: Typed,
  maxMillis?: number,
  doubtfulMillis?: number
): Effect.fn.Return<number, UsageError> {
  const { millis, warnings } = yield* Effect.fromResult(time(typed, maxMillis, doubtfulMillis))
  yield* Effect.forEach(warnings, warn, { discard: true })
  return millis
})

/** `DKV_ENDPOINT` is a likely mistake for `DKVCTL_ENDPOINT`. The other `DKV_*` variables are those of members. */
export const warnOfVariables = Effect.gen(function*() {
  const found = new Map(yield* Environment.Variables)
  for (const name of programVariables) found.delete(name)
  const known = [...variables, actorsPrefixVariable, fromPasswordVariable, ...Object.values(gossipVariables)]
  yield* Effect.forEach(Environment.unknown(found, "DKVCTL_", known), warn, { discard: true })
  for (const variable of variables) {
    const short = variable.replace("DKVCTL_", "DKV_")
    if (found.has(short) && !found.has(variable)) {
      yield* warn(`the variable ${short} has no effect: did you mean ${variable}?`)
    }
  }
})

/** The settings from the shared flags. */
export const settings = Effect.gen(function*() {
  const settings = yield* Effect.fromResult(fromGiven(yield* root))
  yield* warnOfVariables
  yield* Effect.forEach(settings.warnings ?? [], warn, { discard: true })
  return settings
})

/** Asks for the password if it is missing. */
export const loggingIn = Effect.fnUntraced(function*(settings: Settings) {
  const { user } = settings
  return user === undefined ? settings : { ...settings, login: { user, password: yield* Password.ask(user) } }
})

/** Runs a command with the settings and the cluster. */
export const run = <A, E, R>(
  use: (settings: Settings, cluster: Cluster["Service"]) => Effect.Effect<A, E, R>
) =>
  Effect.gen(function*() {
    const present = yield* Effect.flatMap(settings, loggingIn)
    yield* Tls.check(present)
    const reach = yield* Reach
    return yield* Effect.flatMap(Cluster, (cluster) => use(present, cluster)).pipe(Effect.provide(reach(present)))
  })
