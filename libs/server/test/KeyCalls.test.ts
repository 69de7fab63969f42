/** Single writes over HTTP have no session, so only those that certainly had no effect may be repeated. */
import { Memory } from "@dkv/http2"
import { Kv } from "@dkv/kv"
import { RaftError } from "@dkv/raft"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Fiber, Layer } from "effect"
import * as KeyCalls from "../src/backend/KeyCalls.ts"
import * as Limits from "../src/Limits.ts"

/** The first groups fail with these reasons, or get no answer. `groups` has the user and the size of each. */
const open = Effect.fnUntraced(function*(...fates: Array<RaftError["reason"] | "silent">) {
  const groups: Array<string> = []
  const kv = Layer.succeed(Kv.Kv, {
    read: () => Effect.never,
    write: (ops, { caller }) => {
      groups.push(`${caller} ${ops.length}`)
      const reason = fates.shift()
      if (reason === undefined) return Effect.succeed(ops.map(() => ({ _tag: "Put", revision: 1 })))
      return reason === "silent" ? Effect.never : Effect.fail(new RaftError({ reason, message: "" }))
    }
  })
  const keys = Context.get(yield* Layer.build(Layer.provide(KeyCalls.layer, kv)), KeyCalls.KeyCalls)
  const op = { _tag: "Put", key: Uint8Array.of(1), value: Uint8Array.of(1) } as const
  const put = (user: string) =>
    KeyCalls.awaiting({ account: new Memory.Account() }, (waiter, done) => keys.write(op, user, waiter, done)).pipe(
      Effect.match({ onFailure: ({ code }) => code, onSuccess: () => "done" }),
      Effect.forkChild({ startImmediately: true })
    )
  return { groups, put }
})

it.live("the writes of one turn are one group for each user, without those that were cancelled", () =>
  Effect.gen(function*() {
    const { groups, put } = yield* open()
    const [cancelled, ...others] = yield* Effect.forEach(["ann", "bob", "ann", "ann"], put)
    cancelled!.interruptUnsafe()
    yield* Fiber.joinAll(others)
    assert.deepStrictEqual(groups, ["ann 2", "bob 1"])
  }))

it.live("a write is repeated after it was lost, and never after an unknown outcome", () =>
  Effect.gen(function*() {
    const { groups, put } = yield* open("Lost", "Refused", "Unknown")
    assert.strictEqual(yield* Fiber.join(yield* put("ann")), "DeadlineExceeded")
    assert.lengthOf(groups, 3)
  }))

it.live("a write does not wait for a group that gets no answer", () =>
  Effect.gen(function*() {
    const { groups, put } = yield* open("silent")
    yield* Effect.replicateEffect(put("ann"), Limits.apiBusyWrites)
    while (groups.length === 0) yield* Effect.yieldNow
    assert.strictEqual(yield* Fiber.join(yield* put("ann")), "done")
  }))
