/**
 * The one service behind all protocols of the client port. A gateway decodes a request, finds its caller, calls
 * `backend.as(caller)`, and encodes the result. Rights, memory, repeats and errors are here, once for all of them. The model
 * is `Backend` in kine's `pkg/server`, and the interfaces behind etcd's `v3rpc`.
 */
import { Context, Effect, Layer, Option } from "effect"
import type { Scope } from "effect"
import type { Caller } from "../auth/Caller.ts"
import type { Gateways } from "../Gateways.ts"
import * as Limits from "../Limits.ts"
import * as Audit from "./Audit.ts"
import * as BackupStream from "./BackupStream.ts"
import * as Batches from "./Batches.ts"
import type { Call, Shared } from "./Call.ts"
import * as Health from "./Health.ts"
import * as KeyGroups from "./KeyGroups.ts"
import type { Connection } from "./KeyLane.ts"
import { CallerKeys, type Keys } from "./Keys.ts"
import * as Leases from "./Leases.ts"
import * as Locks from "./Locks.ts"
import * as Maintenance from "./Maintenance.ts"
import * as Members from "./Members.ts"
import { MemoryBudget } from "./MemoryBudget.ts"
import * as Parts from "./Parts.ts"
import * as Rights from "./Rights.ts"
import * as Sessions from "./Sessions.ts"
import * as Users from "./Users.ts"
import * as Watches from "./Watches.ts"

/** What a caller can do. All of it fails with `BackendError`. */
export interface Calls {
  readonly keys: Keys
  readonly watches: Watches.Watches
  readonly leases: Leases.Leases
  readonly locks: Locks.Locks
  readonly members: Members.Members
  readonly users: Users.Users
  readonly maintenance: Maintenance.Maintenance
  /** For the native protocol, whose clients have sessions and send whole batches. */
  readonly sessions: Sessions.Sessions
  readonly batches: Batches.Batches
}

export interface CallOptions {
  /** How long each call may take, except those on keys. Default `Limits.apiTimeoutMillis`. */
  readonly timeoutMillis?: number
  /** With it, large values are read only as fast as the client takes them. */
  readonly connection?: Connection
}

export class Backend extends Context.Service<Backend, {
  /** The calls of one caller. It is cheap enough to call for each request. */
  readonly as: (caller: Caller, options?: CallOptions) => Calls
  readonly info: Parts.Parts["info"]
  readonly health: Health.Health
  readonly budget: MemoryBudget
}>()("@dkv/server/Backend") {}

/** Makes each service when it is used. */
class CallerCalls implements Calls {
  private readonly call: Call

  constructor(call: Call) {
    this.call = call
  }

  get keys(): Keys {
    return new CallerKeys(this.call)
  }
  get watches(): Watches.Watches {
    return Watches.make(this.call)
  }
  get leases(): Leases.Leases {
    return Rights.guard(this.call, Rights.leases, Leases.make(this.call))
  }
  get locks(): Locks.Locks {
    return Locks.make(this.call)
  }
  get members(): Members.Members {
    return Rights.guard(this.call, Rights.members, Audit.members(this.call, Members.make(this.call)))
  }
  get users(): Users.Users {
    return Rights.guard(this.call, Rights.users, Audit.users(this.call, Users.make(this.call)))
  }
  get maintenance(): Maintenance.Maintenance {
    return Rights.guard(this.call, Rights.maintenance, Audit.maintenance(this.call, Maintenance.make(this.call)))
  }
  get sessions(): Sessions.Sessions {
    return Rights.guard(this.call, Rights.sessions, Sessions.make(this.call))
  }
  get batches(): Batches.Batches {
    return Batches.make(this.call)
  }
}

const make: Effect.Effect<Backend["Service"], never, Gateways | Scope.Scope> = Effect.gen(function*() {
  const parts = yield* Parts.make
  const budget = new MemoryBudget()
  const shared: Shared = {
    ...parts,
    groups: yield* KeyGroups.make(parts.store, budget),
    sendBackup: BackupStream.sender()
  }
  return Backend.of({
    as: (caller, options) => {
      const wanted = options?.timeoutMillis ?? Limits.apiTimeoutMillis
      const timeoutMillis = Math.min(Math.max(wanted, 1), Limits.rpcTimeoutMillisMax)
      return new CallerCalls({ shared, caller, connection: options?.connection, timeoutMillis })
    },
    info: parts.info,
    health: Health.make(parts),
    budget
  })
})

/** Provide it to all gateways of a member, so that they share one budget. */
export const layer: Layer.Layer<Backend, never, Parts.ForKeys | Parts.ForMembers> = Layer.effect(Backend, make)

/** The backend that the program has provided, or else one for a single gateway, over the services that this gateway gets. */
export const layerOfGateway: Layer.Layer<Backend, never, Gateways> = Layer.fresh(Layer.effect(
  Backend,
  Effect.flatMap(Effect.serviceOption(Backend), Option.match({ onNone: () => make, onSome: Effect.succeed }))
))
