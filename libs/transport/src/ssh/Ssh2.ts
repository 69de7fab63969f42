/** Loads the package `ssh2` when it is first used. Most members do without SSH, and without the time to load it. */
import { Effect } from "effect"
import type Ssh from "ssh2"

export type Ssh2 = typeof Ssh

export const load: Effect.Effect<Ssh2> = Effect.map(
  Effect.promise(() => import("ssh2")),
  (loaded) => loaded.default
)
