/** The service that the layers of `Actors` provide. */
import { Context } from "effect"
import type { Effect, Scope } from "effect"
import type { MessageStorage, Runners, Sharding } from "effect/cluster"
import type { WorkflowEngine } from "effect/workflow"
import type { Router } from "./calls/Router.ts"
import type { Behaviour } from "./host/Instance.ts"
import type { Inbox } from "@dkv/shards/delivery/inbox/Inbox"
import type { Local } from "@dkv/shards/delivery/relay/Target"
import type { Session } from "@dkv/shards/placement/Session"
import type { Sender } from "@dkv/shards/delivery/outbox/Sender"
import type { Commits } from "@dkv/shards/storage/Commits"
import type { Store } from "@dkv/shards/storage/Store"

export interface Parts {
  readonly store: Store
  readonly commits: Commits
  readonly inbox: Inbox
  readonly session: Session
  readonly sharding: Sharding.Sharding["Service"]
  readonly sender: Sender
  readonly router: Router
  /** The actors that this process has sent to since its last call, each with its last message. */
  readonly sentTo: Map<string, { readonly key: string; readonly revision: number }>
  /** Runs a type of actor, if this process is a runner. */
  readonly register: (behaviour: Behaviour) => Effect.Effect<void, never, Scope.Scope>
  readonly isRunner: boolean
  readonly exposed: Local
  readonly ready: Effect.Effect<void>
  readonly isReady: () => boolean
  /** Waits until the runtime has closed, and is interrupted then. */
  readonly closed: Effect.Effect<never>
}

/** What `Actor` and `Commit` need. The layers of `Actors` provide it. Its fields are not for programs. */
export class Actors extends Context.Service<Actors, Parts>()("@dkv/actors/Actors") {}

export type Services =
  | Actors
  | Sharding.Sharding
  | WorkflowEngine.WorkflowEngine
  | MessageStorage.MessageStorage
  | Runners.Runners
