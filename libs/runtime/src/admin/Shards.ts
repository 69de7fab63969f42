/** The runners, the shards, and who owns which. `Limits.machinesMax` and `Limits.shardsMax` bound these lists. */
import { Client } from "@dkv/client"
import { Array as Arr, Effect, Stream } from "effect"
import * as ProbeReports from "@dkv/shards/placement/failover/ProbeReports"
import type { Entry } from "@dkv/shards/placement/Registry"
import { part, shardOf, textOf } from "@dkv/shards/storage/Layout"
import * as Records from "@dkv/shards/storage/Records"
import type { Store } from "@dkv/shards/storage/Store"
import { type Failure, settings } from "./Application.ts"
import type { Runner, Shard } from "./Views.ts"

export interface Unreachable {
  readonly address: string
  readonly from: ReadonlyArray<string>
  /** Empty if it is not known. */
  readonly cause: string
}

export const runners = Effect.fnUntraced(function*(store: Store): Effect.fn.Return<Array<Runner>, Failure> {
  const locks = yield* below(store, store.layout.locks)
  const reported = new Set((yield* unreachable(store)).map(({ address }) => address))
  // A runner leaves this list after it has joined the other one.
  const waiting = yield* below(store, store.layout.waiting)
  const listed = yield* below(store, store.layout.runners)
  const others = waiting.filter(([, { lease }]) => !listed.some(([, runner]) => runner.lease === lease))
  return [...listed, ...others].map(([address, stored], at) => {
    const { isHealthy, runner } = Records.decode<Entry>(stored)
    const { groups, weight } = JSON.parse(runner) as Pick<Runner, "groups" | "weight">
    return {
      address,
      isHealthy: isHealthy && !reported.has(address),
      isWaiting: at >= listed.length,
      groups,
      weight,
      shards: locks.filter(([, { lease }]) => lease === stored.lease).length
    }
  })
})

/** The runners that another one cannot reach. A runner with a wrong certificate reaches no other, so its report alone does not count. */
export const unreachable = Effect.fnUntraced(function*(store: Store): Effect.fn.Return<Array<Unreachable>, Failure> {
  const { layout } = store
  const keysBelow = (prefix: string) =>
    Effect.map(below(store, prefix), (all) => new Map(all.map(([name, stored]) => [prefix + name, stored])))
  const reports = yield* keysBelow(layout.unreachable)
  if (reports.size === 0) return []
  const known = { layout, reports, runners: yield* keysBelow(layout.runners) }
  const addressOf = (key: string): string => key.slice(layout.runners.length)
  return [...known.runners.keys()].flatMap((key) => {
    const counted = ProbeReports.about(known, key)
      .filter(({ watcherKey }) => ProbeReports.isCutOff(known, key) || !ProbeReports.isCutOff(known, watcherKey))
    const from = counted.map(({ watcherKey }) => addressOf(watcherKey)).sort()
    return counted.length === 0 ? [] : [{ address: addressOf(key), from, cause: counted[0]!.cause }]
  })
})

/** The shards of all groups that have a runner or a message. */
export const list = Effect.fnUntraced(function*(store: Store): Effect.fn.Return<Array<Shard>, Failure> {
  const owners = new Map(yield* below(store, store.layout.locks))
  const groups = [...(yield* runners(store)).flatMap(({ groups }) => groups), ...yield* groupsWithMessages(store)]
  return (yield* namesIn(store, groups)).map((name) => {
    const lock = owners.get(part(name))
    return { name, owner: lock === undefined ? null : Client.text(lock.value) }
  })
})

/** The shards that may have messages, also while no runner is up. */
export const inUse = (store: Store): Effect.Effect<Array<string>, Failure> =>
  Effect.flatMap(groupsWithMessages(store), (groups) => namesIn(store, groups))

const namesIn = (store: Store, groups: ReadonlyArray<string>): Effect.Effect<Array<string>, Failure> =>
  Effect.map(
    settings(store),
    ({ shardsPerGroup }) =>
      [...new Set(groups)].sort().flatMap((group) =>
        Arr.range(1, shardsPerGroup).map((id) => shardOf({ entityType: "", entityId: "", shardId: { group, id } }))
      )
  )

/** Reads one key of each group. */
const groupsWithMessages = Effect.fnUntraced(function*({ client, layout }: Store) {
  const prefix = layout.shards
  const groups: Array<string> = []
  // "0" follows the slash, and ":" follows the digits of a shard.
  for (let from = prefix;;) {
    const [first] = (yield* client.page({ from, to: `${prefix.slice(0, -1)}0`, limit: 1, keysOnly: true })).kvs
    if (first === undefined) return groups
    const key = Client.keyText(first.key)
    const group = /^([^/]*):\d+\//.exec(key.slice(prefix.length))?.[1]
    if (group !== undefined) groups.push(textOf(group))
    from = group === undefined ? `${key}\0` : `${prefix}${group}::`
  }
})

const below = ({ client }: Store, prefix: string) =>
  Stream.runCollect(
    Stream.map(
      client.stream({ prefix }),
      (stored) => [Client.keyText(stored.key).slice(prefix.length), stored] as const
    )
  )
