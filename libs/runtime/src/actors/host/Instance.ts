/** The user's code for one actor, and the state that it sees. */
import { Context, Effect } from "effect"
import type { Schedule } from "effect"
import { Entity, EntityAddress, EntityId, EntityType, ShardId } from "effect/cluster"
import type { Blocked } from "@dkv/shards/storage/encoding/Blocked"
import type { CallCodecs } from "@dkv/shards/storage/encoding/Codecs"
import type { Opened, State } from "@dkv/shards/storage/encoding/State"
import type { Address } from "@dkv/shards/storage/Layout"

export type Handlers = Readonly<Record<string, (payload: unknown) => unknown>>

/** A type of actor, as a runner has it. */
export interface Behaviour {
  readonly name: string
  readonly state: State<unknown>
  readonly calls: ReadonlyMap<string, CallCodecs>
  readonly build: (instance: Instance) => Handlers
  /** The services of its handlers. */
  readonly context: Context.Context<never>
  readonly retry: Schedule.Schedule<unknown>
  readonly hasDeadLetters: boolean
  readonly timeoutMillis: number
  readonly idleMillis: number | undefined
  readonly runsAhead: boolean
}

export class Instance {
  readonly behaviour: Behaviour
  readonly address: Address
  readonly context: Context.Context<never>
  /** The state as the running handler sees it. */
  draft: unknown
  /** A handler was interrupted. Its promises may go on and change the draft, so later handlers need another instance. */
  isAbandoned = false
  /** The running handler has cleared the actor, and may have set a state after that. */
  isCleared = false
  private change: "none" | "set" | "cleared" = "none"
  /** The JSON of the state after the last handler that has succeeded. Undefined for the initial state. */
  private text: string | undefined
  /** A handler can change it in place, so it is kept only if that handler succeeds. */
  private opened: Opened<unknown> | undefined
  private unknown: Opened<unknown>["unknown"]
  private handlers: Handlers | undefined

  constructor(behaviour: Behaviour, address: Address) {
    this.behaviour = behaviour
    this.address = address
    const current = EntityAddress.make({
      shardId: ShardId.make(address.shardId.group, address.shardId.id),
      entityType: EntityType.make(address.entityType),
      entityId: EntityId.make(address.entityId)
    })
    this.context = Context.add(behaviour.context, Entity.CurrentAddress, current)
  }

  get bytes(): number {
    return this.text?.length ?? 0
  }

  reset(text: string | undefined): void {
    this.text = text
    this.opened = undefined
    if (text === undefined) this.draft = this.behaviour.state.unshared(this.behaviour.state.given)
    this.unknown = undefined
  }

  set(state: unknown): void {
    this.draft = this.behaviour.state.unshared(state)
    this.change = "set"
  }

  clear(): Effect.Effect<void> {
    return Effect.map(this.behaviour.state.initial, (state) => {
      this.draft = state
      this.change = "cleared"
      this.isCleared = true
      this.unknown = undefined
    })
  }

  /** Makes the draft for a handler. */
  begin(): Effect.Effect<Handlers, Blocked> {
    const opening = this.opened === undefined ? this.behaviour.state.open(this.text) : Effect.succeed(this.opened)
    return Effect.map(opening, ({ state, unknown }) => {
      this.opened = undefined
      this.draft = state
      this.unknown = unknown
      this.change = "none"
      this.isCleared = false
      return this.handlers ??= this.behaviour.build(this)
    })
  }

  /** Encodes the draft of a handler that has succeeded. It becomes the state at `keep`. */
  end(): Effect.Effect<Ended> {
    const { change, draft: state, unknown } = this
    const ended = (stored: Pick<Opened<unknown>, "unknown"> & { readonly text: string | undefined }): Ended => ({
      isChanged: change !== "none",
      text: stored.text,
      keep: () => {
        this.text = stored.text
        // An instance of a class cannot be copied, so the next handler decodes it.
        const isShared = typeof state === "object" && state === this.behaviour.state.given
        this.opened = isShared ? undefined : { state, unknown: stored.unknown }
      }
    })
    return change === "set"
      ? Effect.map(this.behaviour.state.encode(this.address.entityId, { state, unknown }), ended)
      : Effect.succeed(ended({ text: change === "none" ? this.text : undefined, unknown }))
  }
}

export interface Ended {
  readonly isChanged: boolean
  readonly text: string | undefined
  readonly keep: () => void
}
