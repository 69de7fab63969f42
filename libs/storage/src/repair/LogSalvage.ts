/**
 * Finds the intact entries of a damaged log, and the positions of the missing ones. After damage, reading continues at
 * the next sync mark or at the next segment, whose header contains the last index before it. So the result is a list of
 * parts with holes between them. Nothing on disk is changed.
 *
 * Source: "Protocol-Aware Recovery for Consensus-Based Storage" (Alagappan et al., FAST 2018). A damaged entry may have
 * been acknowledged by a majority, so the member must not treat it as if it had never existed. It has to be fetched
 * from another member.
 */
import type { HardState } from "@dkv/raft"
import { Entry, type LogIndex, type LogStore, type Term } from "@dkv/raft"
import { Effect } from "effect"
import { Disk, type DiskError, type File } from "../disk/Disk.ts"
import * as LogFormat from "../log/LogFormat.ts"
import { findFiles, toLogError } from "../log/LogRecovery.ts"
import { LogReplay } from "../log/LogReplay.ts"
import * as LogScan from "../log/LogScan.ts"
import type { Visit } from "../log/LogScan.ts"
import { Segment } from "../log/Segment.ts"
import * as SegmentReader from "../log/SegmentReader.ts"

export interface Position {
  readonly index: LogIndex
  readonly term: Term
}

/** A part of a segment that contains no readable records. */
export interface Hole {
  readonly file: File
  readonly salt: number
  readonly from: number
  readonly to: number
}

/**
 * Missing entries between two known positions. `behind` is the first intact entry after them, or the last missing one
 * if its position is known.
 */
export interface Gap {
  readonly before: Position
  readonly behind: Position
  /** The holes that contained the entries, as far as that is known. */
  readonly holes: ReadonlyArray<Hole>
}

export interface Salvage {
  /** Entries up to this one were removed by compaction. */
  readonly start: Position
  readonly lastIndex: LogIndex
  /** In ascending order. Each entry after `start` is intact or in one of the gaps. */
  readonly gaps: ReadonlyArray<Gap>
  readonly hardState: HardState.HardState
  /** Holes that may have contained the latest term or vote, because no later record or header repeats it. */
  readonly doubtful: ReadonlyArray<Hole>
  /** Returns the term of an intact entry or of a known position. */
  readonly termAt: (index: LogIndex) => Term | undefined
  /**
   * Reads intact entries, starting at the first one at or after `from`. Stops at the next gap, or after about
   * `bytesMax` bytes.
   */
  readonly read: (
    from: LogIndex,
    bytesMax: number
  ) => Effect.Effect<ReadonlyArray<Entry.Entry>, LogStore.LogStoreError>
}

/** A position that is not known yet. The first entry that is read sets it. */
const unknownIndex = Number.MAX_SAFE_INTEGER

/** The records between two holes. Mutable. */
interface Part {
  readonly replay: LogReplay
  readonly segments: Array<Segment>
  /** The holes before this part. */
  readonly holes: Array<Hole>
}

const partAfter = (former: Part | undefined): Part => {
  const segments: Array<Segment> = []
  const part: Part = { segments, replay: new LogReplay(segments), holes: [] }
  part.replay.shape.reset(unknownIndex, 0)
  if (former !== undefined) {
    part.replay.start = former.replay.start
    part.replay.shape.hardState = former.replay.shape.hardState
  }
  return part
}

const isBlank = ({ replay: { shape } }: Part): boolean => shape.previousIndex === unknownIndex

/** Mutable; owned by one salvage. */
interface Reading {
  readonly parts: Array<Part>
  /** The holes since the last record or header with a term and vote. */
  doubtful: Array<Hole>
}

const last = ({ parts }: Reading): Part => parts[parts.length - 1]!

/** Starts a new part, because the following records may not continue the previous ones. */
const breakOff = (reading: Reading, hole: Hole | undefined, continued: Segment | undefined): void => {
  if (!isBlank(last(reading))) reading.parts.push(partAfter(last(reading)))
  if (hole !== undefined) {
    last(reading).holes.push(hole)
    reading.doubtful.push(hole)
  }
  if (continued !== undefined && last(reading).segments.at(-1)?.number !== continued.number) {
    last(reading).segments.push(new Segment(continued))
  }
}

