/** A watch that loses its right gets no further changes. Its client must not think that it has all of them. */
import type { Watch } from "@dkv/protocol"
import type { Storage } from "@dkv/storage"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Latch } from "effect"
import * as Command from "../../src/command/Command.ts"
import * as Limits from "../../src/Limits.ts"
import * as AccessChange from "../../src/users/AccessChange.ts"
import * as CallerPrefix from "../../src/command/CallerPrefix.ts"
import { bytes, del, open, put } from "../Harness.ts"
import { MapStorage } from "../MapStorage.ts"

const secured: ReadonlyArray<AccessChange.AccessChange> = [
  { _tag: "AddUser", user: "root", hash: "" },
  { _tag: "GrantRole", user: "root", role: "root" },
  { _tag: "AddUser", user: "ann", hash: "" },
  { _tag: "AddRole", role: "a" },
  { _tag: "GrantPermission", role: "a", kind: "read", key: "a", end: "b" },
  { _tag: "GrantRole", user: "ann", role: "a" },
  { _tag: "Enable" }
]

const encode = (change: AccessChange.AccessChange): Uint8Array => AccessChange.encode(Command.tag.access, change)

const turns = Effect.replicateEffect(Effect.yieldNow, 50)

/** Ann watches one key more than a part of a revision has previous keys. `reads` can hold up the storage. */
const watched = Effect.gen(function*() {
  const { service } = new MapStorage()
  const reads = Latch.makeUnsafe(true)
  const getMany: Storage.Reader["getMany"] = (keys) => reads.whenOpen(service.getMany(keys))
  const kv = yield* open({ ...service, getMany })
  const value = "v".repeat(Limits.deliveryBytes / Limits.previousKeysMax)
  yield* kv.apply(Array.from({ length: Limits.previousKeysMax + 1 }, (_, at) => put(`a${at}`, value)))
  yield* kv.applyBytes(secured.map(encode))
  const stream = kv.reader.watch!(() => "ann")!
  stream.begin({ id: 1, key: bytes("a"), end: bytes("b"), from: 0, previous: true, puts: true, deletes: true })
  yield* stream.next
  yield* kv.applyBytes(Command.encodeAll([del("a", "b")], CallerPrefix.prefixOf(kv.reader.access!()!, "root")))
  yield* turns
  return { kv, stream, reads, revoke: kv.applyBytes([encode({ _tag: "RevokeRole", user: "ann", role: "a" })]) }
})

const summaryOf = (delivery: Watch.Delivery): string =>
  "except" in delivery ? `${delivery._tag} except [${delivery.except}]` : delivery._tag

describe("a watch that is denied", () => {
  it.effect("gets no progress beyond the changes that were dropped", () =>
    Effect.gen(function*() {
      const { kv, revoke, stream } = yield* watched
      yield* kv.reader.watchProgress!
      yield* turns
      yield* revoke
      assert.deepStrictEqual((yield* stream.next).map(summaryOf), ["Progress except [1]", "Denied"])
      yield* kv.reader.watchProgress!
      assert.deepStrictEqual((yield* stream.next).map(summaryOf), ["Progress except []"])
    }))

  it.effect("gets no end of a revision whose last part was waiting for previous keys", () =>
    Effect.gen(function*() {
      const { reads, revoke, stream } = yield* watched
      assert.deepInclude((yield* stream.next).at(-1), { _tag: "Changes", more: true })
      yield* reads.close
      yield* Effect.forkChild(Effect.all([turns, revoke, reads.open]))
      assert.include((yield* Effect.flip(stream.next)).message, "only in part")
    }))
})
