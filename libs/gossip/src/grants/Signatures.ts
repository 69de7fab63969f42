/** Where signatures are verified. All layers give the results of `Entity.verify`. */
import { Context, Effect, Layer } from "effect"
import * as Pace from "../Pace.ts"
import * as Ed25519 from "./Ed25519.ts"
import * as Entity from "./Entity.ts"
import * as SignatureThread from "./SignatureThread.ts"

export class Signatures extends Context.Service<Signatures, {
  /** One result for each claim. */
  readonly verify: (claims: ReadonlyArray<Entity.Claim>) => Effect.Effect<ReadonlyArray<boolean>>
  /**
   * The same, but undefined for a claim on which only the slow part of `Entity.verify` can decide. A member prefers it,
   * and runs that part within the budget of the sender.
   */
  readonly verifyFast?: (claims: ReadonlyArray<Entity.Claim>) => Effect.Effect<ReadonlyArray<boolean | undefined>>
  /** Whether each signature can take milliseconds. Then callers should pass only a few at once. */
  readonly isSlow?: () => boolean
}>()("@dkv/gossip/Signatures") {}

/** The same as `Entity.verify`. */
export const verifyInline = (claim: Entity.Claim): boolean => Entity.verify(claim)

/** On the calling thread, for tests. */
export const layerInline: Layer.Layer<Signatures> = Layer.succeed(Signatures, {
  verify: (claims) => Effect.sync(() => claims.map(Entity.verify))
})

/**
 * On a thread of its own, which starts at the first use. The event loop and libuv's threads stay free for Raft. Only an
 * Ed25519 signature that OpenSSL refuses is checked again on the main thread, with pauses.
 */
export const layerWorker: Layer.Layer<Signatures> = Layer.effect(
  Signatures,
  Effect.map(SignatureThread.make, (thread) => {
    // Later, this would hold up a running member.
    Ed25519.prepare()
    const verifyFast = (claims: ReadonlyArray<Entity.Claim>) =>
      Effect.map(thread(claims), (answers) => claims.map((claim, at) => resultOf(claim, answers[at] === true)))
    const verify = Effect.fnUntraced(function*(claims: ReadonlyArray<Entity.Claim>) {
      const results: Array<boolean> = []
      const fast = yield* verifyFast(claims)
      yield* Pace.forEach(claims.entries(), ([at, claim]) => results.push(fast[at] ?? Entity.verify(claim)))
      return results
    })
    return { verify, verifyFast }
  })
)

/** What follows from the answer of OpenSSL. */
const resultOf = ({ signature, signer }: Entity.Claim, isAccepted: boolean): boolean | undefined => {
  const key = Entity.ed25519KeyOf(signer)
  if (key === undefined) return isAccepted
  if (!Ed25519.isWellFormed(key, signature)) return false
  return isAccepted ? true : undefined
}
