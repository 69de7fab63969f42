/** Deletes the ranges of keys that were too large for the commit that has given them up. */
import { Effect, Stream } from "effect"
import * as Records from "../storage/Records.ts"
import type { Store } from "../storage/Store.ts"
import * as Stored from "../storage/Stored.ts"

/** Deletes one, or waits until there is one. */
export const sweep = Effect.fnUntraced(function*(store: Store): Effect.fn.Return<void, Error> {
  const { client, layout: { discarded, prefix } } = store
  const { kvs: [first], revision } = yield* client.page({ prefix: discarded, limit: 1 })
  if (first === undefined) {
    return void (yield* Stream.runHead(client.watch({ prefix: discarded, afterRevision: revision })))
  }
  const { from, to } = Records.decode<Records.Range>(first)
  yield* Stored.removeRange(store, { from: prefix + from, to: prefix + to })
  yield* client.delete(first.key)
})
