/** The services that all runs of a runner share. */
import type { Deferred, Effect, Fiber, Scheduler, Semaphore } from "effect"
import type { GroupCommit } from "@dkv/shards/storage/GroupCommit"
import type { Mailboxes } from "@dkv/shards/delivery/inbox/Mailboxes"
import type { Sender } from "@dkv/shards/delivery/outbox/Sender"
import type { Holds } from "@dkv/shards/placement/Holds"
import type { Session } from "@dkv/shards/placement/Session"
import type { Fences } from "@dkv/shards/storage/Commits"
import type { Address } from "@dkv/shards/storage/Layout"
import type { Reference, Status } from "../journal/Format.ts"
import type { Access } from "../requests/RunRequests.ts"
import type { Definition } from "../body/Body.ts"
import type { Limiter } from "../limits/Limiter.ts"
import type { Cache } from "./Cache.ts"
import type { ReserveLock } from "@dkv/shards/storage/space/ReserveLock"
import type { YoungRuns } from "./YoungRuns.ts"

export interface RunServices extends Access {
  readonly sender: Sender
  readonly groupCommit: GroupCommit
  readonly fences: Fences
  readonly holds: Holds
  readonly session: Session
  readonly mailboxes: Mailboxes
  /** Waits until a run may go on that was running at a crash. Returns the reason if it must not. */
  readonly admitSuspect: (
    run: { readonly requestId: string; readonly title: string; readonly left: Deferred.Deferred<boolean> }
  ) => Effect.Effect<string | undefined>
  readonly cache: Cache
  /** One large value is packed or written at a time, so that small commits get their turns. */
  readonly uploads: Semaphore.Semaphore
  readonly youngRuns: YoungRuns
  readonly reserveLock: ReserveLock
  readonly limiter: Limiter
  readonly pacing: Scheduler.Scheduler
  /** By the type of their entities. */
  readonly definitions: ReadonlyMap<string, Definition>
  readonly addressOf: (run: Reference) => Address
  /** A run that has started before this time may have records of layout 1. */
  readonly layout1Until: () => number
  /** The fiber ends with the runner. */
  readonly fork: <A>(effect: Effect.Effect<A>) => Fiber.Fiber<A>
  /** How often runs have come to each end. `died` is a failure by a defect. */
  readonly counts: Record<Extract<Status, "completed" | "failed" | "paused"> | "died", number>
}
