/** Where signatures are verified. */
import { Context, Effect, Layer, Semaphore } from "effect"
import { createRequire } from "node:module"
import { Worker } from "node:worker_threads"
import { Writer } from "../Bytes.ts"
import * as Entity from "./Entity.ts"

export class Signatures extends Context.Service<Signatures, {
  /** One result for each claim. */
  readonly verify: (claims: ReadonlyArray<Entity.Claim>) => Effect.Effect<ReadonlyArray<boolean>>
}>()("@dkv/gossip/Signatures") {}

/** On the calling thread, for tests. */
export const layerInline: Layer.Layer<Signatures> = Layer.succeed(Signatures, {
  verify: (claims) => Effect.sync(() => claims.map(Entity.verify))
})

/**
 * Does what `Entity.verify` does, but Ed25519 with libsodium, which takes half the time of OpenSSL. It is text, because
 * programs are bundled into one file.
 */
const program = `
const { parentPort, workerData } = process.getBuiltinModule("node:worker_threads")
const { verify } = process.getBuiltinModule("node:crypto")
const sodium = process.getBuiltinModule("node:module").createRequire(workerData)(workerData)
const isRight = (key, message, signature) => key.length === 44
  ? signature.length === 64 && sodium.crypto_sign_verify_detached(signature, message, key.subarray(12))
  : verify("sha256", message, { key, format: "der", type: "spki" }, signature)
parentPort.on("message", (memory) => {
  const bytes = Buffer.from(memory)
  const results = []
  let at = 0
  const field = () => bytes.subarray(at + 2, at += 2 + bytes.readUInt16BE(at))
  while (at < bytes.length) results.push(isRight(field(), field(), field()))
  parentPort.postMessage(results)
})`

/** On a thread of its own, which starts at the first use. The event loop and libuv's threads stay free for Raft. */
export const layerWorker: Layer.Layer<Signatures> = Layer.effect(
  Signatures,
  Effect.gen(function*() {
    const sodiumPath = createRequire(import.meta.url).resolve("sodium-native")
    const turn = yield* Semaphore.make(1)
    let worker: Worker | undefined
    yield* Effect.addFinalizer(() => turn.withPermit(Effect.promise(() => worker?.terminate() ?? Promise.resolve(0))))
    const ask = (claims: ReadonlyArray<Entity.Claim>) =>
      Effect.callback<ReadonlyArray<boolean>>((resume) => {
        const writer = new Writer(256 * claims.length)
        for (const { message, signature, signer } of claims) writer.blob(signer.der).blob(message).blob(signature)
        const { buffer } = new Uint8Array(writer.finish())
        const thread = worker ??= new Worker(program, {
          eval: true,
          workerData: sodiumPath,
          resourceLimits: { maxYoungGenerationSizeMb: 2 }
        })
        const onError = (error: unknown): void => {
          worker = undefined
          resume(Effect.die(error))
        }
        thread.once("error", onError).once("message", (results: ReadonlyArray<boolean>) => {
          thread.off("error", onError)
          resume(Effect.succeed(results))
        })
        thread.postMessage(buffer, [buffer])
      })
    // The next caller must not get the answer to an interrupted one.
    return { verify: (claims) => turn.withPermit(Effect.uninterruptible(ask(claims))) }
  })
)
