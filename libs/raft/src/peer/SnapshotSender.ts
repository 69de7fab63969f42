/**
 * Sends a snapshot to a member that is too far behind: first the offer, then chunk by chunk on the bulk lane, with a
 * limited rate and few unacknowledged chunks. After a silence it offers the same snapshot again, and continues where
 * the receiver needs it.
 *
 * Source: Raft paper §7.
 */
import { Monotonic } from "@dkv/base"
import { Clock, Effect, Option } from "effect"
import type { Scope } from "effect"
import * as Codec from "../codec/PeerMessageCodec.ts"
import type { LogIndex, MemberId, Term } from "../core/Entry.ts"
import * as Crc32c from "../codec/Crc32c.ts"
import * as Limits from "../Limits.ts"
import type { SnapshotProgress } from "../PeerMessage.ts"
import type { SnapshotReader, StateMachineError } from "../StateMachine.ts"
import type { Transport } from "../Transport.ts"
import * as Wakeup from "../actor/Wakeup.ts"

/** A running transfer. */
export interface Transfer {
  readonly snapshot: number
  readonly index: LogIndex
  /** Payload bytes that had been appended to the log when the transfer began. */
  readonly startedAtBytes: number
  /** Size of the snapshot, as far as it was sent. */
  readonly bytesUnsafe: () => number
  /** Handles a progress report from the receiver. */
  readonly progressUnsafe: (progress: SnapshotProgress) => void
  /** True once the receiver has installed the snapshot; false if the transfer has failed. */
  readonly run: Effect.Effect<boolean, StateMachineError>
}

export const make = Effect.fnUntraced(function*(options: {
  readonly peer: MemberId
  readonly snapshot: number
  readonly index: LogIndex
  readonly indexTerm: Term
  /** A term in which the sender has led. The receiver takes the sender of an offer for the leader of its term. */
  readonly term: () => Term
  readonly isCurrent: () => boolean
  readonly reader: SnapshotReader
  readonly startedAtBytes: number
  readonly transport: Transport["Service"]
}): Effect.fn.Return<Transfer, never, Scope.Scope> {
  const { index, indexTerm, isCurrent, peer, reader, snapshot, term, transport } = options
  const wakeup = yield* Wakeup.make
  /** Where each chunk begins. One more than the chunks that were read so far. */
  const cursors: Array<Uint8Array> = [new Uint8Array(0)]
  let chunks = Infinity
  let sent = 0
  /** Each chunk counts once, even if it is sent again. */
  let counted = 0
  let bytes = 0
  let acknowledged = 0
  let hasReport = false
  /**
   * The receiver has reported something since the last offer. A receiver that installs the snapshot, or waits for a
   * slow disk, is not silent.
   */
  let answered = false
  /**
   * The next report decides where to continue: after an offer, and once for each chunk that the receiver requests
   * again.
   */
  let isAsked = true
  let askedAgain = -1
  let outcome: boolean | undefined
  /** When the next chunk may be sent, in milliseconds. */
  let nextAt = 0
  const clock = yield* Clock.Clock
  const now = () => Monotonic.millis(clock)

  /** Waits as long as the rate limit requires. A late timer or a slow read may be caught up on for a short time. */
  const pace = Effect.suspend(() => {
    const millis = nextAt - now()
    return millis > 0 ? Effect.sleep(millis) : Effect.void
  })
  const spend = (bytes: number): void => {
    nextAt = Math.max(nextAt, now() - Limits.snapshotCatchUpMillis) + bytes / Limits.snapshotBytesPerSecond * 1000
  }

  const offer = Effect.sync(() => {
    transport.sendUnsafe(peer, "raft", [
      Codec.encode({ _tag: "SnapshotOffer", term: term(), snapshot, index, indexTerm })
    ])
  })

  /** False if the bulk lane stays down: then the receiver needs a new offer. */
  const sendChunk = Effect.gen(function*() {
    const sequence = sent
    const { data, next } = yield* reader.read(cursors[sequence]!)
    if (Option.isSome(next)) cursors[sequence + 1] = next.value
    else chunks = sequence + 1
    yield* pace
    // The receiver may have requested another chunk meanwhile.
    if (sent !== sequence) return true
    const frame = Codec.encode({
      _tag: "SnapshotChunk",
      snapshot,
      sequence,
      last: Option.isNone(next),
      checksum: Crc32c.checksum(data),
      data
    })
    for (let waited = 0; !transport.sendUnsafe(peer, "bulk", [frame]); waited += Limits.retryMillis) {
      if (waited >= Limits.snapshotSilenceMillis) return false
      yield* Effect.sleep(Limits.retryMillis)
    }
    spend(data.length)
    if (sent === sequence) sent++
    if (sequence === counted) {
      counted++
      bytes += data.length
    }
    return true
  })

  const canSend = () => sent < chunks && sent - acknowledged < Limits.snapshotWindowChunks

  /** Waits for the next report, which may have arrived already, but only for a limited time. */
  const awaitReport: Effect.Effect<void> = Effect.suspend(() =>
    hasReport ? Effect.void : Effect.andThen(wakeup.wait, awaitReport)
  )
  const awaitReportBriefly = awaitReport.pipe(Effect.timeoutOption(Limits.snapshotSilenceMillis))

  const run = Effect.gen(function*() {
    let silences = 0
    while (outcome === undefined && silences < Limits.snapshotRetriesMax && isCurrent()) {
      answered = false
      hasReport = false
      isAsked = true
      yield* offer
      yield* awaitReportBriefly
      while (hasReport && outcome === undefined && isCurrent()) {
        if (canSend() && (yield* sendChunk)) continue
        hasReport = false
        yield* awaitReportBriefly
      }
      silences = answered ? 0 : silences + 1
    }
    return outcome === true
  })

  return {
    snapshot,
    index,
    startedAtBytes: options.startedAtBytes,
    bytesUnsafe: () => bytes,
    progressUnsafe: (progress) => {
      if (progress.state === "installed") outcome = true
      else if (progress.state === "refused") outcome = false
      else if (progress.next < cursors.length) {
        const isAgain = progress.next === acknowledged && askedAgain !== acknowledged
        acknowledged = progress.next
        if (isAsked || isAgain || sent < acknowledged) sent = acknowledged
        if (isAgain && !isAsked) askedAgain = acknowledged
        isAsked = false
      }
      answered = true
      hasReport = true
      wakeup.ringUnsafe()
    },
    run
  }
})
