/**
 * The states of layouts 1 to 4 do not name the fields of `initial` (`InitialFields.ts`). So the first program that runs their
 * type in this layout stores its own fields for all of them. Only a field that comes later counts as new.
 */
import { Client, type ClientError, Transaction } from "@dkv/client"
import { Context, Effect, Option, Result, Stream } from "effect"
import { patiently } from "../../base/Retries.ts"
import type { Fields } from "./InitialFields.ts"
import { part } from "../Layout.ts"
import * as Records from "../Records.ts"
import type { Store } from "../Store.ts"

export interface FirstFields {
  readonly of: (type: string) => Fields | undefined
  /** A runner calls it before it runs the type. */
  readonly note: (type: string, fields: Fields) => Effect.Effect<void>
}

export const Current: Context.Reference<FirstFields | undefined> = Context.Reference<FirstFields | undefined>(
  "@dkv/actors/FirstFields",
  { defaultValue: () => undefined }
)

export const load = Effect.fnUntraced(
  function*({ client, layout }: Store): Effect.fn.Return<FirstFields, ClientError> {
    const keyOf = (type: string): string => layout.firstFields + part(type)
    const stored = yield* Stream.runCollect(client.stream({ prefix: layout.firstFields }))
    const all = new Map<string, Fields | undefined>(stored.map((one) => [Client.keyText(one.key), fieldsIn(one)]))
    const store = Effect.fnUntraced(function*(type: string, fields: Fields) {
      // Until this layout has run the type, all its states are older ones.
      const prefix = layout.state({ entityType: type, entityId: "" })
      const [state] = (yield* client.page({ prefix, limit: 1 })).kvs
      if (state === undefined || fieldsIn(state) !== undefined) return
      const outcome = yield* client.transact({
        if: [Transaction.isMissing(keyOf(type))],
        then: { put: Transaction.put(keyOf(type), Records.encode({ fields })) },
        else: { first: Transaction.get(keyOf(type)) }
      })
      all.set(keyOf(type), outcome.succeeded ? fields : fieldsIn(Option.getOrThrow(outcome.results.first)))
    })
    return {
      of: (type) => all.get(keyOf(type)),
      note: (type, fields) => fields === 0 || all.has(keyOf(type)) ? Effect.void : patiently(store(type, fields))
    }
  }
)

/** A key may have been overwritten by hand. */
const fieldsIn = (stored: Client.KeyValue): Fields | undefined =>
  Result.getOrUndefined(Result.try(() => Records.decode<{ readonly fields?: Fields }>(stored).fields))
