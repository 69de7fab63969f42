/** The stored state of an actor: JSON with the version of its schema. */
import { Client } from "@dkv/client"
import { Effect, Option, Predicate } from "effect"
import type { Schema } from "effect"
import * as Limits from "../../base/Limits.ts"
import * as FirstFields from "./FirstFields.ts"
import { isHashed } from "../Layout.ts"
import { Blocked } from "./Blocked.ts"
import * as Codecs from "./Codecs.ts"
import * as InitialFields from "./InitialFields.ts"
import * as UnknownFields from "./UnknownFields.ts"

export interface Stored {
  readonly version: number
  readonly state: unknown
  /** Those of `initial`. Layouts 1 to 4 lack it, and so does a state that is no object. */
  readonly fields?: InitialFields.Fields | undefined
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
  /** Present if the stored state has fields that this program does not know. */
  readonly unknown: Unknown | undefined
}

interface Unknown {
  /** For those that the schema lacks. */
  readonly versions: UnknownFields.Versions | undefined
  /** For those that `initial` lacks. Its `state` is an `InitialFields.excerpt`. */
  readonly others: Required<Pick<Stored, "fields" | "state">> | undefined
}

/** The `initial` of a definition. */
interface Initial {
  readonly json: unknown
  readonly fields: InitialFields.Fields
  readonly fieldsText: string
}

/** By a state that a handler has set: the fields that it has removed by their names, as with `delete`. */
export const removals: WeakMap<object, ReadonlyArray<string>> = new WeakMap()

export interface State<A> {
  /** The `initial` of the definition. */
  readonly given: A
  /** A new copy each time. */
  readonly initial: Effect.Effect<A>
  /** Those of `initial`. */
  readonly fields: Effect.Effect<InitialFields.Fields>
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

  let described: Effect.Effect<Initial> | undefined
  const own: Effect.Effect<Initial> = Effect.suspend(() =>
    described ?? Effect.flatMap(Effect.exit(codec.encode(definition.initial)), (exit) => {
      const json = exit._tag === "Success" ? exit.value : undefined
      const fields = InitialFields.of(json)
      return described = Effect.succeed({ json, fields, fieldsText: JSON.stringify(fields) })
    })
  )

  /** Gives the new fields of `initial` to a stored state, which is changed in place. */
  const complete = Effect.fnUntraced(function*(stored: Stored): Effect.fn.Return<Stored, Blocked> {
    const { fields: ownFields, json } = yield* own
    const fields = stored.fields ?? (yield* FirstFields.Current)?.of(name) ?? ownFields
    const added = InitialFields.open(json, fields, stored.state)
    // The result of `migrate` is the whole state.
    if (stored.version !== version) return stored
    for (const { owner, path, value } of added) owner[path.at(-1)!] = structuredClone(value)
    for (const { gone, owner, path, value } of added) {
      delete owner[path.at(-1)!]
      if (yield* hasDefault(stored.state, path)) continue
      if (gone !== undefined) return yield* blocked(mayBeRenamed(gone, path.at(-1)!))
      owner[path.at(-1)!] = structuredClone(value)
    }
    return { ...stored, fields }
  })

  /** A default of the schema is meant for stored states, so it comes before `initial`. */
  const hasDefault = (state: unknown, path: ReadonlyArray<string>): Effect.Effect<boolean> =>
    Effect.matchCause(Effect.flatMap(codec.decode(state), codec.encode), {
      onSuccess: (json) => path.reduce((part, field) => Object(part)[field], json) !== undefined,
      onFailure: () => false
    })

  const parse = (text: string): Effect.Effect<Stored, Blocked> => {
    const stored = Option.getOrUndefined(parseJson(text)) as Stored | null | undefined
    return typeof stored?.version === "number"
      ? complete(stored)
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
    const versions = UnknownFields.find(stored.state, yield* codec.encode(state))
    return { state, unknown: unknownOf(versions, (yield* own).fields, stored.fields!, stored.state) }
  })

  const encode: State<A>["encode"] = (id, opened) =>
    Effect.flatMap(
      own,
      (initial) => Effect.flatMap(codec.encode(opened.state), (known) => write(id, opened, initial, known))
    )

  const write = (
    id: string,
    { state, unknown }: Opened<A>,
    initial: Initial,
    known: unknown
  ): ReturnType<typeof encode> =>
    Effect.clockWith((clock) => {
      let isLossy = false
      const { others, versions } = unknown ?? {}
      const whole = versions === undefined ? known : UnknownFields.restore(versions, known, () => isLossy = true)
      if (isLossy) return Effect.die(new Error(`${name} ${JSON.stringify(id)} ${dropsFields}`))
      const fields = others === undefined
        ? initial.fields
        : InitialFields.after(initial.fields, others.fields!, others.state, whole, removals.get(state as object))
      const fieldsText = fields === initial.fields ? initial.fieldsText : JSON.stringify(fields)
      const text = JSON.stringify({ version, state: whole, id: isHashed(id) ? id : undefined } satisfies Stored)
      // The time and the names of `initial` do not count for the limit. Kept values do.
      const bytes = Buffer.byteLength(text) + fieldsText.length - initial.fieldsText.length
      if (bytes > Limits.recordBytesMax) {
        return Effect.die(
          new Error(
            `the state of this ${name} has ${bytes} bytes, and the limit is ${Limits.recordBytesMax}: divide it among actors`
          )
        )
      }
      const names = Predicate.isObject(whole) ? `,"fields":${fieldsText}` : ""
      return Effect.succeed({
        text: `${text.slice(0, -1)}${names},"at":${Math.floor(clock.currentTimeMillisUnsafe())}}`,
        unknown: unknown && unknownOf(versions && UnknownFields.find(whole, known), initial.fields, fields, whole)
      })
    })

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
    fields: Effect.map(own, ({ fields }) => fields),
    open,
    encode,
    decode: (stored) =>
      stored === undefined ? initial : Effect.orDie(Effect.flatMap(parse(Client.text(stored.value)), read))
  }
}

const unknownOf = (
  versions: Unknown["versions"],
  own: InitialFields.Fields,
  fields: InitialFields.Fields,
  state: unknown
): Unknown | undefined => {
  const others = fields !== own && InitialFields.hasOthers(own, fields)
    ? { fields: structuredClone(fields), state: InitialFields.excerpt(own, fields, state) }
    : undefined
  return versions === undefined && others === undefined ? undefined : { versions, others }
}

const mayBeRenamed = (gone: string, added: string): string =>
  `has the field ${gone}, which initial now lacks, and lacks its new field ${added}. That may be a rename: ` +
  `raise version and give the actor a function migrate, or keep ${gone} in initial`

const dropsFields =
  "would lose fields that this program does not know, because an element of a list has changed or was replaced, " +
  "and has no id: deploy the program that has them, or raise version and write migrate to drop them"

const parseJson = Option.liftThrowable((text: string): unknown => JSON.parse(text))

/** Copies lists, plain objects and the collections of JavaScript. Instances of other classes would lose their methods. */
const copyOf = <A>(value: A): A => {
  if (Array.isArray(value)) return value.map(copyOf) as A
  if (value instanceof Map) return new Map(copyOf([...value])) as A
  if (value instanceof Set) return new Set(copyOf([...value])) as A
  const isPlain = typeof value === "object" && value !== null && Object.getPrototypeOf(value) === Object.prototype
  return isPlain ? Object.fromEntries(copyOf(Object.entries(value))) as A : value
}
