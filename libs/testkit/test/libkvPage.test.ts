/** The program of `docs/libkv.md` runs as it is, over TCP. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import * as Fs from "node:fs"
import { output, served } from "./programs.ts"

const page = Fs.readFileSync(new URL("../../../docs/libkv.md", import.meta.url), "utf8")
// In this repository the package has another name.
const source = /^```ts\n([^]*?)^```/m.exec(page)![1]!.replace("dkv/client", "@dkv/client")

describe("the program with a remote Store", () => {
  it.live("002.5: prints its comment", () =>
    Effect.gen(function*() {
      assert.strictEqual(yield* output(source, { DKVCTL_ENDPOINT: yield* served }), /\/\/ => (.*)$/m.exec(source)![1])
    }))
})