/**
 * Reads the log in `directory`, which the caller has locked. The files stay open until the scope closes. Returns a
 * string with the reason if the log cannot be repaired.
 */
export const read = Effect.fnUntraced(function*(directory: string) {
  const disk = yield* Disk
  const { present } = yield* findFiles(directory)
  const found = yield* Effect.forEach(
    present,
    (number) => LogScan.readHeader(`${directory}/${LogFormat.fileName(number)}`)
  )
  const reading: Reading = { parts: [partAfter(undefined)], doubtful: [] }
  for (let at = 0; at < found.length; at++) {
    const { path, result, sizeBytes } = found[at]!
    if (result._tag === "OtherVersion") return `${path} has another format version`
    if (result._tag === "Damaged" || result.header.number !== present[at]) {
      breakOff(reading, undefined, undefined)
      continue
    }
    const broken = adopt(last(reading), result.header)
    if (broken !== undefined) return `${path}: ${broken}`
    reading.doubtful = []
    const file = yield* Effect.acquireRelease(
      disk.open(path, { access: "read" }),
      (file) => Effect.ignore(file.close)
    )
    const { number, salt } = result.header
    last(reading).segments.push(new Segment({ number, path, salt, headerBytes: result.bytes, file }))
    const following = found[at + 1]?.result
    const limit = following?._tag === "Header" ? Math.min(following.header.previousBytes, sizeBytes) : sizeBytes
    const isLast = at === found.length - 1
    const refusal = yield* readRecords(reading, file, { from: result.bytes, limit, salt, isLast })
    if (refusal !== undefined) return `${path}: ${refusal}`
    if (following?._tag === "Header" && following.header.previousBytes > sizeBytes) {
      breakOff(reading, undefined, undefined)
    }
  }
  return isBlank(last(reading)) ? "the end of the log is damaged, so its last entries are unknown" : layOut(reading)
}, Effect.mapError(toLogError))

/** Applies what the header of a segment contains about the log before it. */
const adopt = ({ replay }: Part, header: LogFormat.Header): string | undefined => {
  const { shape } = replay
  if (shape.previousIndex === unknownIndex) shape.reset(header.lastIndex, header.lastTerm)
  else if (shape.lastIndex !== header.lastIndex || shape.lastTerm !== header.lastTerm) {
    return "this segment does not continue the one before it"
  }
  replay.start = { index: header.startIndex, term: header.startTerm }
  return shape.setHardState(header.hardState)
}

/**
 * Reads the records of one segment, and continues after damage if a mark follows it. Returns a string if a record
 * breaks a rule of the log, which damage cannot explain.
 */
const readRecords = Effect.fnUntraced(function*(
  reading: Reading,
  file: File,
  options: { readonly from: number; readonly limit: number; readonly salt: number; readonly isLast: boolean }
): Effect.fn.Return<string | undefined, DiskError> {
  const { isLast, limit, salt } = options
  const visit: Visit = (record) => {
    const { body, end, type } = record
    if (type === LogFormat.RecordType.HardState) reading.doubtful = []
    return type === LogFormat.RecordType.Entry && end - body < Entry.overheadBytes
      ? "an entry that is too short"
      : last(reading).replay.record(record)
  }
  let from = options.from
  while (true) {
    const { broken, damage, end } = yield* LogScan.scan(file, { from, limit, salt, visit })
    if (broken !== undefined) return broken
    if (damage === undefined) return undefined
    const { mark } = yield* LogScan.remainder(file, { from: end, sizeBytes: limit, salt })
    if (mark === undefined && isLast) return undefined
    const expected = markAt(end, salt)
    if (resembles(yield* file.read(end, LogFormat.markBytes), 0, expected)) {
      from = end + expected.length
      continue
    }
    const segment = last(reading).segments.at(-1)!
    breakOff(reading, { file, salt, from: end, to: mark ?? limit }, segment)
    if (mark === undefined) return undefined
    from = mark
  }
})

