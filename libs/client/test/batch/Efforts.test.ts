import { inVirtualTime } from "@dkv/fixtures/Members"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { setUp } from "../Parts.ts"

it.effect("keys, short ranges and scans that are read together travel in one batch for each kind", () =>
  Effect.gen(function*() {
    const { client, kvs } = yield* setUp(["a"])
    const [get, short, scan] = [client.get("k"), client.page({ limit: 1 }), client.page({})]
    yield* Effect.all([scan, get, short, get, scan, get], { concurrency: "unbounded" })
    assert.deepStrictEqual(kvs[0]!.reads.toSorted(), [1, 2, 3])
  }).pipe(inVirtualTime))
