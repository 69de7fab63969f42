/**
 * A value that is too large for a record. The record has a _reference_, and the JSON lies in _parts_ beside the run. `Uploads.ts` writes
 * them, and `removal/ValueSweep.ts` removes them.
 *
 * A reference is never within the data of a user, so no input can pass for one. It has the hash of its JSON. So equal values have equal
 * references, and a run that returns the result of its step stores that once.
 */
import type { ClientError } from "@dkv/client"
import { Effect, Stream } from "effect"
import { createHash } from "node:crypto"
import * as Limits from "@dkv/shards/base/Limits"
import type { Entity } from "@dkv/shards/storage/Layout"
import type { Store } from "@dkv/shards/storage/Store"
import * as Text from "./Text.ts"

export interface Reference {
  readonly hash: string
  readonly bytes: number
  /** The store has had all its parts at this revision. A caller may come to a result after retention has removed its run. */
  readonly revision?: number | undefined
}

/** What this process has of each reference. It is beside the reference, so no record can get it by mistake. */
const values = new WeakMap<Reference, unknown>()
const texts = new WeakMap<Reference, Text.Text>()

/** Returns a reference if the JSON of this value has more than `inlineBytesMax`. */
export const pack = (value: unknown, inlineBytesMax: number = Limits.inlineBytesMax): Reference | undefined => {
  if (hasLongStrings(value)) return Effect.runSync(measure(Text.of(value), Effect.void))
  const json = JSON.stringify(value ?? null)
  // UTF-8 has up to three bytes for each unit of UTF-16.
  if (3 * json.length <= inlineBytesMax || Buffer.byteLength(json) <= inlineBytesMax) return undefined
  return Effect.runSync(measure(Text.ofJson(json), Effect.void))
}

/** Whether its long strings alone make a value large. */
export const hasLongStrings = (value: unknown): boolean => Text.longLengthOf(value) > Limits.inlineBytesMax

/** Like `pack`, but other work gets a turn after each part. */
export const packInTurns = (text: Text.Text): Effect.Effect<Reference> => measure(text, Effect.yieldNow)

const measure = Effect.fnUntraced(function*(text: Text.Text, pause: Effect.Effect<void>): Effect.fn.Return<Reference> {
  const hash = createHash("sha256")
  let bytes = 0
  for (const part of Text.parts(text)) {
    hash.update(part)
    bytes += part.length
    yield* pause
  }
  const reference = { hash: hash.digest("base64url"), bytes }
  texts.set(reference, text)
  return reference
})

/** The JSON of a reference that `pack` has made. Any other comes from a record, which keeps its parts. */
export const textOf = (reference: Reference): Text.Text | undefined => texts.get(reference)

/** Keeps the value in the place of its JSON, once the parts are pinned. So results that wait for their turn take their size only once. */
export const dropText = (reference: Reference): void => {
  valueOf(reference)
  texts.delete(reference)
}

export const isLoaded = (reference: Reference): boolean => values.has(reference) || texts.has(reference)

/** It throws unless the value is loaded. */
export const valueOf = (reference: Reference): unknown => {
  if (!isLoaded(reference)) throw new Error("dkv has not loaded a large value, so please report this")
  if (!values.has(reference)) values.set(reference, Text.parse(texts.get(reference)!))
  return values.get(reference)
}

/** Why a value of this size cannot be stored, if it cannot. `moreBytes` will be stored with it. */
export const excessOf = (bytes: number, title: string, verb: "return" | "send", moreBytes = 0): string | undefined =>
  bytes + moreBytes <= Limits.valueBytesMax
    ? undefined
    : `${title} has ${bytes} bytes, and the limit is 16 MiB: store the data elsewhere, and ${verb} its name`

/**
 * Reads the values that this process lacks. It dies if one has been removed.
 *
 * @param revision at which their records were read
 */
export const load = Effect.fnUntraced(function*(
  { client, layout }: Store,
  run: Entity,
  references: ReadonlyArray<Reference>,
  revision?: number
): Effect.fn.Return<void, ClientError> {
  for (const reference of references) {
    if (isLoaded(reference)) continue
    const read = (revision?: number): Effect.Effect<Buffer, ClientError> =>
      Effect.map(
        Stream.runCollect(client.stream({ prefix: layout.parts(run, reference.hash), revision })),
        (parts) => Buffer.concat(parts.map(({ value }) => value))
      )
    let text = yield* read()
    if (text.length !== reference.bytes) {
      text = yield* Effect.catchIf(read(reference.revision ?? revision), isCompacted, () => Effect.succeed(text))
    }
    if (text.length !== reference.bytes) return yield* Effect.die(removed(run, reference))
    values.set(reference, JSON.parse(text.toString()))
  }
})

const isCompacted = ({ detail }: ClientError): boolean => detail === "Compacted"

const removed = ({ entityId, entityType }: Entity, { bytes }: Reference): Error =>
  new Error(
    `a value of ${bytes} bytes of ${entityType} ${entityId} is no longer in the store, because its run was removed: ` +
      "give that workflow a longer retention"
  )
