/**
 * Commits the starts that callers send like calls (`starts/OfferedStart.ts`), and begins their runs at once. Such a start has no message
 * in the inbox while its run is young. Its line in the shared journal is how the next owner finds it.
 */
import * as Limits from "@dkv/shards/base/Limits"
import type { Inbox } from "@dkv/shards/delivery/inbox/Inbox"
import type { CallReceipts } from "@dkv/shards/storage/CallReceipts"
import { Changes, type Optional } from "@dkv/shards/storage/Changes"
import type { Message } from "@dkv/shards/storage/encoding/Message"
import type { GroupCommit, Unit, Verdict } from "@dkv/shards/storage/GroupCommit"
import type { Address, Layout } from "@dkv/shards/storage/Layout"
import * as Records from "@dkv/shards/storage/Records"
import type * as Format from "../journal/Format.ts"
import * as StartBatches from "../requests/StartBatches.ts"
import type { Reply } from "../starts/OfferedStart.ts"
import type { ResidentRuns } from "./ResidentRuns.ts"
import type { YoungRuns } from "./YoungRuns.ts"

export interface Parts {
  readonly layout: Layout
  readonly groupCommit: GroupCommit
  readonly inbox: Inbox
  readonly runs: ResidentRuns
  readonly youngRuns: YoungRuns
  /** Called when a mailbox has got a start. */
  readonly onCapacity: () => void
}

export interface Offer {
  readonly address: Address
  /** Its input is the start. */
  readonly message: Message
  readonly receipts: CallReceipts
  readonly answer: (json: string) => void
}

export const make = (
  { groupCommit, inbox, layout, onCapacity, runs, youngRuns }: Parts
): (offer: Offer) => void => {
  const take = (offer: Offer, start: Format.Row): Unit | undefined => {
    const { address, receipts } = offer
    const reply = (output: Reply): undefined => answer(offer, output)
    const mailbox = layout.mailbox(address)
    if (youngRuns.get(mailbox)?.isHeld === true) return reply("exists")
    const lock = runs.lockForNew(address)
    // The inbox keeps a backlog in its order, and out of the memory.
    const isFree = youngRuns.get(mailbox) === undefined && youngRuns.isOpen() && inbox.isIdle(address)
    if (lock === undefined || !isFree || receipts.isClosed) return reply("declined")
    const value = Records.encode(start)
    const young = youngRuns.add(mailbox, lock, address, 0)
    const line = young.lineOfStart(start)
    const key = layout.keyed(address, "run", "")
    const optional: Optional = { key, step: StartBatches.stepOf(layout, start, value), hasSucceeded: false }
    const changes = new Changes()
    receipts.fence(changes)
    changes.optional = [optional]
    changes.onCommit.push((revision) => young.revision = revision)
    const settle = (verdict: Verdict): void => {
      if (verdict !== "committed") {
        youngRuns.abandon(young)
        // The caller may start the run itself after the reply, so this commit must not arrive later.
        return young.claim.whenSettled(() => reply(line.revision === undefined ? "declined" : "unknown"))
      }
      if (!optional.hasSucceeded) {
        young.end()
        return reply("exists")
      }
      if (offer.message.takesResult !== true) reply("started")
      else if (young.claim.isReleased) reply("unknown")
      else young.answer = reply
      if (young.claim.isWithdrawn || !inbox.addStart(lock, start, young.revision, value.length)) {
        youngRuns.abandon(young)
      }
      onCapacity()
    }
    const bytes = value.length + line.bytes + 3 * Buffer.byteLength(key)
    return { bytes, parts: 3, lock, changes, results: [], line, isAlone: false, settle }
  }

  return (offer) => {
    const start = startOf(offer)
    if (groupCommit.size() < Limits.queuedMax && groupCommit.trouble() === undefined) {
      groupCommit.add(() => take(offer, start))
    } else answer(offer, "declined")
  }
}

/** It throws on the connection of the caller, and not within a commit of other runs. */
const startOf = ({ address, message }: Offer): Format.Row => {
  const given = message.input as Format.Row
  if (!/^-?\d+$/.test(given.envelope.requestId)) throw new Error("a start is malformed")
  return { ...given, envelope: { ...given.envelope, address }, isDirect: true }
}

const answer = (offer: Offer, output: Reply): undefined => void offer.answer(JSON.stringify({ output }))
