/**
 * The protocol state of one member, and the only way to change it. `step` takes one input. `settle` ends a batch of
 * inputs: it derives what follows from all of them together (commit index, permits, read rounds, acknowledgements) and
 * returns what the runtime has to do.
 *
 * Synchronous and deterministic: the caller passes the time and the jitter. The rules are in the files named after
 * their part of the protocol. The table in `Dispatch` names the rule for each input and role.
 */
import { CoreState, type Options } from "./CoreState.ts"
import { dispatch } from "./Dispatch.ts"
import type { Input } from "./Input.ts"
import * as Lease from "./Lease.ts"
import * as Output from "./Output.ts"
import * as Replication from "./Replication.ts"

export type { RoleName, Settings } from "./CoreState.ts"

export class Core extends CoreState {
  constructor(options: Options) {
    super(options)
    // A lone voter has no other member to wait for, unless a leader that is about to leave may still have a lease.
    const isAlone = this.configuration.voters.length === 1 && this.configuration.outgoing.length === 0
    if (isAlone && this.role === "Follower") this.electionDeadline = Math.max(this.now, Lease.boundUntil(this))
  }

  /** Begins a batch of inputs. */
  begin(now: number, jitter: number): void {
    this.now = now
    this.jitter = jitter
    Output.clear(this.out)
  }

  step(input: Input): void {
    dispatch(this, input)
  }

  /** Ends the batch. The result is valid until the next `begin`. */
  settle(): Output.Outputs {
    if (this.ack !== undefined) Replication.sendAck(this)
    if (this.role === "Leader") Replication.settle(this)
    return this.out
  }
}
