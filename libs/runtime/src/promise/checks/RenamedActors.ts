/**
 * The name of an actor is part of its keys, so a renamed actor would start without its states. The store keeps the calls of each type
 * that has run. A program is refused if it has a new type in the place of one with the same calls.
 *
 * A rollback passes, because all its types have run before.
 */
import { Client } from "@dkv/client"
import { Effect, Stream } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import { patiently } from "@dkv/shards/base/Retries"
import { ActorsError } from "@dkv/shards/base/errors/ActorsError"
import { part } from "@dkv/shards/storage/Layout"
import * as Records from "@dkv/shards/storage/Records"
import { Actors } from "../../actors/ActorsService.ts"
import * as ActorDefinitions from "../../actors/ActorDefinitions.ts"

interface Type {
  readonly name: string
  /** Sorted. */
  readonly calls: ReadonlyArray<string>
}

/** Call it before a runner runs these actors. A refusal is a defect. */
export const check = Effect.fnUntraced(
  function*(actors: ReadonlyArray<{ readonly name: string }>): Effect.fn.Return<void, never, Actors> {
    const { isRunner, sender: { store: { client, layout } } } = yield* Actors
    if (!isRunner || actors.length === 0) return
    const hasStates = ({ name }: Type): Effect.Effect<boolean> => {
      const range = { prefix: layout.state({ entityType: name, entityId: "" }), limit: 1, keysOnly: true }
      return Effect.map(patiently(client.page(range)), ({ kvs }) => kvs.length > 0)
    }
    const own = actors.flatMap(typeOf)
    const stored = yield* patiently(Stream.runCollect(client.stream({ prefix: layout.types })))
    const known = stored.map((one) => Records.decode<Type>(one))
    const gone = known.filter(({ name }) => !own.some((type) => type.name === name))
    for (const added of own.filter(({ name }) => !known.some((type) => type.name === name))) {
      for (const old of gone.filter(({ calls }) => calls.join() === added.calls.join())) {
        if ((yield* hasStates(old)) && !(yield* hasStates(added))) return yield* Effect.die(refusal(old, added))
      }
    }
    const texts = new Set(stored.map(({ value }) => Client.text(value)))
    yield* Effect.forEach(
      own.filter((type) => !texts.has(JSON.stringify(type))),
      (type) => patiently(client.put(layout.types + part(type.name), Records.encode(type))),
      { concurrency: Limits.readsMax, discard: true }
    )
  }
)

const typeOf = (actor: { readonly name: string }): Array<Type> => {
  const calls = ActorDefinitions.of(actor)?.calls
  return calls === undefined ? [] : [{ name: actor.name, calls: [...calls.keys()].sort() }]
}

const refusal = (old: Type, added: Type): ActorsError =>
  new ActorsError({
    message:
      `the actor ${added.name} is new, and has the calls of ${old.name}, which has stored states and is not in this ` +
      `program. A renamed actor would start empty: keep the name, as in actor(${JSON.stringify(old.name)}, …). ` +
      `If ${added.name} is another actor, run the program once with both`
  })
