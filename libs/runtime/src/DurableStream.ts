/**
 * Streams that an actor or a run appends to, and that readers follow from any position. `docs/guides/applications/streams.md` is the manual.
 *
 * **Example** (Append in a step)
 *
 * ```ts
 * import { DurableStream, Workflows } from "dkv/actors"
 * import { Effect, Schema } from "effect"
 *
 * const Tokens = DurableStream.make("Tokens", { value: Schema.String })
 *
 * const answer = Workflows.step("answer", Effect.forEach(["a", "b"], (token) => DurableStream.append(Tokens, token)))
 * ```
 */
import type { ClientError } from "@dkv/client"
import { Effect, Predicate, type Schema, Stream } from "effect"
import * as ActorDefinitions from "./actors/ActorDefinitions.ts"
import { Actors } from "./actors/ActorsService.ts"
import type { AdminError } from "./admin/AdminError.ts"
import * as Subscriptions from "./admin/Subscriptions.ts"
import * as Limits from "@dkv/shards/base/Limits"
import type { Entry, ReadOptions as Positions } from "@dkv/shards/streams/Reader"
import { codecOf } from "@dkv/workflows/journal/Exits"
import * as Appends from "@dkv/workflows/steps/Appends"
import * as OptionChecks from "@dkv/shards/base/OptionChecks"
import * as ValueText from "@dkv/shards/base/ValueText"

export type { Entry }

export interface ReadOptions extends Positions, Subscriptions.AllAttempts {}

export interface DurableStream<Value extends Schema.Top = Schema.Top> {
  readonly name: string
  readonly value: Value
  readonly keep: number
}

/** Each actor and each run has its own stream of this name. With `keep`, that has only so many of its newest entries. */
export const make = <Value extends Schema.Top>(
  name: string,
  { keep = Infinity, value, ...others }: { readonly value: Value; readonly keep?: number | undefined }
): DurableStream<Value> => {
  if (typeof name !== "string" || name === "" || name.length > Limits.namePartLengthMax) {
    throw new Error(`a stream needs a name of 1 to ${Limits.namePartLengthMax} characters as its first argument`)
  }
  OptionChecks.refuseSurplus(`the stream ${name}`, others, ["value", "keep"])
  if (keep !== Infinity && !(Number.isInteger(keep) && keep >= 1)) {
    throw new Error(`keep of the stream ${name} is a number of entries from 1, not ${ValueText.shown(keep)}`)
  }
  return { name, value, keep }
}

/**
 * Appends to the stream of the present actor or run. In a handler, it is part of the commit. In a body, it is a step. In a step,
 * entries are stored in batches, and all before its result. A value above the limit of size is a defect.
 */
export const append = <Value extends Schema.Top>(
  { keep, name, value: schema }: DurableStream<Value>,
  value: Value["Type"]
): Effect.Effect<void, never, Value["EncodingServices"]> =>
  Effect.flatMap(
    codecOf(schema).encode(value),
    (json) => Appends.append({ name, keep, json: JSON.stringify(json ?? null) })
  )

/**
 * Follows the stream of an actor or a run. That of a run ends when the run has finished. It fails with the reason `NotFound` if there is
 * no such run, and with `Invalid` for a wrong position. It is interrupted when the layer of `Actors` closes.
 */
export const read = <Value extends Schema.Top>(
  owner: { readonly name: string } | { readonly _tag: string },
  id: string,
  stream: DurableStream<Value>,
  options: ReadOptions = {}
): Stream.Stream<Entry<Value["Type"]>, AdminError | ClientError, Actors | Value["DecodingServices"]> => {
  const isOwner = Predicate.isObjectKeyword(owner) && ("_tag" in owner || ActorDefinitions.of(owner) !== undefined)
  if (!isOwner || typeof id !== "string" || stream?.value === undefined) {
    return Stream.die(
      new Error(
        "read needs an actor or a workflow, then its id or key as a string, and then the stream. Give definitions, not their names"
      )
    )
  }
  const { name, value: schema } = stream
  const { decode } = codecOf(schema)
  const which = "_tag" in owner
    ? { kind: "workflow", type: owner._tag } as const
    : { kind: "actor", type: owner.name } as const
  return Stream.suspend(() => {
    let { after } = options
    return Actors.use(({ exposed }) => Subscriptions.stream(exposed, { ...options, ...which, after, id, name })).pipe(
      Effect.map(({ entries, position }) => {
        after = position
        return Stream.mapArray(entries, (all) => (after = all.at(-1)!.position, all))
      }),
      Subscriptions.throughOutages
    )
  }).pipe(
    Stream.mapArrayEffect((all) =>
      Effect.orDie(Effect.forEach(all, (entry) =>
        entry.isMarker
          ? Effect.succeed({ ...entry, value: entry.value ?? undefined })
          : Effect.map(decode(entry.value), (value) => ({ ...entry, value }))))
    )
  )
}
