/** Restores the continuous backup of a run at several points, and compares each result with the commands that the members have applied. */
import { KvReader, KvStateMachine } from "@dkv/kv"
import { type Archive, Replay } from "@dkv/member"
import { KeyBounds } from "@dkv/protocol"
import { ClusterLevel, Entry, EntryKind, StateMachine } from "@dkv/raft"
import { MemoryStorage } from "@dkv/storage"
import { Effect, Layer, Random } from "effect"
import type { Rules } from "../rules/Rules.ts"
import type { Watch } from "../rules/Watch.ts"

const earlierPoints = 4

const member = {
  id: "0000000000000001",
  name: "copy",
  peerAddress: "",
  clientAddress: "",
  autoPromote: true,
  witness: false,
  priority: 0
}

/** `revision` is one that the cluster has had some time ago, without faults since. */
export const run = Effect.fnUntraced(
  function*(archive: Archive.Archive, watch: Watch, revision: number): Effect.fn.Return<void, Error> {
    const { rules } = watch
    const end = yield* Replay.endFor(archive, {})
    const restore = (target: Replay.Target) =>
      inNewState(Effect.all({ reached: Replay.run(archive, end, target, member), keys: contents }))
    const whole = yield* restore({})
    checkEnd(rules, whole.reached.revision, revision)
    const times = yield* Effect.replicateEffect(Random.nextBetween(end.bases[0]!.at, end.head.at), earlierPoints)
    for (const { keys, reached: { index } } of [whole, ...yield* Effect.forEach(times, (at) => restore({ at }))]) {
      const expected = yield* inNewState(Effect.andThen(applyUpTo(watch, index), contents))
      checkKeys(rules, index, keys, expected)
    }
    watch.events.add("bases of backups", end.bases.length)
  }
)

export const checkEnd = (rules: Rules, reached: number, revision: number): void => {
  rules.check("a backup catches up", reached >= revision, () => `it ends at revision ${reached}, before ${revision}`)
}

export const checkKeys = (rules: Rules, index: number, keys: string, expected: string): void => {
  rules.check(
    "a restore equals the history at a committed index",
    keys === expected,
    () => `it differs at entry ${index}`
  )
}

const inNewState = <A, E>(effect: Effect.Effect<A, E, StateMachine.StateMachine | KvReader>) =>
  Effect.provide(effect, Layer.fresh(Layer.provide(KvStateMachine.layer(), MemoryStorage.layer)))

const applyUpTo = Effect.fnUntraced(function*({ applied }: Watch, last: number) {
  const { apply } = yield* StateMachine.StateMachine
  const meta = { head: Uint8Array.of(0), level: ClusterLevel.known, changes: () => [] }
  for (const [index, { data, term }] of [...applied].sort(([one], [other]) => one - other)) {
    if (index <= last) yield* apply([Entry.make(index, term, EntryKind.Command, data)], meta)
  }
})

/** The revision, and all keys with their values, revisions and leases. */
const contents = Effect.gen(function*() {
  const all = { key: KeyBounds.zero, end: KeyBounds.zero, limit: 0, reverse: false }
  const [found] = yield* (yield* KvReader).read([all])
  if (found?._tag !== "Range") return yield* Effect.die("the keys cannot be read")
  return JSON.stringify([
    found.revision,
    found.kvs.map((one) => ({ ...one, key: one.key.join(), value: one.value.join() }))
  ])
})
