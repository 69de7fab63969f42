/** The thread that verifies signatures with OpenSSL. */
import { Effect, Semaphore } from "effect"
import type { Scope } from "effect"
import { Worker } from "node:worker_threads"
import { Writer } from "../Bytes.ts"
import { type Claim, ed25519KeyOf } from "./Entity.ts"

/** For each claim, whether OpenSSL accepts it. `Ed25519.ts` says what that proves. */
export type SignatureThread = (claims: ReadonlyArray<Claim>) => Effect.Effect<ReadonlyArray<boolean>>

/** It is text, because programs are bundled into one file. So it can load only Node's own modules. */
const program = `
const { parentPort } = process.getBuiltinModule("node:worker_threads")
const { createPublicKey, verify } = process.getBuiltinModule("node:crypto")
const verifyRsa = (key, message, signature) => verify("sha256", message, { key, format: "der", type: "spki" }, signature)
parentPort.on("message", (memory) => {
  const keys = new Map()
  const verifyEd25519 = (key, message, signature) => {
    const x = key.toString("base64url")
    if (!keys.has(x)) keys.set(x, createPublicKey({ key: { kty: "OKP", crv: "Ed25519", x }, format: "jwk" }))
    return verify(null, message, keys.get(x), signature)
  }
  const bytes = Buffer.from(memory)
  const results = []
  let at = 0
  const field = () => bytes.subarray(at + 4, at += 4 + bytes.readUInt32BE(at))
  while (at < bytes.length) results.push((bytes[at++] === 1 ? verifyEd25519 : verifyRsa)(field(), field(), field()))
  parentPort.postMessage(results)
})`

/** The thread starts at the first use, and again after a failure. */
export const make: Effect.Effect<SignatureThread, never, Scope.Scope> = Effect.gen(function*() {
  const turn = yield* Semaphore.make(1)
  let worker: Worker | undefined
  yield* Effect.addFinalizer(() => turn.withPermit(Effect.promise(() => worker?.terminate() ?? Promise.resolve(0))))
  const ask: SignatureThread = (claims) =>
    Effect.callback((resume) => {
      const { buffer } = new Uint8Array(encode(claims))
      const thread = worker ??= new Worker(program, {
        eval: true,
        // The default for code reserves so much virtual memory that a limit on it can end the process.
        resourceLimits: { maxYoungGenerationSizeMb: 2, codeRangeSizeMb: 16 }
      })
      const onError = (error: unknown): void => {
        worker = undefined
        resume(Effect.die(error))
      }
      thread.once("error", onError).once("message", (answer: ReadonlyArray<boolean>) => {
        thread.off("error", onError)
        resume(Effect.succeed(answer))
      })
      thread.postMessage(buffer, [buffer])
    })
  // The next caller must not get the answer to an interrupted one.
  return (claims) => turn.withPermit(Effect.uninterruptible(ask(claims)))
})

const encode = (claims: ReadonlyArray<Claim>): Uint8Array => {
  const writer = new Writer()
  for (const { message, signature, signer } of claims) {
    const key = ed25519KeyOf(signer)
    writer.boolean(key !== undefined).blob(key ?? signer.der, 4).blob(message, 4).blob(signature, 4)
  }
  return writer.finish()
}
