import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import * as Limits from "../../src/Limits.ts"
import * as Passwords from "../../src/auth/Passwords.ts"

const attempt = (password: string, hash: string, user = "ann", address = "10.0.0.1") => ({
  user,
  password,
  hash,
  address
})

describe("passwords", () => {
  it.live("are checked against their hash, and nobody has an empty one", () =>
    Effect.gen(function*() {
      const { hash, verify } = yield* Passwords.make
      const [one, other] = [yield* hash("secret"), yield* hash("secret")]
      assert.notStrictEqual(one, other)
      assert.isTrue(yield* verify(attempt("secret", one)))
      // It is known by now.
      assert.isTrue(yield* verify(attempt("secret", one)))
      assert.isFalse(yield* verify(attempt("Secret", one)))
      assert.isFalse(yield* verify(attempt("", "", "bob")))
    }).pipe(Effect.scoped))

  it.live("of one address cannot keep others out, however many are wrong", () =>
    Effect.gen(function*() {
      const { hash, verify } = yield* Passwords.make
      const known = yield* hash("secret")
      const guess = (at: number) => Effect.flip(verify(attempt(`${at}`, known, `user ${at % 100}`)))
      const guesses = yield* Effect.forkScoped(
        Effect.all(Array.from({ length: 2 * Limits.passwordsMax }, (_, at) => guess(at)), { concurrency: "unbounded" })
      )
      yield* Effect.yieldNow
      assert.isTrue(yield* verify(attempt("secret", known, "ann", "10.0.0.2")))
      yield* Fiber.interrupt(guesses)
    }).pipe(Effect.scoped))

  it.live("of many addresses cannot keep one out from which the last password was right", () =>
    Effect.gen(function*() {
      const { hash, verify } = yield* Passwords.make
      const [known, other] = [yield* hash("secret"), yield* hash("other")]
      assert.isTrue(yield* verify(attempt("secret", known, "ann", "10.0.0.2")))
      const guesses = yield* Effect.forkScoped(
        Effect.all(
          Array.from(
            { length: 2 * Limits.passwordsMax },
            (_, at) => Effect.ignore(verify(attempt("x", known, "ann", `10.1.${at >> 8}.${at & 255}`)))
          ),
          { concurrency: "unbounded" }
        )
      )
      yield* Effect.yieldNow
      assert.isTrue(yield* verify(attempt("other", other, "bob", "10.0.0.2")))
      yield* Fiber.interrupt(guesses)
    }).pipe(Effect.scoped))

  it.live("of an IPv6 network count as of one address", () =>
    Effect.gen(function*() {
      const { verify } = yield* Passwords.make
      const results = yield* Effect.all(
        Array.from(
          { length: Limits.passwordsOfSourceMax + 1 },
          (_, at) => Effect.result(Effect.timeoutOption(verify(attempt("x", "", "ann", `2001:db8::${at}`)), 50))
        ),
        { concurrency: "unbounded" }
      )
      const refused = results.flatMap((result) => result._tag === "Failure" ? [result.failure.message] : [])
      assert.strictEqual(refused.length, 1)
      assert.include(refused[0], "too many passwords")
    }).pipe(Effect.scoped))
})
