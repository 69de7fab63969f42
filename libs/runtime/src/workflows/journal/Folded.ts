/**
 * A finished run keeps its steps in its start, and not in a key each. Most of a row is its key and its envelope, so a small step
 * then takes a twentieth of the space.
 */
import { deflateRawSync, inflateRawSync } from "node:zlib"
import * as Exits from "./Exits.ts"
import * as Format from "./Format.ts"

/**
 * `start` counts from the end of the step before, or from the start of the run. `others` has the fields that differ from those of
 * a step that has succeeded with `value`, at the next position. In there, null stands for a missing field.
 */
type Step = readonly [name: string, start: number, millis: number | null, value: unknown, others?: object]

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
  let last = Format.timeOf(start.envelope.requestId)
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
  const { address, payload, requestId, tag } = start.envelope
  // Only a message in an inbox needs the other fields, such as those of its trace.
  const envelope = { requestId, address, tag, payload } as Format.Row["envelope"]
  return {
    ...start,
    envelope,
    isListed: undefined,
    steps: compressed.length < json.length ? compressed : steps,
    generation: head?.generation
  }
}

/** The same start without its steps. */
export const unfold = (start: Format.Row): Format.Row => ({
  ...start,
  envelope: { ...start.envelope, _tag: "Request", headers: {} },
  steps: undefined,
  generation: undefined
})

/** An older runner that restarts a run leaves the steps in its start. But it changes the head, and then they do not count. */
export const entriesOf = (start: Format.Row, head: Format.Head | undefined): Array<Format.Entry> => {
  if (start.steps === undefined || start.generation !== head?.generation) return []
  const steps = (typeof start.steps === "string"
    ? JSON.parse(inflateRawSync(Buffer.from(start.steps, "base64")).toString())
    : start.steps) as ReadonlyArray<Step>
  let last = Format.timeOf(start.envelope.requestId)
  return steps.map(([name, offset, millis, value, others], at) => {
    const startedAt = last + offset
    last = startedAt + (millis ?? 0)
    const endedAt = millis === null ? null : last
    const fields = { kind: "step", name, startedAt, endedAt, position: at + 1, exit: Exits.success(value), ...others }
    return Object.fromEntries(Object.entries(fields).filter(([, field]) => field !== null)) as unknown as Format.Entry
  })
}
