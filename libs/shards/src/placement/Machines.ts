/**
 * The numbers that make the ids of messages unique. A process can do nothing with its lease until it has one.
 *
 * | key                      | value                                                                                             |
 * | ------------------------ | ------------------------------------------------------------------------------------------------- |
 * | `machine/leased/NUMBER`  | on the lease of a process: its layout                                                             |
 * | `machine/NUMBER`, leased | the same, as the layouts 1 to 4 know it. Until a takeover, a newer process has both keys          |
 * | `machine/NUMBER`, else   | `closed` or `retired`, by a takeover. The layouts 1 to 4 then find no free number, and stay idle  |
 *
 * An older process may go on calling with its `retired` number, so that is taken last.
 */
import { Client, type ClientError, Transaction } from "@dkv/client"
import { Array as Arr, Effect, Option, Random, Schedule } from "effect"
import { ActorsError } from "../base/errors/ActorsError.ts"
import * as Limits from "../base/Limits.ts"
import type { Layout } from "../storage/Layout.ts"
import * as SharedSettings from "../storage/SharedSettings.ts"
import { knownLayout, oldestLiveLayout } from "../storage/SharedSettings.ts"
import type { Store } from "../storage/Store.ts"

export interface Process {
  readonly number: number
  readonly lease: number
  readonly layout: number
}

export type Closure = "closed" | "retired"

export interface Machines {
  /** Those that have a lease. */
  readonly processes: ReadonlyArray<Process>
  readonly closures: ReadonlyMap<number, Closure>
}

export const numbers: ReadonlyArray<number> = Arr.range(0, Limits.machinesMax - 1)

export const keyOf = ({ machines }: Layout, number: number): string => `${machines}leased/${number}`

export const olderKeyOf = ({ machines }: Layout, number: number): string => machines + number

/** @param all the keys below `machine/` */
export const parse = (all: Iterable<Client.KeyValue>): Machines => {
  const processes = new Map<number, Process>()
  const closures = new Map<number, Closure>()
  for (const { key, lease, value } of all) {
    const number = Number(Client.keyText(key).split("/").at(-1))
    const text = Client.text(value)
    // The value of layout 1 is empty.
    if (lease !== 0) processes.set(number, { number, lease, layout: Number(text || 1) })
    else closures.set(number, text === "retired" ? "retired" : "closed")
  }
  return { processes: [...processes.values()], closures }
}

/** Chooses at random, so that the number of a process that was only paused is hardly ever taken. Fails after a newer layout's takeover. */
export const claim = Effect.fnUntraced(function*(
  { client, layout }: Store,
  lease: number
): Effect.fn.Return<{ readonly machine: number; readonly claimedAt: number }, ActorsError | ClientError> {
  while (true) {
    const [settings, { kvs }] = yield* Effect.all(
      [client.get(layout.settings), client.page({ prefix: layout.machines })],
      { concurrency: 2 }
    )
    const stored = SharedSettings.layoutIn(settings)
    if (stored > knownLayout) return yield* new ActorsError({ message: SharedSettings.newerMessage(layout) })
    const { closures, processes } = parse(kvs)
    const taken = new Set(processes.map(({ number }) => number))
    const free = numbers.filter((number) => !taken.has(number))
    if (free.length === 0) {
      return yield* new ActorsError({
        message:
          `${Limits.machinesMax} processes use the prefix ${layout.prefix}, which is the limit: stop some of them`
      })
    }
    const unused = free.filter((number) => closures.get(number) !== "retired")
    const choice = unused.length > 0 ? unused : free
    const machine = choice[yield* Random.nextIntBetween(0, choice.length - 1)]!
    const key = keyOf(layout, machine)
    const older = stored < knownLayout && !closures.has(machine) ? olderKeyOf(layout, machine) : undefined
    const put = (key: string) => Transaction.put(key, String(knownLayout), { lease })
    const { revision, succeeded } = yield* client.transact({
      if: [
        Transaction.modRevision(layout.settings, "=", Option.getOrUndefined(settings)?.modRevision ?? 0),
        Transaction.isMissing(key),
        ...older === undefined ? [] : [Transaction.isMissing(older)]
      ],
      then: { own: put(key), ...older !== undefined && { older: put(older) } }
    })
    if (succeeded) return { machine, claimedAt: revision }
  }
})

/** Fails if a process from before 0.4.0 is up. It first waits for the end of their leases, because these outlast a stop of everything. */
export const refuseTooOld = Effect.fnUntraced(function*(
  { client, layout }: Store
): Effect.fn.Return<void, ActorsError | ClientError> {
  const tooOld = Effect.map(
    client.page({ prefix: layout.machines }),
    ({ kvs }) => parse(kvs).processes.filter(({ layout }) => layout < oldestLiveLayout)
  )
  const found = yield* tooOld
  if (found.length === 0) return
  const cause = `a process with a dkv from before 0.4.0 uses the prefix ${layout.prefix}`
  const remedy = "stop all its runners and callers first, and then start the new ones"
  yield* Effect.logWarning(`${cause}, so this one waits for the end of its lease. If it still runs, ${remedy}`)
  const leases = yield* Effect.forEach(found, ({ lease }) => client.lease(lease), { concurrency: Limits.readsMax })
  const duration = Math.max(0, ...Arr.getSomes(leases).map(({ ttlMillis }) => ttlMillis)) + Limits.doubtMillis
  const ended = Effect.repeat(tooOld, { until: Arr.isArrayEmpty, schedule: Schedule.spaced(Limits.retryMillis) })
  yield* Effect.timeoutOrElse(ended, {
    duration,
    orElse: () => new ActorsError({ message: `${cause}. A rolling upgrade works only from 0.4.0: ${remedy}` })
  })
})
