/** The keys of one application in one cluster. */
import type { Client } from "@dkv/client"
import { Clock, Effect } from "effect"
import * as RetentionClock from "../base/time/RetentionClock.ts"
import type { Layout } from "./Layout.ts"

export interface Store {
  readonly client: Client.Client["Service"]
  readonly layout: Layout
  /** The retention clock of the process. The short commands of an operator have none. */
  readonly clock?: RetentionClock.RetentionClock | undefined
}

/** The clock by which finished records are listed and removed. */
export const clockOf = ({ clock }: Store): Effect.Effect<RetentionClock.RetentionClock> =>
  clock === undefined ? Effect.map(Clock.Clock, RetentionClock.following) : Effect.succeed(clock)
