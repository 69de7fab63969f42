/** Opens lines of watches, and confirms regularly that this member still follows the cluster. */
import { RaftError, type RaftNode } from "@dkv/raft"
import type { StateMachine } from "@dkv/raft"
import { Effect } from "effect"
import type { Caller } from "../users/Access.ts"
import * as Denial from "../rights/Denial.ts"
import type { KvReader } from "../KvReader.ts"
import * as Limits from "../Limits.ts"
import type { StateWatchStream, Watches } from "../watch/Watches.ts"

const stopped = (error: StateMachine.StateMachineError): RaftError =>
  new RaftError({ reason: "Stopped", message: `this member cannot read its history: ${error.message}` })

const full = new RaftError({
  reason: "Busy",
  message: `this member has ${Limits.watchesMax} watches, as many as it takes: use another one, or watch a prefix`
})

const cutOff = new RaftError({ reason: "NoLeader", message: "this member does not reach the leader: use another one" })

const deniedTooEarly = new RaftError({
  reason: "Stopped",
  message: "this member has ended a watch because of rights that were old: watch again"
})

const notNow = new RaftError({ reason: "Stopped", message: "this member has no data now: use another one" })

/** Undefined if the state has no watches. */
export const make = Effect.fnUntraced(function*(
  raft: RaftNode.RaftNode["Service"],
  { watch, watchProgress }: KvReader["Service"]
) {
  if (watch === undefined || watchProgress === undefined) return undefined
  let lines = 0
  let misses = 0
  const needLeader = new Set<StateWatchStream>()
  const missed = Effect.sync(() => {
    if (++misses < Limits.watchMissesMax) return
    for (const line of needLeader) {
      needLeader.delete(line)
      line.close()
    }
  })
  const confirm = Effect.suspend(() =>
    lines === 0
      ? Effect.void
      : Effect.andThen(raft.readBarrier({ timeoutMillis: Limits.watchProgressMillis }), watchProgress)
  ).pipe(Effect.map(() => void (misses = 0)))
  yield* Effect.forkScoped(Effect.forever(
    // Without a leader there is no progress, and the clients look for another member.
    Effect.andThen(Effect.sleep(Limits.watchProgressMillis), Effect.catch(confirm, () => missed))
  ))
  const openFor: Watches["openFor"] = Effect.fnUntraced(function*(caller: () => Caller, { needsLeader = false } = {}) {
    const line = yield* Effect.acquireRelease(
      Effect.suspend(() => {
        const line = watch(caller)
        if (line === undefined) return Effect.fail(notNow)
        lines++
        if (needsLeader) needLeader.add(line)
        return Effect.succeed(line)
      }),
      (line) =>
        Effect.sync(() => {
          lines--
          if (!needsLeader || needLeader.delete(line)) line.close()
        })
    )
    return {
      begin: Effect.fnUntraced(function*(watches, { timeoutMillis }) {
        if (watches.some(({ from }) => from === 0)) yield* raft.readBarrier({ timeoutMillis, maxStalenessMillis: 0 })
        for (const each of watches) if (!line.begin(each)) return yield* full
      }),
      end: (id) => line.end(id),
      next: line.next.pipe(
        Effect.mapError((error) => needsLeader && !needLeader.has(line) ? cutOff : stopped(error)),
        Effect.tap((deliveries) => {
          const denial = deliveries.find((delivery) => delivery._tag === "Denied")
          return denial?._tag !== "Denied" ? Effect.void : Effect.flatMap(
            Denial.confirm(raft, caller(), denial.message),
            () => line.denialsHold?.() === false ? Effect.fail(deniedTooEarly) : Effect.void
          )
        })
      )
    }
  })
  const watches: Watches = { open: openFor(() => undefined), openFor }
  return watches
})
