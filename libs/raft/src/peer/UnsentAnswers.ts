/**
 * Answers to forwarded groups that the transport had no room for. Their commands were applied, so to drop them would leave the
 * callers with an unknown outcome.
 *
 * Mutable; owned by the event loop.
 */
import type { MemberId } from "../core/Entry.ts"
import * as Limits from "../Limits.ts"
import type { Transport } from "../Transport.ts"

type Sender = Pick<Transport["Service"], "sendUnsafe">

interface Unsent {
  readonly frame: Uint8Array
  /** The other member does not wait any longer. */
  readonly deadline: number
}

export class UnsentAnswers {
  private readonly waiting = new Map<MemberId, Array<Unsent>>()
  private bytes = 0

  /** Sends the frame, or keeps it for `flush`. Returns false if too many bytes wait. */
  send(transport: Sender, peer: MemberId, frame: Uint8Array, deadline: number): boolean {
    if (transport.sendUnsafe(peer, "raft", [frame])) return true
    if (this.bytes + frame.length > Limits.unsentAnswersBytesMax) return false
    this.bytes += frame.length
    const queue = this.waiting.get(peer)
    if (queue === undefined) this.waiting.set(peer, [{ frame, deadline }])
    else queue.push({ frame, deadline })
    return true
  }

  /** Sends what there is room for now. Call it after the messages of raft, which must not wait for it. */
  flush(transport: Sender, now: number): void {
    if (this.bytes === 0) return
    for (const [peer, queue] of this.waiting) {
      while (queue.length > 0 && (queue[0]!.deadline <= now || transport.sendUnsafe(peer, "raft", [queue[0]!.frame]))) {
        this.bytes -= queue.shift()!.frame.length
      }
      if (queue.length === 0) this.waiting.delete(peer)
    }
  }
}
