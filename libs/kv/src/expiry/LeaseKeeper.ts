/**
 * The `Leases` service of a member. Only the leader has the deadlines of leases (`LeaseExpiry`, `LeaseRenewal`), so
 * other members forward questions about time to it. The keys of a lease come from the local state.
 */
import { Monotonic } from "@dkv/protocol"
import type { RaftNode } from "@dkv/raft"
import { Metrics } from "@dkv/telemetry"
import { Effect, Option } from "effect"
import { fromText, toText } from "../format/Bytes.ts"
import { LeaseForwarder, type Leases, type Question } from "../lease/Leases.ts"
import { isOpen, type LeaseTable } from "../lease/LeaseTable.ts"
import * as Limits from "../Limits.ts"
import type { Access } from "../users/Access.ts"
import * as FirstInOrder from "./FirstInOrder.ts"
import { type LeaseContext, noLeader } from "./LeaseContext.ts"
import * as LeaseExpiry from "./LeaseExpiry.ts"
import * as LeaseRenewal from "./LeaseRenewal.ts"

/**
 * Serves the leases until the scope closes, and ends them while this member leads. `tableOf` returns those of its
 * state.
 */
export const make = Effect.fnUntraced(function*(
  raft: RaftNode.RaftNode["Service"],
  tableOf: () => LeaseTable | undefined,
  accessOf?: () => Access | undefined
) {
  const now = yield* Monotonic.reader
  const forward = yield* LeaseForwarder
  const counts = { renewed: 0, expired: 0 }
  const { counter } = yield* Metrics.publisher
  counter("etcd_debugging_lease_renewed_total", "Leases that this member has renewed as leader.", () => counts.renewed)
  counter("etcd_debugging_server_lease_expired_total", "Leases that it has ended as leader.", () => counts.expired)
  const context: LeaseContext = { raft, now, tableOf, accessOf, counts }
  const answer = LeaseRenewal.make(context, yield* LeaseExpiry.start(context))

  /** Asks the present leader. If it does not answer, asks the next one, until the timeout. */
  const ask = Effect.fnUntraced(function*(question: Question, timeoutMillis: number) {
    const deadline = now() + timeoutMillis
    while (true) {
      const { leader, role } = yield* raft.status
      if (role !== "Leader" && forward === undefined) {
        return yield* noLeader("this member does not lead, and cannot ask the leader: use another one")
      }
      const left = { timeoutMillis: Math.max(1, Math.min(Math.ceil(deadline - now()), Limits.leaseAskMillis)) }
      const lives = role === "Leader"
        ? answer(question, left)
        : Option.isNone(leader)
        ? Effect.fail(noLeader("there is no leader that could be asked about leases"))
        : forward!(leader.value, question, left)
      const result = yield* Effect.result(lives)
      if (result._tag === "Success") return result.success
      const { reason } = result.failure
      const mayChange = reason === "NoLeader" || reason === "Lost" || reason === "Refused" || reason === "Busy"
      if (!mayChange || now() + Limits.leaseLeaderWaitMillis >= deadline) return yield* result.failure
      yield* Effect.sleep(Limits.leaseLeaderWaitMillis)
    }
  })

  return {
    answer,
    renew: (ids, { timeoutMillis }) =>
      Effect.map(ask({ renews: true, ids }, timeoutMillis), (lives) => lives.map((life) => life?.ttlMillis ?? 0)),
    look: Effect.fnUntraced(function*(id, { after = new Uint8Array(0), bytesMax = Infinity, timeoutMillis }) {
      const [life] = yield* ask({ renews: false, ids: [id] }, timeoutMillis)
      if (life === undefined) return undefined
      yield* raft.readBarrier({ timeoutMillis })
      const keys = FirstInOrder.of(tableOf()?.get(id)?.keys ?? [], {
        after: toText(after, 0, after.length),
        sizeMax: bytesMax,
        sizeOf: (key) => key.length + 8,
        accepts: () => true
      })
      return { ...life, keys: keys.map(fromText) }
    }),
    list: ({ after = 0, limit = Infinity, sees, timeoutMillis }) =>
      Effect.map(raft.readBarrier({ timeoutMillis }), () => {
        const table = tableOf()
        const isSeen = sees?.()
        return FirstInOrder.of(table?.ids ?? [], {
          after,
          sizeMax: limit - 1,
          sizeOf: () => 1,
          accepts: (id) => isOpen(id) && isSeen?.(table!.get(id)!.keys) !== false
        })
      })
  } satisfies Leases
})
