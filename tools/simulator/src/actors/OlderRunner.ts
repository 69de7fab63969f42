/**
 * Stands in for a runner of layout 3, which knows no lines of the shared journal. None of its code runs, and it gets no shard: only its
 * two keys come and go. Instead, the rules check that no line counts at the moments when it could take a shard.
 */
import { Actors } from "@dkv/actors"
import { Client, Transaction } from "@dkv/client"
import { Effect, Option, Stream } from "effect"
import { Runner, RunnerAddress } from "effect/cluster"
import type { Ledger } from "./Ledger.ts"
import { below } from "./Load.ts"

/** Without faults, all lines have keys after this time. That is less than the youth of a run. */
const noticeMillis = 700

/** A lease that cannot be revoked ends soon after the longest visit. */
const leaseMillis = 6000

/** What a line begins with. `start` is the revision of the start of its run, or the id of a direct start. */
type Line = readonly [shard: string, lock: number, type: string, id: string, start: number | string]

/** It comes and goes three times. A runner that is paused or cut off notices that late, so only `isPrompt` checks the time. */
export const visit = (ledger: Ledger, isPrompt: boolean): Effect.Effect<void, never, Actors.Actors> =>
  Effect.replicateEffect(Effect.ignore(visitOnce(ledger, isPrompt)), 3, { discard: true })

/** After an orderly handover, the next owner may be an older runner. */
export const watchHandovers = Effect.fnUntraced(
  function*(ledger: Ledger): Effect.fn.Return<void, unknown, Actors.Actors> {
    const { client, layout } = (yield* Actors.Actors).store
    const prefix = layout.inUse("")
    const check = Effect.fnUntraced(function*(shard: string, revision: number) {
      const lines = (yield* countingLines(revision)).filter(([own]) => own === shard)
      ledger.note("handover", lines.length === 0, () => `revision ${revision} has ${JSON.stringify(lines[0])}`)
    })
    yield* Stream.runForEach(client.watch({ prefix }), ({ changes, revision }) =>
      Effect.forEach(
        changes.filter(({ _tag }) => _tag !== "Put"),
        ({ key }) => Effect.ignore(check(Client.keyText(key).slice(prefix.length), revision))
      ))
  }
)

const visitOnce = Effect.fnUntraced(function*(ledger: Ledger, isPrompt: boolean) {
  const { client, layout } = (yield* Actors.Actors).store
  yield* Effect.sleep(1500 + (yield* below(2500)))
  const { id: lease } = yield* client.grantLease(leaseMillis)
  const machine = layout.machines + (yield* below(1000))
  const runner = Runner.Runner.encodeSync(
    Runner.make({ address: RunnerAddress.make("older", 4000), groups: [], weight: 1 })
  )
  const { succeeded } = yield* client.transact({
    if: [Transaction.isMissing(machine)],
    then: {
      machine: Transaction.put(machine, "3", { lease }),
      runner: Transaction.put(`${layout.runners}older:4000`, JSON.stringify({ runner, isHealthy: false }), { lease })
    }
  })
  for (let looks = 1 + (yield* below(2)); succeeded && looks > 0; looks--) {
    yield* Effect.sleep(noticeMillis)
    if (!isPrompt) continue
    const lines = yield* countingLines((yield* client.page({ limit: 1, keysOnly: true })).revision)
    ledger.note("older", lines.length === 0, () => JSON.stringify(lines[0]))
  }
  yield* client.revokeLease(lease)
})

/** A line counts while the start of its run is unchanged. */
const countingLines = Effect.fnUntraced(function*(revision: number) {
  const { client, layout } = (yield* Actors.Actors).store
  const slots = yield* Stream.runCollect(client.stream({ prefix: layout.sharedJournal, revision }))
  const lines = slots.flatMap(({ modRevision, value }) =>
    (JSON.parse(Client.text(value)) as Array<Line>).map((line) => ({ line, modRevision }))
  )
  const counting = yield* Effect.filter(lines, ({ line: [, , entityType, entityId, start], modRevision }) =>
    Effect.map(
      client.get(layout.keyed({ entityType, entityId }, "run", ""), { revision }),
      Option.exists((stored) =>
        typeof start === "number"
          ? stored.modRevision === start
          : stored.modRevision === modRevision && Client.text(stored.value).includes(`"${start}"`)
      )
    ), { concurrency: "unbounded" })
  return counting.map(({ line }) => line)
})
