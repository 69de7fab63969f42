/**
 * Damage in the state machine of a member whose log is sound. The member still votes and acknowledges. The core
 * transfers leadership and asks for a snapshot (`core/StateDamage`). If no other member can send one, the member stops
 * only if raft itself needs the damaged part.
 *
 * Mutable; owned by the member's actors.
 */
import { Effect } from "effect"
import * as Configuration from "../core/Configuration.ts"
import type { Core } from "../core/Core.ts"
import type { Mailbox } from "../actor/Mailbox.ts"
import type { StateMachineError } from "../StateMachine.ts"

export class DamagedState {
  private found: StateMachineError | undefined
  private readonly core: Core
  private readonly mailbox: Mailbox

  constructor(core: Core, mailbox: Mailbox) {
    this.core = core
    this.mailbox = mailbox
  }

  /** The damage that was found; undefined while the state counts as sound. */
  get error(): StateMachineError | undefined {
    return this.found
  }

  /**
   * For raft's own use of the state machine. Fails with the error, unless it is damage that another member can repair.
   */
  readonly report = (error: StateMachineError): Effect.Effect<void, StateMachineError> =>
    Effect.suspend(() => error.reason === "Corrupt" && this.hasSource ? this.note(error) : Effect.fail(error))

  /** Records damage with which raft can continue. */
  readonly note = (error: StateMachineError): Effect.Effect<void> =>
    Effect.suspend(() => {
      if (this.found !== undefined) return Effect.void
      this.found = error
      this.mailbox.complete({ _tag: "StateDamaged" })
      return Effect.logError(
        `the state of ${this.name} is damaged, and its log is sound: it still votes, ` +
          (this.hasSource
            ? "leads only if no other member can, and gets a new state from the leader"
            : "and serves the data that it can read; no other member can repair it") +
          `. ${error.message}`
      )
    })

  /** A snapshot has replaced the state. */
  readonly repaired: Effect.Effect<void> = Effect.suspend(() => {
    if (this.found === undefined) return Effect.void
    this.found = undefined
    return Effect.logWarning(`the state of ${this.name} is sound again: the leader has sent a new one`)
  })

  private get name(): string {
    const { configuration, id } = this.core
    return Configuration.find(configuration, id)?.name ?? `member ${id}`
  }

  /**
   * Whether another voter holds data, so that it can lead and send a snapshot. That is certain if the configuration was
   * lost with the state: a member that is alone has it in its log.
   */
  private get hasSource(): boolean {
    const { configuration, id } = this.core
    return configuration.members.length === 0 ||
      Configuration.voterIds(configuration).some((other) =>
        other !== id && !Configuration.isWitness(configuration, other)
      )
  }
}
