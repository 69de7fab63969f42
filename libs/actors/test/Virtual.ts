/** Tests in virtual time that may run workflows. */
import { inVirtualTime, type world } from "@dkv/fixtures/MemoryMembers"
import { it } from "@effect/vitest"
import { Cause, Duration, Effect, Exit, type Layer, type Scope } from "effect"
import { WebCrypto } from "effect/crypto"
import { createHash } from "node:crypto"

/** The id of a workflow is a digest. That of Node.js comes from another thread, and virtual time would not wait for it. */
const crypto = {
  subtle: { digest: (name: string, data: Uint8Array) => Promise.resolve(createHash(name).update(data).digest()) }
} as unknown as typeof globalThis.crypto

/** A test that hangs fails while virtual time still passes, because its runners need time to stop. */
export const test = (
  name: string,
  body: () => Effect.Effect<void, unknown, Scope.Scope | Layer.Success<typeof world>>
): void =>
  it.effect(
    name,
    () => inVirtualTime(Effect.provideService(Effect.timeout(body(), 60_000), WebCrypto.WebCrypto, crypto))
  )

export const millisOf = <E, R>(effect: Effect.Effect<unknown, E, R>): Effect.Effect<number, E, R> =>
  Effect.map(Effect.timed(effect), ([time]) => Duration.toMillis(time))

/** The error or the defect with its causes, without the stacks. */
export const failureOf = <R>(effect: Effect.Effect<unknown, unknown, R>): Effect.Effect<string, never, R> =>
  Effect.map(
    Effect.exit(effect),
    (exit) => Exit.isFailure(exit) ? Cause.pretty(exit.cause).replace(/^ +at (?!\[).*\n?/gm, "") : "it has succeeded"
  )
