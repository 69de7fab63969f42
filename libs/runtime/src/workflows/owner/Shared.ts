/** What all runs of a runner share. */
import type { Suspects } from "../../host/Suspects.ts"
import type { Effect, Fiber, Scheduler } from "effect"
import type { Gate } from "../../host/Gate.ts"
import type { Mailboxes } from "../../inbox/Mailboxes.ts"
import type { Sender } from "../../sending/Sender.ts"
import type { Address } from "../../store/Layout.ts"
import type { Reference, Status } from "../../journal/Format.ts"
import type { Access } from "../../journal/Requests.ts"
import type { Definition } from "../replay/Replay.ts"
import type { Limiter } from "../../journal/Limiter.ts"

export interface Shared extends Access {
  readonly sender: Sender
  readonly gate: Gate
  readonly mailboxes: Mailboxes
  readonly admitSuspect: Suspects<unknown>["admitRun"]
  readonly limiter: Limiter
  readonly pacing: Scheduler.Scheduler
  /** By the type of their entities. */
  readonly definitions: ReadonlyMap<string, Definition>
  readonly addressOf: (run: Reference) => Address
  /** The fiber ends with the runner. */
  readonly fork: <A>(effect: Effect.Effect<A>) => Fiber.Fiber<A>
  /** How often runs have come to each end. `died` is a failure by a defect. */
  readonly counts: Record<Extract<Status, "completed" | "failed" | "paused"> | "died", number>
}
