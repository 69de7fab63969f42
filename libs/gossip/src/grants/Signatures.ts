/** Where signatures are verified. All layers give the results of `Entity.verify`. */
import { Array as Arrays, Context, Effect, Layer } from "effect"
import type { Hash } from "../Bytes.ts"
import * as Batch from "../ed25519/Batch.ts"
import * as Signature from "../ed25519/Signature.ts"
import * as Pace from "../Pace.ts"
import * as Entity from "./Entity.ts"
import * as SignatureThread from "./SignatureThread.ts"

export class Signatures extends Context.Service<Signatures, {
  /** One result for each claim. */
  readonly verify: (claims: ReadonlyArray<Entity.Claim>) => Effect.Effect<ReadonlyArray<boolean>>
  /** Whether a signature can take milliseconds. Then callers should pass only a few at once. */
  readonly isSlow?: () => boolean
}>()("@dkv/gossip/Signatures") {}

/** On the calling thread. It refuses a wrong signature much faster than `Entity.verify`. */
export const verifyInline = (claim: Entity.Claim): boolean => {
  const key = Entity.ed25519KeyOf(claim.signer)
  if (key === undefined) return Entity.verify(claim)
  const signature = Signature.parse(key, claim.message, claim.signature)
  return signature !== undefined && Batch.holds(Batch.equationOf([signature]))
}

/** On the calling thread, for tests. */
export const layerInline: Layer.Layer<Signatures> = Layer.succeed(Signatures, {
  verify: (claims) => Effect.sync(() => claims.map(verifyInline))
})

/** On a thread of its own, which starts at the first use. The event loop and libuv's threads stay free for Raft. */
export const layerWorker: Layer.Layer<Signatures> = Layer.effect(
  Signatures,
  Effect.gen(function*() {
    const thread = yield* SignatureThread.make
    let isSupported = true
    const fallBack = (claims: ReadonlyArray<Entity.Claim>, why: string) => {
      isSupported = false
      const warning =
        `gossip: signatures are verified slowly, on the main thread, because WebAssembly failed (${why}). ` +
        "Run Node without --jitless, on a processor with SSE4.1 or NEON. With a limit on virtual memory, set " +
        "NODE_OPTIONS=--disable-wasm-trap-handler"
      return Effect.andThen(Effect.logWarning(warning), verifySlowly(claims))
    }
    return {
      isSlow: () => !isSupported,
      verify: (claims) =>
        isSupported
          ? Effect.catch(verifyInBatches(thread, claims), ({ message }) => fallBack(claims, message))
          : verifySlowly(claims)
    }
  })
)

/** One equation decides on a batch of Ed25519 signatures. If it does not hold, the batch is checked again in parts. */
const verifyInBatches = Effect.fnUntraced(
  function*(thread: SignatureThread.SignatureThread, claims: ReadonlyArray<Entity.Claim>) {
    const results = claims.map(() => false)
    const { ed25519, rsa, signatures } = byKeyType(claims)
    const batchesOf = (all: ReadonlyArray<number>, size: number): Array<Group> =>
      Arrays.chunksOf(all, size).map((places) => ({
        places,
        check: Batch.equationOf(places.map((place) => signatures[place]!))
      }))
    let groups = [...rsa, ...batchesOf(ed25519, Batch.signaturesMax)]
    while (groups.length > 0) {
      const answers = yield* thread(groups.map(({ check }) => check))
      groups = groups.flatMap(({ places }, at) => {
        if (answers[at] !== true) return places.length > 1 ? batchesOf(places, Math.ceil(places.length / partsMax)) : []
        for (const place of places) results[place] = true
        return []
      })
    }
    return results
  }
)

/** The cube root of a full batch, so that three more rounds find a wrong signature. */
const partsMax = 8

/** A check, and the places of the claims on which it decides. */
interface Group {
  readonly places: ReadonlyArray<number>
  readonly check: SignatureThread.Check
}

/** `ed25519` has the places of the well-formed signatures. */
const byKeyType = (claims: ReadonlyArray<Entity.Claim>) => {
  const rsa: Array<Group> = []
  const ed25519: Array<number> = []
  const keys = new Map<Hash, Uint8Array>()
  const signatures = claims.map((claim, place) => {
    const key = keys.get(claim.signer.id) ?? Entity.ed25519KeyOf(claim.signer)
    if (key === undefined) return void rsa.push({ places: [place], check: claim })
    keys.set(claim.signer.id, key)
    const signature = Signature.parse(key, claim.message, claim.signature)
    if (signature !== undefined) ed25519.push(place)
    return signature
  })
  return { ed25519, rsa, signatures }
}

const verifySlowly = (claims: ReadonlyArray<Entity.Claim>): Effect.Effect<Array<boolean>> =>
  Effect.forEach(claims, (claim) => Pace.run(() => Entity.verify(claim)))