/** Computes the missing entries between the parts. */
const layOut = ({ doubtful, parts }: Reading): Salvage => {
  const { replay: { shape: { hardState, lastIndex }, start } } = parts[parts.length - 1]!
  const ranges: Array<{ readonly part: Part; readonly from: LogIndex; readonly to: LogIndex }> = []
  let limit = Infinity
  for (const part of parts.toReversed()) {
    const { shape } = part.replay
    const to = Math.min(shape.lastIndex, limit)
    limit = Math.min(limit, shape.previousIndex)
    ranges.unshift({ part, from: Math.max(shape.previousIndex, start.index) + 1, to })
  }
  const gaps: Array<Gap> = []
  let before: Position = start
  let holes: ReadonlyArray<Hole> = []
  for (const { from, part, to } of ranges) {
    const { shape } = part.replay
    const isLast = part === parts[parts.length - 1]
    holes = [...holes, ...part.holes]
    if (to < from && !isLast) continue
    const isKnown = shape.previousTerm > 0
    const base: Position = { index: shape.previousIndex, term: shape.previousTerm }
    const joins = base.index <= start.index || (isKnown && base.index === before.index && base.term === before.term)
    if (!joins) gaps.push({ before, behind: isKnown ? base : { index: from, term: shape.termAt(from) }, holes })
    before = to < from ? (joins ? before : base) : { index: to, term: shape.termAt(to) }
    holes = []
  }
  return {
    start,
    lastIndex,
    gaps,
    hardState,
    doubtful,
    termAt: (index) => {
      const range = ranges.find(({ from, to }) => from <= index && index <= to)
      if (range !== undefined) return range.part.replay.shape.termAt(index)
      return [start, ...gaps.map(({ behind }) => behind)].find((position) => position.index === index)?.term
    },
    read: (from, bytesMax) =>
      Effect.suspend(() => {
        const range = ranges.find((range) => from <= range.to && range.from <= range.to)
        if (range === undefined) return Effect.succeed([])
        return SegmentReader.read(range.part.segments, Math.max(from, range.from), range.to, bytesMax)
      })
  }
}

const markAt = (offset: number, salt: number): Uint8Array => {
  const writer = new LogFormat.RecordWriter(new Uint8Array(LogFormat.markBytes))
  writer.salt = salt
  writer.mark(offset)
  return writer.bytes
}

/**
 * Whether the bytes at `at` are a damaged copy of `record`: either its checksum is intact, or everything except the
 * checksum.
 */
const resembles = (bytes: Uint8Array, at: number, record: Uint8Array): boolean => {
  if (at + record.length > bytes.length) return false
  const isSame = (from: number, to: number) =>
    record.subarray(from, to).every((byte, n) => bytes[at + from + n] === byte)
  return isSame(0, 4) || isSame(4, record.length)
}

/**
 * Checks whether the hole contained only marks and the first of the given entries. Then no term or vote was lost.
 * Returns the number of entries that it contained, or undefined if it may have contained something else.
 */
export const explain = Effect.fnUntraced(function*(
  { file, from, salt, to }: Hole,
  entries: ReadonlyArray<Entry.Entry>
): Effect.fn.Return<number | undefined, LogStore.LogStoreError> {
  const bytes = yield* Effect.mapError(file.read(from, to - from), toLogError)
  let count = 0
  let at = 0
  while (at < bytes.length) {
    const entry = entries[count]
    const mark = markAt(from + at, salt)
    if (resembles(bytes, at, mark)) at += mark.length
    else {
      if (entry === undefined) return undefined
      const writer = new LogFormat.RecordWriter(new Uint8Array(LogFormat.entryBytes(entry.bytes)))
      writer.salt = salt
      writer.entry(entry)
      if (!resembles(bytes, at, writer.bytes)) return undefined
      at += writer.bytes.length
      count++
    }
  }
  return count
})
