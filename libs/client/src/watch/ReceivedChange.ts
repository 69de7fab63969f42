/** A change as it arrived. All watches that get it share it, because there may be thousands. */
import type { Operation, Watch as Wire } from "@dkv/protocol"
import { KeyValues } from "@dkv/protocol/internal"
import { Option } from "effect"
import * as Limits from "../Limits.ts"
import type { Change } from "./Watch.ts"

export class ReceivedChange {
  /** For watches without previous keys. */
  readonly alone: Change
  /** What it takes in memory. */
  readonly bytes: number
  private readonly previous: Operation.KeyValue | undefined
  private whole: Change | undefined

  constructor({ kv, previous }: Wire.Change) {
    const { key, modRevision, ...others } = own(kv)
    this.alone = KeyValues.withJson<Change>({
      ...kv.version > 0 ? { _tag: "Put", ...others } : { _tag: "Delete" },
      key,
      modRevision,
      previous: Option.none()
    })
    this.bytes = Limits.watchChangeBytes + key.length + kv.value.length
    this.previous = previous && own(previous)
  }

  get withPrevious(): Change {
    return this.whole ??= KeyValues.withJson({ ...this.alone, previous: Option.fromUndefinedOr(this.previous) })
  }

  get bytesWithPrevious(): number {
    return this.bytes + (this.previous?.value.length ?? 0)
  }
}

/** The same key with bytes of its own, if they would otherwise keep a much larger frame in memory. */
const own = (kv: Operation.KeyValue): Operation.KeyValue => {
  const { key, value } = kv
  return key.buffer.byteLength > 2 * (key.length + value.length) + Limits.watchChangeBytes
    ? KeyValues.copy(kv)
    : kv
}
