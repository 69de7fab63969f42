/** Divides entries into the batches of a state machine, and makes raft's metadata for them. */
import * as ConfigurationCodec from "../codec/ConfigurationCodec.ts"
import * as MetaCodec from "../codec/MetaCodec.ts"
import * as SessionCodec from "../codec/SessionCodec.ts"
import * as ClusterLevel from "../core/ClusterLevel.ts"
import { EntryKind } from "../core/Entry.ts"
import type { Entry } from "../Entry.ts"
import type { Plan } from "../session/Sessions.ts"
import type { RaftMeta, StateMachine } from "../StateMachine.ts"

/** A class, because the runtime would define a getter in an object literal again for every batch. */
export class Meta implements RaftMeta {
  private readonly next: MetaCodec.Head
  readonly changes: Plan["changes"]

  constructor(next: MetaCodec.Head, changes: Plan["changes"]) {
    this.next = next
    this.changes = changes
  }

  get head(): Uint8Array {
    return MetaCodec.encodeHead(this.next)
  }

  get level(): number {
    return ClusterLevel.of(this.next.configuration)
  }
}

/** How many of the entries go into one batch, at least one. A configuration begins a batch, so all its commands have one level. */
export const batchCount = (
  entries: ReadonlyArray<Entry>,
  batchShare: StateMachine["Service"]["batchShare"]
): number => {
  let taken = 0
  for (let count = 0; count < entries.length; count++) {
    const { data, index, kind } = entries[count]!
    if (kind === EntryKind.Configuration && count > 0) return count
    if (batchShare === undefined) continue
    if (kind === EntryKind.Command) taken += batchShare(data, 0, index)
    else if (kind === EntryKind.SessionCommand) taken += batchShare(data, SessionCodec.commandStart(data), index)
    else continue
    if (taken > 1 && count > 0) return count
  }
  return entries.length
}

export const headAfter = (
  head: MetaCodec.Head,
  entries: ReadonlyArray<Entry>,
  group: MetaCodec.Head["group"]
): MetaCodec.Head => {
  const last = entries[entries.length - 1]!
  let { configuration, configurationIndex } = head
  for (const entry of entries) {
    if (entry.kind !== EntryKind.Configuration) continue
    configuration = ConfigurationCodec.decode(entry.data)
    configurationIndex = entry.index
  }
  return { index: last.index, term: last.term, configuration, configurationIndex, group }
}
