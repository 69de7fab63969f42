// @effect-diagnostics processEnv:off processEnvInEffect:off
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import * as Fs from "node:fs"
import * as Path from "node:path"
import * as UserToken from "../src/UserToken.ts"
import { directory } from "./files.ts"

const newPath = Effect.gen(function*() {
  const before = process.env[UserToken.variable] ?? ""
  yield* Effect.addFinalizer(() => Effect.sync(() => process.env[UserToken.variable] = before))
  return process.env[UserToken.variable] = Path.join((yield* directory)("other", ""), "..", "home", "token")
})

it.live("processes that start at once get the same private token", () =>
  Effect.gen(function*() {
    const path = yield* newPath
    const start = Effect.andThen(UserToken.create, UserToken.readPrivate)
    const tokens = yield* Effect.replicateEffect(start, 8, { concurrency: "unbounded" })
    assert.lengthOf(new Set(tokens.map(({ text }) => text)), 1)
    assert.deepStrictEqual(Fs.readdirSync(Path.dirname(path)), ["token"])
    assert.strictEqual(Fs.statSync(path).mode & 0o777, 0o600)
  }).pipe(Effect.scoped))

it.live("no port demands a token that other users can read, or that is empty", () =>
  Effect.gen(function*() {
    const path = yield* newPath
    yield* UserToken.create
    Fs.chmodSync(path, 0o644)
    assert.match((yield* Effect.flip(UserToken.readPrivate)).message, /other users.*mode is 0644.*defaultMode: 0440/)
    Fs.writeFileSync(path, "")
    assert.include((yield* Effect.flip(UserToken.read)).message, "has no token")
  }).pipe(Effect.scoped))
