/**
 * Lets the limit of an application's own store follow the disks of its replicas. Each replica notes its disk in one shared key.
 * The store must fit on a majority of them. So a single full disk stops only its own replica.
 *
 * The key also has the limit that was set here. Any other limit is an operator's, and stays until the operator empties the key.
 */
import { type ClientError, Transaction } from "@dkv/client"
import { Phrases } from "@dkv/protocol/internal"
import { Effect, Option, Schedule } from "effect"
import * as Limits from "../../base/Limits.ts"
import { isFull, persistently } from "../../base/Retries.ts"
import * as Records from "../Records.ts"
import type { Store } from "../Store.ts"

/** A replica looks at its disk so often, and first after the second time. */
const diskCheckMillis = 60_000
const diskFirstCheckMillis = 3000

/** The settings of a store that were never changed. */
const defaultHistoryMillis = 3_600_000
const defaultSpaceBytes = 8 * 1024 ** 3

/** The value of `disks`. */
export interface Disks {
  /** By the names of the members: the free space, together with what the state takes. */
  readonly bytes: Readonly<Record<string, number>>
  /** The limit that was set last. While it changes, also the one before. */
  readonly limits: ReadonlyArray<number>
}

/** A member that has just started has not measured its disk yet. */
export const run = (store: Store): Effect.Effect<never> => {
  const isMeasured = Effect.map(
    store.client.status,
    ({ diskFreeBytes, spaceBytes }) => diskFreeBytes !== undefined && spaceBytes !== undefined
  )
  const look = Effect.andThen(
    Effect.repeat(isMeasured, { until: (is) => is, schedule: Schedule.spaced(diskFirstCheckMillis) }),
    adjust(store)
  )
  return Effect.delay(
    Effect.forever(
      Effect.andThen(persistently("follow the size of the disk")(look), Effect.sleep(diskCheckMillis))
    ),
    diskFirstCheckMillis
  )
}

/** A smaller disk does not make the store full at once, so its operator is warned first. But the store must fill up before the disk. */
export const limitOf = (diskBytes: number, usedBytes: number, present: number): number => {
  const share = Math.max(Math.floor(diskBytes * Limits.diskShare / mebibyte) * mebibyte, Limits.spaceBytesMin)
  const limit = Math.max(share, Math.ceil(Math.min(present, usedBytes * 1.25, (usedBytes + diskBytes) / 2)))
  return isNear(limit, present) ? present : limit
}

export const adjust = Effect.fnUntraced(function*({ client, layout }: Store): Effect.fn.Return<void, ClientError> {
  const { copies, diskBytes = 0, diskFreeBytes, name, spaceBytes, spaceBytesMax: present } = yield* client.status
  if (diskFreeBytes === undefined || spaceBytes === undefined || present === undefined) return
  const stored = Option.getOrUndefined(yield* client.get(layout.disks))
  const before: Disks = stored === undefined || stored.value.length === 0
    ? { bytes: {}, limits: [stored === undefined ? defaultSpaceBytes : present] }
    : Records.decode(stored)
  if (!before.limits.includes(present)) return
  const own = diskFreeBytes + diskBytes
  const known = isNear(own, before.bytes[name] ?? 0) ? before.bytes : { ...before.bytes, [name]: own }
  const { members } = yield* client.members()
  const bytes = Object.fromEntries(Object.entries(known).filter(([name]) => members.some((one) => one.name === name)))
  const disks = members.filter(({ role }) => role === "voter").map(({ name }) => bytes[name])
  // An older replica does not note its disk.
  const isComplete = disks.every((disk) => disk !== undefined)
  const ofMajority = isComplete ? disks.toSorted((one, other) => other - one)[copies - 1] : undefined
  const limit = ofMajority === undefined ? present : limitOf(ofMajority, spaceBytes, present)
  if (limit === present && known === before.bytes) return
  // This is done only while there is no note. A process may end at any point, so it comes first.
  if (stored === undefined) yield* limitHistory(client)
  const note = (limits: ReadonlyArray<number>) =>
    client.transact({
      if: [Transaction.modRevision(layout.disks, "=", stored?.modRevision ?? 0)],
      then: {
        disks: Transaction.put(layout.disks, Records.encode({ bytes, limits: [...new Set(limits)] } satisfies Disks))
      }
    })
  // A full store takes the note only after its limit has grown.
  const noted = yield* Effect.catchIf(note([present, limit]), isFull, () => Effect.undefined)
  if (noted?.succeeded === false) return
  if (limit === present || (yield* client.clusterSettings()).spaceBytesMax !== present) return
  yield* change(client, { spaceBytesMax: limit })
  if (limit < present && present !== defaultSpaceBytes) {
    yield* Effect.logWarning(
      `the limit of the store falls from ${Phrases.size(present)} to ${Phrases.size(limit)}, because the disks have ` +
        "less free space: remove other files there"
    )
  }
  yield* client.put(layout.disks, Records.encode({ bytes, limits: [limit] } satisfies Disks))
})

const limitHistory = Effect.fnUntraced(function*(client: Store["client"]): Effect.fn.Return<void, ClientError> {
  const { historyMillis, historyRevisions } = yield* client.clusterSettings()
  if (historyRevisions !== 0 || historyMillis !== defaultHistoryMillis) return
  yield* change(client, { historyRevisions: Limits.historyRevisions })
})

/** A stop waits for it. The audit log would otherwise warn of a change with an unknown outcome. */
const change = (
  client: Store["client"],
  settings: { readonly historyRevisions: number } | { readonly spaceBytesMax: number }
): Effect.Effect<unknown, ClientError> => Effect.uninterruptible(client.clusterSettings(settings))

const mebibyte = 1024 * 1024

const isNear = (one: number, other: number): boolean => Math.abs(one - other) <= other / 10
