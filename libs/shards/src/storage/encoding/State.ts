/** The stored state of an actor: JSON with the version of its schema. */
import { Client } from "@dkv/client"
import { Effect, Option, Predicate } from "effect"
import type { Schema } from "effect"
import * as Limits from "../../base/Limits.ts"
import * as Warnings from "../../base/Warnings.ts"
import { isHashed } from "../Layout.ts"
import { Blocked } from "./Blocked.ts"
import * as Codecs from "./Codecs.ts"
import * as UnknownFields from "./UnknownFields.ts"

export interface Stored {
  readonly version: number
  readonly state: unknown
  /** Only if the key has a hash in its place. */
  readonly id?: string | undefined
  /** The time of its change, for operators. */
  readonly at?: number | undefined
}

export interface Definition<A> {
  readonly state: Schema.Top
  readonly initial: A
  readonly version?: number | undefined
  readonly migrate?: ((stored: unknown, version: number) => A) | undefined
}

export interface Opened<A> {
  readonly state: A
  /** Present if the stored state has fields that the schema lacks. */
  readonly unknown: UnknownFields.Versions | undefined
}

export interface State<A> {
  /** The `initial` of the definition. */
  readonly given: A
  /** A new copy each time. */
  readonly initial: Effect.Effect<A>
  /** A copy of a state that is the `initial` of the definition, or has an object of it as a field. Any other is returned as it is. */
  readonly unshared: (state: A) => A
  /** For a reader. A state that cannot be read is a defect. */
  readonly decode: (stored: Pick<Client.KeyValue, "value"> | undefined) => Effect.Effect<A>
  /** For the actor, which will write it again. */
  readonly open: (text: string | undefined) => Effect.Effect<Opened<A>, Blocked>
  /** A state that is too large is a defect. */
  readonly encode: (
    id: string,
    opened: Opened<A>
  ) => Effect.Effect<Pick<Opened<A>, "unknown"> & { readonly text: string }>
}

export const make = <A>(name: string, definition: Definition<A>): State<A> => {
  const { migrate, version = 1 } = definition
  const codec = Codecs.of<A>(definition.state)
  const blocked = (why: string): Blocked => new Blocked({ message: `the state of this ${name} ${why}` })

  let initialText: string | undefined
  const initial = Effect.gen(function*() {
    initialText ??= JSON.stringify(yield* codec.encode(definition.initial))
    return yield* Effect.orDie(codec.decode(JSON.parse(initialText)))
  }).pipe(
    // It is never stored, so it need not pass the checks of its schema.
    Effect.catchDefect(() => Effect.sync(() => copyOf(definition.initial)))
  )

  const parse = (text: string): Effect.Effect<Stored, Blocked> => {
    const stored = Option.getOrUndefined(parseJson(text)) as Stored | null | undefined
    return typeof stored?.version === "number"
      ? Effect.succeed(stored)
      : Effect.fail(blocked("was not written by an actor: repair or delete its key"))
  }

  const read = (stored: Stored): Effect.Effect<A, Blocked> => {
    if (stored.version === version) {
      return Effect.mapError(
        codec.decode(stored.state),
        ({ message }) => blocked(`does not fit the schema of this program: ${message}`)
      )
    }
    const versions = `has version ${stored.version}, and this program has ${version}`
    if (stored.version > version) return Effect.fail(blocked(`${versions}: upgrade the program`))
    return migrate === undefined ? Effect.fail(blocked(`${versions}: give the actor a function migrate`)) : Effect.try({
      try: () => copyOf(migrate(stored.state, stored.version)),
      catch: (error) => blocked(`${versions}, whose function migrate has failed: ${String(error)}`)
    })
  }

  const open: State<A>["open"] = Effect.fnUntraced(function*(text) {
    if (text === undefined) return { state: yield* initial, unknown: undefined }
    const stored = yield* parse(text)
    const state = yield* read(stored)
    if (stored.version !== version || typeof stored.state !== "object") return { state, unknown: undefined }
    return { state, unknown: UnknownFields.find(stored.state, yield* codec.encode(state)) }
  })

  const encode: State<A>["encode"] = (id, { state, unknown }) =>
    Effect.flatMap(codec.encode(state), (known) => Effect.clockWith((clock) => {
      let warning = Effect.void
      const onLoss = (): void =>
        void (warning = Warnings.warn(`${name} drops fields`, `${name} ${JSON.stringify(id)} ${dropsFields}`))
      const whole = unknown === undefined ? known : UnknownFields.restore(unknown, known, onLoss)
      const text = JSON.stringify({ version, state: whole, id: isHashed(id) ? id : undefined } satisfies Stored)
      const bytes = Buffer.byteLength(text)
      return bytes > Limits.recordBytesMax
        ? Effect.die(
          new Error(
            `the state of this ${name} has ${bytes} bytes, and the limit is ${Limits.recordBytesMax}: divide it among actors`
          )
        )
        : Effect.as(warning, {
          // The time does not count for the limit.
          text: `${text.slice(0, -1)},"at":${Math.floor(clock.currentTimeMillisUnsafe())}}`,
          unknown: unknown && UnknownFields.find(whole, known)
        })
    }))

  const fields = Object.entries(definition.initial ?? {}).filter(([, value]) =>
    typeof value === "object" && value !== null
  )
  const isShared = (state: A): boolean =>
    state === definition.initial ||
    fields.some(([name, value]) => Predicate.hasProperty(state, name) && state[name] === value)

  return {
    given: definition.initial,
    unshared: (state) => isShared(state) ? copyOf(state) : state,
    initial,
    open,
    encode,
    decode: (stored) =>
      stored === undefined ? initial : Effect.orDie(Effect.flatMap(parse(Client.text(stored.value)), read))
  }
}

const dropsFields =
  "drops fields that this program does not know, because an element of a list has changed or was replaced, " +
  "and has no id: give each element an id"

const parseJson = Option.liftThrowable((text: string): unknown => JSON.parse(text))

/** Copies lists, plain objects and the collections of JavaScript. Instances of other classes would lose their methods. */
const copyOf = <A>(value: A): A => {
  if (Array.isArray(value)) return value.map(copyOf) as A
  if (value instanceof Map) return new Map(copyOf([...value])) as A
  if (value instanceof Set) return new Set(copyOf([...value])) as A
  const isPlain = typeof value === "object" && value !== null && Object.getPrototypeOf(value) === Object.prototype
  return isPlain ? Object.fromEntries(copyOf(Object.entries(value))) as A : value
}
