/** The stored state of an actor: JSON with the version of its schema. */
import type { Client } from "@dkv/client"
import { Effect } from "effect"
import type { Schema } from "effect"
import * as Limits from "../Limits.ts"
import * as Records from "../store/Records.ts"
import * as Wire from "./Wire.ts"

export interface Stored {
  readonly version: number
  readonly state: unknown
}

export interface Definition<A> {
  readonly state: Schema.Top
  readonly initial: A
  readonly version?: number | undefined
  readonly migrate?: ((stored: unknown, version: number) => A) | undefined
}

export interface State<A> {
  /** A state that cannot be read, or is too large, is a defect. */
  readonly decode: (stored: Client.KeyValue | undefined) => Effect.Effect<A>
  readonly encode: (state: A) => Effect.Effect<Uint8Array>
}

export const make = <A>(name: string, { initial, migrate, state: schema, version = 1 }: Definition<A>): State<A> => {
  const codec = Wire.codecOf<A>(schema)
  const fault = (why: string) => Effect.die(new Error(`the state of this ${name} ${why}`))
  return {
    decode: (value) =>
      Effect.suspend(() => {
        if (value === undefined) return Effect.succeed(initial)
        const stored = Records.decode<Stored>(value)
        if (stored.version === version) return codec.decode(stored.state)
        const versions = `has version ${stored.version}, and this program has ${version}`
        if (stored.version > version) return fault(`${versions}: upgrade the program`)
        return migrate === undefined
          ? fault(`${versions}: give the actor a function migrate`)
          : Effect.succeed(migrate(stored.state, stored.version))
      }),
    encode: (value) =>
      Effect.flatMap(codec.encode(value), (state) => {
        const bytes = Records.encode({ version, state } satisfies Stored)
        return bytes.length > Limits.recordBytesMax
          ? fault(`has ${bytes.length} bytes, and the limit is ${Limits.recordBytesMax}: divide it among actors`)
          : Effect.succeed(bytes)
      })
  }
}
