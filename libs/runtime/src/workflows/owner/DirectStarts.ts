/**
 * Commits the starts that callers send like calls (`starts/OfferedStart.ts`), and begins their runs at once. Such a start has no message
 * in the inbox while its run is young. Its line in the shared journal is how the next owner finds it.
 */
import * as Limits from "../../base/Limits.ts"
import type { Inbox } from "../../delivery/inbox/Inbox.ts"
import type { CallReceipts } from "../../storage/CallReceipts.ts"
import { Changes, type Optional } from "../../storage/Changes.ts"
import type { Message } from "../../storage/encoding/Message.ts"
import type { GroupCommit, Unit, Verdict } from "../../storage/GroupCommit.ts"
import type { Address, Layout } from "../../storage/Layout.ts"
import * as Records from "../../storage/Records.ts"
import type * as Format from "../journal/Format.ts"
import * as StartBatches from "../journal/StartBatches.ts"
import type { Reply } from "../starts/OfferedStart.ts"
import type { ResidentRuns } from "./ResidentRuns.ts"
import type { YoungRuns } from "./YoungRuns.ts"

export interface Parts {
  readonly layout: Layout
  readonly groupCommit: GroupCommit
  readonly inbox: Inbox
  readonly now: () => number
  readonly runs: ResidentRuns
  readonly youngRuns: YoungRuns
  /** Called when a mailbox has got a start. */
  readonly onCapacity: () => void
}

export interface Offer {
  readonly address: Address
  /** Its input is the start. */
  readonly message: Message
  /** On the monotonic clock. After it, its caller takes the inbox. */
  readonly deadline: number
  readonly receipts: CallReceipts | undefined
  readonly answer: (json: string) => void
}

export const make = (
  { groupCommit, inbox, layout, now, onCapacity, runs, youngRuns }: Parts
): (offer: Offer) => void => {
  const take = ({ address, answer, deadline, message, receipts }: Offer): Unit | undefined => {
    const reply = (output: Reply): undefined => void answer(`{"output":"${output}"}`)
    const mailbox = layout.mailbox(address)
    if (youngRuns.get(mailbox)?.onExpiry !== undefined) return reply("exists")
    const lock = runs.lockForNew(address)
    // The inbox keeps a backlog in its order, and out of the memory.
    const isFree = youngRuns.get(mailbox) === undefined && youngRuns.isOpen() && inbox.isIdle(address)
    if (lock === undefined || !isFree || receipts?.isClosed !== false || deadline <= now()) return reply("declined")
    const given = message.input as Format.Row
    const start: Format.Row = { ...given, envelope: { ...given.envelope, address }, isListed: true }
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
        return reply(verdict === "again" ? "unknown" : "declined")
      }
      if (!optional.hasSucceeded) {
        young.end()
        return reply("exists")
      }
      if (young.claim.isWithdrawn || !inbox.addStart(lock, start, young.revision, value.length)) {
        youngRuns.abandon(young)
      }
      reply("started")
      onCapacity()
    }
    const bytes = value.length + line.json.length + 3 * key.length
    return { bytes, parts: 4, lock, changes, results: [], line, isAlone: false, settle }
  }

  return (offer) =>
    groupCommit.size() >= Limits.queuedMax || groupCommit.trouble() !== undefined
      ? offer.answer(`{"output":"${"declined" satisfies Reply}"}`)
      : groupCommit.add(() => take(offer))
}
