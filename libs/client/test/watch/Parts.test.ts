import { Bytes } from "@dkv/protocol"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { unavailable } from "../../src/ClientError.ts"
import { WatchTable } from "../../src/watch/WatchTable.ts"

it.effect("the parts of a revision confirm a watch, and one that ends between them gets none", () =>
  Effect.gen(function*() {
    let now = 0
    const table = new WatchTable(() => now)
    const key = Uint8Array.of(1)
    const watch = table.add({ key, end: Bytes.empty, from: 2, previous: false, puts: true, deletes: true })
    const kv = { key, value: Bytes.empty, createRevision: 0, modRevision: 2, version: 0, lease: 0 }
    now = 60_000
    table.receive({ _tag: "Changes", revision: 2, changes: [{ ids: [watch.id], kv }], more: true })
    assert.strictEqual(watch.confirmedAt, now)
    const error = unavailable("it has ended")
    table.end(watch)
    watch.fail(error)
    table.receive({ _tag: "Changes", revision: 2, changes: [], more: false })
    assert.strictEqual(yield* Effect.flip(watch.take), error)
  }))
