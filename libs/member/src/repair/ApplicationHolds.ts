/**
 * Holds all runs and timers of each application in restored data. Otherwise the timeouts of lost events would fire at the start, and
 * cancel orders that were paid. The keys are those of `Layout.ts` and `Holds.ts` in `libs/shards`, below any prefix.
 */
import { Command, KvReader } from "@dkv/kv"
import { SpaceLimit } from "@dkv/protocol/internal"
import { ClusterLevel, Offline, type StateMachine } from "@dkv/raft"
import { Clock, Effect, Option } from "effect"
import { isApplication } from "./RunnerLeases.ts"

/** The keys of one read. */
const pageKeys = 10_000

const settings = Buffer.from("/settings")

type Commands = Effect.Effect<
  ReadonlyArray<Uint8Array>,
  StateMachine.StateMachineError,
  KvReader | StateMachine.StateMachine
>

/** The commands that hold them. It adds the prefix of each application to `prefixes`. Data without an application gets no command. */
export const commands = (prefixes: Array<string>): Commands =>
  Effect.flatMap(applications, (found) => {
    prefixes.push(...found.map(String))
    return puts(found.map(keyOf), { isHeld: true })
  })

/** For an automatic restore: a hold that has ended already, so retention and timeouts wait for a while. The hold of an operator stays. */
export const graces: Commands = Effect.gen(function*() {
  const { read } = yield* KvReader
  const keys: Array<Buffer> = []
  for (const key of (yield* applications).map(keyOf)) {
    const [found] = yield* read([{ key, end: new Uint8Array(), limit: 1, reverse: false }])
    const isHeld = found?._tag === "Range" &&
      found.kvs.some(({ value }) => Buffer.from(value).includes(`"isHeld":true`))
    if (!isHeld) keys.push(key)
  }
  return yield* puts(keys, { isHeld: false, isAutomatic: true })
})

const keyOf = (prefix: Buffer): Buffer => Buffer.concat([prefix, Buffer.from("hold/all")])

const puts = Effect.fnUntraced(function*(keys: ReadonlyArray<Buffer>, hold: object) {
  const value = Buffer.from(JSON.stringify({ ...hold, at: yield* Clock.currentTimeMillis, isRestore: true }))
  // The backup may be that of a full store.
  const level = ClusterLevel.of(Option.getOrThrow(yield* Offline.inspectState).configuration)
  const overdraft = level < SpaceLimit.overdraftLevel ? undefined : SpaceLimit.overdraftPartsMax
  return keys.map((key) =>
    Command.encodeTransaction({
      _tag: "Transaction",
      conditions: [],
      success: [{ _tag: "Put", key, value }],
      failure: [],
      overdraft
    })
  )
})

/** There is no list of them, and one that has no process has no lease. So it looks at each key. */
const applications = Effect.gen(function*() {
  const { read } = yield* KvReader
  const found: Array<Buffer> = []
  for (let key: Uint8Array = Uint8Array.of(0);;) {
    const [page] = yield* read([{
      key,
      end: Uint8Array.of(0),
      limit: pageKeys,
      reverse: false,
      details: { keysOnly: true }
    }])
    if (page?._tag !== "Range") return yield* Effect.die(`the restored keys cannot be read: ${page?.message}`)
    for (const { key } of page.kvs) {
      if (!settings.equals(key.subarray(-settings.length))) continue
      const prefix = Buffer.from(key.subarray(0, 1 - settings.length))
      if (yield* isApplication(prefix.toString("latin1"))) found.push(prefix)
    }
    if (!page.more) return found
    key = Buffer.concat([page.kvs.at(-1)!.key, Uint8Array.of(0)])
  }
})
