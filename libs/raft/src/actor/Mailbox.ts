/**
 * The inputs that a member has not processed yet, in three lanes so that no deadlock is possible.
 *
 * - *completions* of the member's own orders: their number is limited by the orders, and they are never refused.
 * - *peers*: limited per peer. Further frames are dropped, which Raft tolerates.
 * - *calls*: limited where callers enter (`Proposals`, `Readers`, `MembershipRequests`). Here they only wake the loop.
 */
import { Effect } from "effect"
import type { MemberId } from "../core/Entry.ts"
import type { Input } from "../core/Input.ts"
import * as Limits from "../Limits.ts"
import * as Wakeup from "./Wakeup.ts"

export interface Frame {
  readonly from: MemberId
  readonly bytes: Uint8Array
}

export class Mailbox {
  readonly wakeup: Wakeup.Wakeup
  private completions: Array<Input> = []
  private frames: Array<Frame> = []
  private readonly load = new Map<MemberId, { frames: number; bytes: number }>()

  private readonly peerFramesMax: number

  constructor(wakeup: Wakeup.Wakeup, peerFramesMax: number = Limits.peerFramesMax) {
    this.wakeup = wakeup
    this.peerFramesMax = peerFramesMax
  }

  complete(input: Input): void {
    this.completions.push(input)
    this.wakeup.ringUnsafe()
  }

  /** Returns false if the peer's lane is full and the frame was dropped. */
  receive(from: MemberId, bytes: Uint8Array): boolean {
    let load = this.load.get(from)
    if (load === undefined) this.load.set(from, load = { frames: 0, bytes: 0 })
    if (
      load.frames > 0 && (load.frames >= this.peerFramesMax || load.bytes + bytes.length > Limits.peerFrameBytesMax)
    ) {
      return false
    }
    load.frames++
    load.bytes += bytes.length
    this.frames.push({ from, bytes })
    this.wakeup.ringUnsafe()
    return true
  }

  /** Frames and bytes of the peer with the most of them. */
  get fullest(): { readonly frames: number; readonly bytes: number } {
    let frames = 0
    let bytes = 0
    for (const load of this.load.values()) {
      frames = Math.max(frames, load.frames)
      bytes = Math.max(bytes, load.bytes)
    }
    return { frames, bytes }
  }

  takeCompletions(): ReadonlyArray<Input> {
    const taken = this.completions
    this.completions = []
    return taken
  }

  takeFrames(): ReadonlyArray<Frame> {
    const taken = this.frames
    if (taken.length > 0) {
      this.frames = []
      this.load.clear()
    }
    return taken
  }
}

export const make = (peerFramesMax?: number): Effect.Effect<Mailbox> =>
  Effect.map(Wakeup.make, (wakeup) => new Mailbox(wakeup, peerFramesMax))
