import { bytes, inVirtualTime, start } from "@dkv/fixtures/Members"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import * as Caller from "../../src/auth/Caller.ts"
import { isTemporary } from "../../src/BackendError.ts"
import { backendOver } from "../Backends.ts"

const watch = { id: 1, key: bytes("k"), end: bytes(""), from: 0, previous: false, puts: true, deletes: true }

describe("a member without a leader", () => {
  it.effect("begins a watch from now on and reports progress, but only if the call accepts an old state", () =>
    inVirtualTime(Effect.gen(function*() {
      const names = ["a", "b"]
      const [first, second] = yield* Effect.forEach(names, (name) => start(name, names))
      const { client, kv } = yield* first!.ready
      yield* client.put("k", "")
      const { revision } = yield* client.page({})
      yield* second!.stop
      const backend = yield* backendOver(kv)
      const stream = yield* backend.as(Caller.of(Caller.proofOf("root"), ""), { timeoutMillis: 500 }).watches.open()
      assert.isTrue(isTemporary(yield* Effect.flip(stream.begin([watch]))))
      assert.isTrue(isTemporary(yield* Effect.flip(stream.requestProgress())))
      yield* stream.begin([watch], { stale: true })
      yield* stream.requestProgress({ stale: true })
      assert.deepStrictEqual((yield* stream.next).filter(({ _tag }) => _tag !== "Progress"), [
        { _tag: "Begun", id: 1, revision, storeRevision: revision },
        { _tag: "RequestedProgress", revision, except: [] }
      ])
    })))
})
