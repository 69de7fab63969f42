/** Where a continuous backup is stored: named objects that never change. `buckets/` has the implementations. */
import { type Effect, Schema } from "effect"

/** The bucket has not answered, or has refused. A write may have taken effect. The message has no credentials. */
export class BucketError extends Schema.TaggedError<BucketError>()("BucketError", {
  message: Schema.String,
  /** The same request fails again until an operator changes a setting, or the bucket. */
  isLasting: Schema.optional(Schema.Boolean),
  cause: Schema.optional(Schema.Defect())
}) {}

export interface Listed {
  readonly name: string
  /** The time since it was written, by the clock of the bucket. */
  readonly ageMillis: number
}

export interface Range {
  readonly prefix: string
  /** Only names above this one. */
  readonly after?: string | undefined
  /** At most 1000. */
  readonly limit: number
}

/** A name has ASCII letters, digits, `-` and `/`. Each call ends by itself, and sees all writes that have succeeded before. */
export interface Bucket {
  /** For messages. */
  readonly url: string
  /** Stores a whole object durably. Returns false, and changes nothing, if one with this name exists. */
  readonly create: (name: string, bytes: Uint8Array) => Effect.Effect<boolean, BucketError>
  /** Undefined if the bucket exists, and has no such object. */
  readonly get: (name: string) => Effect.Effect<Uint8Array | undefined, BucketError>
  /** In the order of their names. Fewer than `limit` means that there are no more. */
  readonly list: (range: Range) => Effect.Effect<ReadonlyArray<Listed>, BucketError>
  /** Succeeds also if the object is missing. */
  readonly remove: (name: string) => Effect.Effect<void, BucketError>
}
