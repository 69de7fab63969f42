/** One watch of a client, and where it is. Mutable; changed by its stream and the hub. */
import type { Signal, Watch } from "@dkv/protocol"
import { toText } from "../format/Bytes.ts"
import type { Change } from "./Changes.ts"
import * as Layout from "../format/Layout.ts"
import { endOfKeys, type Range } from "../format/KeyRange.ts"

/** The stream of a watch, as the hub uses it. `WatchStream` implements it. */
export interface Subscriber {
  readonly filled: Signal
  readonly behind: Set<OpenWatch>
  readonly revision: number
  readonly isOpen: boolean
  beginRevision(revision: number): void
  add(change: Change, watch: OpenWatch): void
  endRevision(): void
  fallBehind(revision: number): void
  noteProgress(): void
  checkRights(): void
  stop(): void
}

export class OpenWatch {
  readonly stream: Subscriber
  readonly request: Watch.Watch
  readonly range: Range
  /** The next revision that it has to get. A live watch gets all after `WatchHub.begun`, too. */
  next: number
  isLive = false
  /** False after it has ended. */
  isOpen = true

  constructor(stream: Subscriber, request: Watch.Watch, next: number) {
    const { end, key } = request
    const from = toText(key, 0, key.length)
    this.stream = stream
    this.request = request
    this.range = {
      from,
      to: end.length === 0 ? from + "\0" : Layout.isUnbounded(end) ? endOfKeys : toText(end, 0, end.length)
    }
    this.next = next
  }

  /** Whether the watch has to get a change of one of its keys. */
  wants(change: Change): boolean {
    return change.revision >= this.next && this.wantsKindOf(change)
  }

  wantsKindOf(change: Change): boolean {
    const { deletes, puts } = this.request
    return (puts && deletes) || (change.kv.version === 0 ? deletes : puts)
  }
}
