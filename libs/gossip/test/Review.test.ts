/** A change of the rules reaches the stored values in slices of time. These tests look at the state between two. */
import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect, Stream } from "effect"
import { Authority } from "../src/grants/Authority.ts"
import type { Rule } from "../src/grants/Rule.ts"
import * as Value from "../src/grants/Value.ts"
import * as Limits from "../src/Limits.ts"
import { Content } from "../src/tree/Content.ts"
import { Draft } from "../src/tree/Draft.ts"
import { node, pass, record, text } from "./nodes.ts"
import { alice, grant, revocation, root, signed, start } from "./signing.ts"

/** Each look at this clock takes a millisecond. */
const ticking = <A>(effect: Effect.Effect<A>): Effect.Effect<A> =>
  Effect.updateService(effect, Clock.Clock, (clock) => {
    let nanos = 0n
    return { ...clock, sleep: () => Effect.void, monotonicTimeNanosUnsafe: () => nanos += 1_000_000n }
  })

/** Stored values of alice, not yet reviewed. */
const loaded = (count: number): Content => {
  const content = new Content(new Authority(root.publicKey, [], start))
  for (let at = 0; at < count; at++) content.load(signed(alice, `/${at}`, "v"))
  return content
}

const apply = (content: Content, rule: Rule): Effect.Effect<void> => {
  assert.isUndefined(content.authority.add(rule, start))
  return content.settle(start, new Draft())
}

/** Returns the keys whose watches are notified. */
const finish = Effect.fnUntraced(function*(content: Content) {
  const draft = new Draft()
  while (content.needsReview) yield* content.review(start, draft)
  return draft.keys
})

describe("a review", () => {
  it.effect("notifies the watch of a value that was shown, and whose grant has ended before the review reached it", () =>
    Effect.gen(function*() {
      const [content, given] = [loaded(50), grant(root, alice, "/**")]
      yield* Effect.andThen(apply(content, given), content.review(start, new Draft()))
      assert.deepStrictEqual(["/0", "/49"].map((key) => content.values.entries.has(key)), [true, false])
      content.noteRead("/49", true)
      yield* apply(content, revocation(root, given))
      assert.includeMembers(yield* finish(content), ["/0", "/49"])
      assert.isFalse(content.hasEarlyReads)
    }).pipe(ticking))

  it.effect("gives a value to a subscriber that has started between an expiry and the renewal", () =>
    Effect.gen(function*() {
      const { calls, client, put } = yield* node()
      yield* put(signed(alice, "/a", "v", [grant(root, alice, "/a", { expiry: start + 1050 })]))
      yield* pass(1100)
      const seen = yield* record(Stream.filter(client.subscribe("/a"), ({ dirty }) => !dirty))
      yield* calls.putGrants([grant(root, alice, "/a")])
      assert.deepStrictEqual((yield* seen.next).map(({ value }) => text(value)), [undefined, "v"])
    }))

  it("loses no key to a new one at the limit of keys", () => {
    const content = loaded(1)
    const { entries } = content.values
    Object.defineProperty(entries, "size", { get: () => Limits.keysMax - 1 + [...entries].length })
    const put = (value: Value.Value) => content.put(value, Value.hashOf(value), start, new Draft())?.reason
    assert.strictEqual(put(signed(root, "/new", "v")), "Full")
    assert.lengthOf(content.versions.of("/0"), 1)
    assert.isUndefined(put(signed(root, "/0", "v", [], start + 1)))
  })
})
