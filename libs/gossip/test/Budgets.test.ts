/** A member with the real thread for signatures. The test clock stands still, so a budget lasts for one burst. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import * as Entity from "../src/grants/Entity.ts"
import * as Rule from "../src/grants/Rule.ts"
import * as Signatures from "../src/grants/Signatures.ts"
import * as Value from "../src/grants/Value.ts"
import * as Limits from "../src/Limits.ts"
import type { Replica } from "../src/tree/Replica.ts"
import { craft, numberFor, order, Point, torsion } from "./crafting.ts"
import { node, outcome } from "./nodes.ts"
import { alice, grant, root, signed, start } from "./signing.ts"

/** The last check of a burst is on credit. */
const burst = Limits.wrongSignaturesPerSecond + 1

const [a, r] = [numberFor("a") % order, numberFor("r") % order]
const [A, R] = [Point.BASE.multiply(a).toBytes(), Point.BASE.multiply(r).add(torsion[1]!).toBytes()]
const crafter = craft(a, A, r, R).signer
const toCrafter = grant(root, { ...alice, publicKey: crafter }, "/**", { mayPassOn: true })

const many = (prefix: string, count: number, make: (key: string) => Value.Value): Array<Value.Value> =>
  Array.from({ length: count }, (_, at) => make(`/${prefix}/${at}`))

/** Right, but OpenSSL refuses it. */
const crafted = (key: string): Value.Value => {
  const unsigned = Value.make({ key, value: Buffer.from("v"), time: start }, crafter.id, Buffer.alloc(64))
  const { message } = Value.claimOf(root.publicKey, crafter, unsigned)
  return { ...unsigned, signature: craft(a, A, r, R, message).signature }
}
const ordinary = (key: string) => signed(root, key, "v")
const wrong = (key: string): Value.Value => ({ ...ordinary(key), signature: toCrafter.signature })

/** Counts the values by what became of them. */
const offer = (replica: Replica["Service"], sender: string, values: ReadonlyArray<Value.Value>) =>
  Effect.map(replica.offer({ sender, origin: "session", rules: [toCrafter], values }), ({ refused }) => {
    const counts: Record<string, number> = {}
    for (const reason of values.map((value) => refused.get(value)?.reason ?? "ok")) {
      counts[reason] = (counts[reason] ?? 0) + 1
    }
    return counts
  })

const member = node({ signatures: Signatures.layerWorker })

it.effect("a sender of wrong signatures gets no more slow checks than its budget, and pays for the rest too", () =>
  Effect.gen(function*() {
    const { replica } = yield* member
    assert.deepStrictEqual(yield* offer(replica, "b", many("b", 250, wrong)), { Invalid: burst, Busy: 250 - burst })
    assert.deepStrictEqual(yield* offer(replica, "c", [ordinary("/c"), wrong("/d")]), { ok: 1, Invalid: 1 })
    yield* TestClock.adjust(3900)
    assert.strictEqual(yield* outcome(offer(replica, "b", [ordinary("/b")])), "Busy")
    yield* TestClock.adjust(100)
    assert.deepStrictEqual(yield* offer(replica, "b", [ordinary("/b")]), { ok: 1 })
  }))

it.effect("crafted signatures are accepted at the rate of the budget, and do not block the other values of their sender", () =>
  Effect.gen(function*() {
    const { replica } = yield* member
    const values = many("crafted", 2 * burst, crafted)
    assert.deepStrictEqual(yield* offer(replica, "b", [...values, ordinary("/a")]), { ok: burst + 1, Busy: burst })
    assert.deepStrictEqual(yield* offer(replica, "b", [...values, ordinary("/b")]), { ok: burst + 1, Busy: burst })
    yield* TestClock.adjust(2000)
    assert.deepStrictEqual(yield* offer(replica, "b", values), { ok: 2 * burst })
  }))

it.effect("all senders together get twice the slow checks of one, and ordinary signatures need none", () =>
  Effect.gen(function*() {
    const { calls, replica } = yield* member
    const counts = yield* Effect.forEach(["b", "c", "d", "e"], (name) => offer(replica, name, many(name, 40, wrong)))
    assert.deepStrictEqual(counts, [{ Invalid: 40 }, { Invalid: 40 }, { Invalid: 21, Busy: 19 }, { Busy: 40 }])
    assert.deepStrictEqual(yield* offer(replica, "f", many("f", 200, ordinary)), { ok: 200 })

    const { body } = grant({ ...alice, publicKey: crafter }, alice, "/a")
    const { message } = Rule.claimOf(root.publicKey, Rule.parse(body, Buffer.alloc(64)))
    const craftedGrant = Rule.parse(body, craft(a, A, r, R, message).signature) as Rule.Grant
    assert.isTrue(Entity.verify(Rule.claimOf(root.publicKey, craftedGrant)))
    const put = outcome(calls.putTransaction(signed(alice, "/a", "v", [craftedGrant])))
    assert.strictEqual(yield* put, "Busy")
    yield* TestClock.adjust(1000)
    assert.strictEqual(yield* put, "ok")
  }))
