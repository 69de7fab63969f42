/**
 * Layout of the `head` that the state machine gets with each applied batch: version u8, applied index u64, applied term
 * u64, index of the configuration u64, configuration, then u8: whether a group of a client session continues after the
 * applied index. If it does: index and term of the session, first index and term of the group, u64 each, and the
 * group's runs as in a stamp. `SessionCodec` has the layout of the session records.
 *
 * The version is the cluster's level. So a program that does not know the level refuses the state, and does not take it
 * for damaged.
 */
import * as ClusterLevel from "../core/ClusterLevel.ts"
import type { Configuration } from "../core/Configuration.ts"
import type { LogIndex, Term } from "../core/Entry.ts"
import type { OpenGroup } from "../OpenGroup.ts"
import { Malformed, Reader, Writer } from "./Bytes.ts"
import * as ConfigurationCodec from "./ConfigurationCodec.ts"
import * as SessionCodec from "./SessionCodec.ts"

export interface Head {
  readonly index: LogIndex
  readonly term: Term
  readonly configurationIndex: LogIndex
  readonly configuration: Configuration
  /** The group of a session that began at or before the applied index and continues after it. */
  readonly group: OpenGroup | undefined
}

export const encodeHead = (head: Head): Uint8Array => {
  const writer = new Writer(256)
  writer.uint8(ClusterLevel.of(head.configuration)).uint64(head.index).uint64(head.term).uint64(head.configurationIndex)
  ConfigurationCodec.write(writer, head.configuration).uint8(head.group === undefined ? 0 : 1)
  if (head.group !== undefined) {
    const { firstIndex, runs, session, term } = head.group
    writer.uint64(session.index).uint64(session.term).uint64(firstIndex).uint64(term)
    SessionCodec.writeRuns(writer, runs)
  }
  return writer.finish()
}

/** Throws `Malformed`. */
export const decodeHead = (bytes: Uint8Array): Head => {
  const reader = new Reader(bytes)
  expectVersion(reader)
  const head: Head = {
    index: reader.uint64(),
    term: reader.uint64(),
    configurationIndex: reader.uint64(),
    configuration: ConfigurationCodec.read(reader),
    group: reader.boolean() ? readGroup(reader) : undefined
  }
  reader.end()
  return head
}

const readGroup = (reader: Reader): OpenGroup => ({
  session: { index: reader.uint64(), term: reader.uint64() },
  firstIndex: reader.uint64(),
  term: reader.uint64(),
  runs: SessionCodec.readRuns(reader)
})

/** Whether this program knows the version of the bytes. */
export const isKnown = ([version = 0]: Uint8Array): boolean => version >= 1 && version <= ClusterLevel.known

const expectVersion = (reader: Reader): void => {
  const found = reader.uint8()
  if (found === 0 || found > ClusterLevel.known) {
    throw new Malformed(`raft state of version ${found}; this program knows versions up to ${ClusterLevel.known}`)
  }
}
