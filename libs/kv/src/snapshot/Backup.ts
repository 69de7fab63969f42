/** The present keys of this member as a backup (`BackupFile` of @dkv/protocol), made while the member runs. */
import { BackupFile } from "@dkv/protocol"
import type { StateMachine } from "@dkv/raft"
import { DateTime, Effect, Stream } from "effect"
import { createHash } from "node:crypto"
import * as PresentState from "./PresentState.ts"
import type { Store } from "../apply/Store.ts"
import * as StoreSnapshot from "./StoreSnapshot.ts"

/** Opens a snapshot. After a repair, the state may lack changes that readers have seen. Then it waits for them. */
const readerOf = Effect.fnUntraced(function*(store: Store) {
  while (true) {
    yield* store.readable.await
    const reader = yield* store.exclusive(
      Effect.suspend(() =>
        store.replacing ? Effect.undefined : StoreSnapshot.reader(store, { select: PresentState.select })
      )
    )
    if (reader !== undefined) return reader
  }
})

/** The bytes of the file. The state stays as it was at the beginning, until the stream ends. */
export const stream = (
  store: Store,
  about: { readonly member: string; readonly version: string }
): Stream.Stream<Uint8Array, StateMachine.StateMachineError> =>
  Stream.unwrap(Effect.gen(function*() {
    const { read, revision } = yield* readerOf(store)
    const savedAt = DateTime.formatIso(yield* DateTime.now)
    const hash = createHash("sha256")
    const hashed = (bytes: Uint8Array): Uint8Array => {
      hash.update(bytes)
      return bytes
    }
    const beginning: Uint8Array = new Uint8Array(0)
    const parts = Stream.paginate(
      beginning,
      (cursor) => Effect.map(read(cursor), ({ data, next }) => [[hashed(BackupFile.encodePart(data))], next] as const)
    )
    const end = Stream.sync(() => hashed(BackupFile.end))
    const checksum = Stream.sync((): Uint8Array => hash.digest())
    return Stream.make(hashed(BackupFile.encodeHead(new BackupFile.About({ ...about, revision, savedAt })))).pipe(
      Stream.concat(parts),
      Stream.concat(end),
      Stream.concat(checksum)
    )
  }))
