/**
 * A finished run keeps its steps in its start, and not in a key each. Most of a row is its key and its envelope, so a small step
 * then takes a twentieth of the space.
 */
import { deflateRawSync, inflateRawSync } from "node:zlib"
import * as Exits from "./Exits.ts"
import * as Format from "./Format.ts"
import { isLostTimer } from "./OpenSteps.ts"

/**
 * `start` counts from the end of the step before, or from the start of the run. `others` has the fields that differ from those of
 * a step that has succeeded with `value`, at the next position. In there, null stands for a missing field.
 */
type Step = readonly [name: string, start: number, millis: number | null, value: unknown, others?: object]

type Packed = NonNullable<Format.Row["steps"]>

/** Shorter JSON gets no shorter by compression. */
const compressedLengthMin = 200

/** Small tables are quick to set up. */
const compression = { memLevel: 4, windowBits: 12, chunkSize: 1024 }

/** The start of a run with its steps, which are in the order of their results. */
export const fold = (
  start: Format.Row,
  entries: ReadonlyArray<Format.Entry>,
  head: Format.Head | undefined
): Format.Row => {
  const { address, payload, requestId, tag } = start.envelope
  // Only a message in an inbox needs the other fields, such as those of its trace.
  const envelope = { requestId, address, tag, payload } as Format.Row["envelope"]
  const steps = pack(entries.flatMap(finished), Format.timeOf(requestId))
  const { generation } = head ?? {}
  return { ...start, envelope, isListed: undefined, isDirect: undefined, secretRevision: undefined, steps, generation }
}

/** What a finished run needs of an entry. The time of a first turn is that of the steps that it has asked for. */
export const finished = (given: Format.Entry): Format.Entry | Array<never> => {
  const { digest, ...entry } = Format.loosened(given)
  const isImplied = entry.kind === "marker" && (entry.isThrown ?? entry.generation) === undefined &&
    (given.next ?? 0) > 0
  if (isImplied || isLostTimer(entry)) return []
  return entry.kind === "step" || digest === undefined ? entry : { ...entry, digest }
}

/** The times of the steps count from `since`. */
export const pack = (entries: ReadonlyArray<Format.Entry>, since: number): Packed => {
  let last = since
  const steps = entries.map((entry, at): Step => {
    const { attempts, endedAt, exit, kind, name, position, startedAt, ...rest } = entry
    const isPlain = exit?._tag === "Success" && exit.value !== undefined
    const others = {
      ...rest,
      kind: kind === "step" ? undefined : kind,
      position: position === at + 1 ? undefined : position ?? null,
      exit: isPlain ? undefined : exit ?? null,
      attempts: exit === undefined || attempts?.error !== undefined ? attempts : undefined
    }
    const millis = endedAt === undefined ? null : endedAt - startedAt
    const step = [name, startedAt - last, millis, isPlain ? exit.value : null] as const
    last = endedAt ?? startedAt
    return Object.values(others).every((value) => value === undefined) ? step : [...step, others]
  })
  const json = JSON.stringify(steps)
  const compressed = json.length < compressedLengthMin ? json : deflateRawSync(json, compression).toString("base64")
  return compressed.length < json.length ? compressed : steps
}

/** The same start without its steps. */
export const unfold = (start: Format.Row): Format.Row => ({
  ...start,
  envelope: { ...start.envelope, _tag: "Request", headers: {} },
  steps: undefined,
  result: undefined,
  generation: undefined
})

/** An older runner that restarts a run leaves the steps in its start. But it changes the head, and then they do not count. */
export const entriesOf = (start: Format.Row, head: Format.Head | undefined): Array<Format.Entry> =>
  start.steps === undefined || start.generation !== head?.generation
    ? []
    : unpack(start.steps, Format.timeOf(start.envelope.requestId))

export const unpack = (packed: Packed, since: number): Array<Format.Entry> => {
  const steps = (typeof packed === "string"
    ? JSON.parse(inflateRawSync(Buffer.from(packed, "base64")).toString())
    : packed) as ReadonlyArray<Step>
  let last = since
  return steps.map(([name, offset, millis, value, others], at) => {
    const startedAt = last + offset
    last = startedAt + (millis ?? 0)
    const endedAt = millis === null ? null : last
    const fields = { kind: "step", name, startedAt, endedAt, position: at + 1, exit: Exits.success(value), ...others }
    return Object.fromEntries(Object.entries(fields).filter(([, field]) => field !== null)) as unknown as Format.Entry
  })
}
