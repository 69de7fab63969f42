import { join } from "node:path"
import { gzipSync } from "node:zlib"
import { build } from "rolldown"
import { expect, it } from "vitest"

it("the client for browsers is below 5 kB with gzip, so it has no code of the server", async () => {
  const input = join(import.meta.dirname, "../../../libs/hosting/src/browser.ts")
  const { output: [bundle] } = await build({ input, platform: "browser", write: false, output: { minify: true } })
  expect(bundle.imports).toEqual([])
  expect(gzipSync(bundle.code).length).toBeLessThan(5000)
})
