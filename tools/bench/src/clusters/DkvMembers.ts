/** Three dkv members that can be killed and started again one by one. */
import { Effect, Exit, Scope } from "effect"
import type { MemberProcess } from "./Cluster.ts"
import * as DkvCluster from "./DkvCluster.ts"

export const start = Effect.fnUntraced(function*(directory: string, security?: DkvCluster.Security, checkout?: string) {
  const seats = yield* DkvCluster.seats(directory, security, checkout)
  const parent = yield* Effect.scope
  const scopes: Array<Scope.Closeable> = []
  const members: Array<MemberProcess> = []
  const startOne = Effect.fnUntraced(function*(index: number) {
    scopes[index] = yield* Scope.fork(parent)
    members[index] = yield* Scope.provide(seats[index]!.start, scopes[index])
  })
  /** Ends the process if it still runs, and releases what it has used. */
  const stopOne = (index: number) => Scope.close(scopes[index]!, Exit.void)
  const killOne = (index: number) => Effect.andThen(members[index]!.kill, stopOne(index))
  yield* Effect.forEach(seats, (_, index) => startOne(index), { discard: true })
  return { seats, members, startOne, stopOne, killOne }
})
