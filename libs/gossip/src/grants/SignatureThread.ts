/** The thread that checks Ed25519 equations and RSA signatures. */
import { Data, Effect, Semaphore } from "effect"
import type { Scope } from "effect"
import { Worker } from "node:worker_threads"
import { Writer } from "../Bytes.ts"
import * as Batch from "../ed25519/Batch.ts"
import { termBytes } from "../ed25519/Equation.ts"
import type { Claim } from "./Entity.ts"

/** The terms of an equation, or a claim with an RSA key. */
export type Check = Uint8Array | Claim

/** This process cannot run the WebAssembly program. */
export class Unsupported extends Data.TaggedError("Unsupported")<{ readonly message: string }> {}

/** One result for each check. */
export type SignatureThread = (checks: ReadonlyArray<Check>) => Effect.Effect<ReadonlyArray<boolean>, Unsupported>

/** It is text, because programs are bundled into one file. */
const program = `
const { parentPort, workerData } = process.getBuiltinModule("node:worker_threads")
const { verify } = process.getBuiltinModule("node:crypto")
let instance
const holds = (terms) => {
  new Uint8Array(instance.exports.memory.buffer).set(terms)
  return instance.exports.main(terms.length / ${termBytes}) === 1
}
const isRight = (key, message, signature) => verify("sha256", message, { key, format: "der", type: "spki" }, signature)
parentPort.on("message", (memory) => {
  try {
    instance ??= new WebAssembly.Instance(new WebAssembly.Module(workerData))
  } catch (error) {
    return parentPort.postMessage(error.message)
  }
  const bytes = Buffer.from(memory)
  const results = []
  let at = 0
  const field = () => bytes.subarray(at + 4, at += 4 + bytes.readUInt32BE(at))
  while (at < bytes.length) results.push(bytes[at++] === 1 ? holds(field()) : isRight(field(), field(), field()))
  parentPort.postMessage(results)
})`

/** The thread starts at the first use, and again after a failure. */
export const make: Effect.Effect<SignatureThread, never, Scope.Scope> = Effect.gen(function*() {
  const turn = yield* Semaphore.make(1)
  // Writing it takes about 30 ms, which must not hold up a running member.
  const workerData = Batch.program()
  let worker: Worker | undefined
  yield* Effect.addFinalizer(() => turn.withPermit(Effect.promise(() => worker?.terminate() ?? Promise.resolve(0))))
  const ask: SignatureThread = (checks) =>
    Effect.callback((resume) => {
      const { buffer } = new Uint8Array(encode(checks))
      const thread = worker ??= new Worker(program, {
        eval: true,
        workerData,
        // The default for code reserves so much virtual memory that a limit on it can end the process.
        resourceLimits: { maxYoungGenerationSizeMb: 2, codeRangeSizeMb: 16 }
      })
      const onError = (error: unknown): void => {
        worker = undefined
        resume(Effect.die(error))
      }
      thread.once("error", onError).once("message", (answer: ReadonlyArray<boolean> | string) => {
        thread.off("error", onError)
        resume(typeof answer === "string" ? Effect.fail(new Unsupported({ message: answer })) : Effect.succeed(answer))
      })
      thread.postMessage(buffer, [buffer])
    })
  // The next caller must not get the answer to an interrupted one.
  return (checks) => turn.withPermit(Effect.uninterruptible(ask(checks)))
})

const encode = (checks: ReadonlyArray<Check>): Uint8Array => {
  const writer = new Writer(
    checks.reduce((sum, check) => sum + (check instanceof Uint8Array ? 5 + check.length : 0), 0)
  )
  for (const check of checks) {
    if (check instanceof Uint8Array) writer.boolean(true).blob(check, 4)
    else writer.boolean(false).blob(check.signer.der, 4).blob(check.message, 4).blob(check.signature, 4)
  }
  return writer.finish()
}
