/** Signs values and sends them. Each write is signed once, so that an attempt at a second member is the same write. */
import { Clock, Effect } from "effect"
import type { Built } from "../control/Calls.ts"
import { GossipError, orInvalid, parsed } from "../GossipError.ts"
import * as Entity from "../grants/Entity.ts"
import * as Value from "../grants/Value.ts"
import * as Limits from "../Limits.ts"
import * as Checks from "./Checks.ts"
import type { Connections } from "./Connections.ts"

export interface Written {
  /** The signed time, in milliseconds since 1970. */
  readonly time: number
  /** A concurrent write with a later time has already replaced this one. */
  readonly isReplaced: boolean
}

export type Write = (signer: Entity.Entity, write: Omit<Value.Write, "time">) => Effect.Effect<Written, GossipError>

export const make = (root: Entity.PublicKey, connections: Connections): Write => {
  /** After a failover, the next member may not have the last write of this client yet. */
  const lastTimes = new Map<string, number>()

  return Effect.fnUntraced(function*(signer, write) {
    const { publicKey: signerKey } = signer
    yield* parsed(() => Value.checkContent(write))
    const built = yield* connections.call(Effect.fnUntraced(function*(calls) {
      const answer = yield* calls.buildTransaction(signerKey, write)
      yield* Checks.sameRoot(root, answer.root)
      yield* Checks.built(write, answer, yield* Clock.currentTimeMillis)
      return answer
    }))
    if (!built.hasAccess) return yield* denied(signerKey, built)
    const time = Math.max(built.time, (lastTimes.get(write.key) ?? 0) + 1)
    lastTimes.delete(write.key)
    if (lastTimes.set(write.key, time).size > Limits.writtenKeysMax) lastTimes.delete(lastTimes.keys().next().value!)
    const value = yield* orInvalid(Value.sign(root, signer, { ...write, time }))
    return yield* connections.call((calls) =>
      calls.putTransaction({ ...value, signerKey, grants: built.grants }).pipe(
        Effect.as({ time, isReplaced: false }),
        Effect.catchIf(({ reason }) => reason === "Outdated", () => Effect.succeed({ time, isReplaced: true }))
      )
    ).pipe(Effect.tapError(({ reason }) => Effect.sync(() => reason === "Ahead" && lastTimes.delete(write.key))))
  })
}

const denied = ({ id }: Entity.PublicKey, { invalid, key, revocations, time }: Built): GossipError => {
  const expired = invalid.find(({ expiry }) => expiry <= time)
  const why = revocations[0] !== undefined
    ? `the grant ${Entity.shortId(revocations[0].grant)} was revoked`
    : expired !== undefined
    ? `the grant ${Entity.shortId(expired.id)} has expired`
    : "no chain of grants for this key leads from the root to it"
  return new GossipError({
    reason: "Denied",
    message: `${Entity.shortId(id)} may not write ${key}: ${why}. Ask for a grant`
  })
}
