/** What the keys and values of these stores have in common. */
import { Client, type Transaction } from "@dkv/client"
import { Data, Effect, Option, Schema } from "effect"
import * as Limits from "@dkv/shards/base/Limits"

/** A value cannot be written or read. */
export class InvalidValue extends Data.TaggedError("InvalidValue")<{ readonly message: string }> {}

export const withSlash = (prefix: string): string => prefix === "" || prefix.endsWith("/") ? prefix : `${prefix}/`

export const encode = (record: object): Effect.Effect<Uint8Array, InvalidValue> =>
  Effect.filterOrFail(
    Effect.try({
      try: () => Buffer.from(JSON.stringify(record)),
      catch: (cause) => new InvalidValue({ message: `the value is not JSON: ${String(cause)}` })
    }),
    ({ length }) => length <= Limits.recordBytesMax,
    ({ length }) =>
      new InvalidValue({
        message: `the value has ${length} bytes, and the limit is ${Limits.recordBytesMax}: store the data elsewhere`
      })
  )

export type Decode<A> = (key: string, value: Uint8Array) => Effect.Effect<A, InvalidValue>

export const decoder = <A>(schema: Schema.Codec<A, unknown>): Decode<A> => {
  const decode = Schema.decodeUnknownOption(Schema.fromJsonString(schema))
  return (key, value) =>
    Option.match(decode(Client.text(value)), {
      onSome: Effect.succeed,
      onNone: () =>
        Effect.fail(
          new InvalidValue({
            message: `the key ${key} has a value of another program: delete it, or change the prefix`
          })
        )
    })
}

/** The cluster deletes a key up to two seconds late. So this only frees the space, and the exact end is in the value. */
export const removalAfter = (millis: number): Transaction.Lasting =>
  millis > Limits.expiryMillisMax ? {} : { ttl: Math.max(1, Math.ceil(millis)) }
