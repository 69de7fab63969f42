import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import * as Process from "./Process.ts"

it.live("a restore refuses a clock of 1970, because fencing tokens could repeat", () =>
  Effect.gen(function*() {
    const env = { NODE_OPTIONS: "--import=data:text/javascript,Date.now=()=>1000" }
    const restore = yield* Process.start(["restore", "missing.dkv"], { env })
    assert.strictEqual(yield* restore.ended, 1)
    assert.include(restore.log(), "the clock of this machine is wrong")
  }), 120_000)
