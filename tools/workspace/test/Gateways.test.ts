import { assert, it } from "@effect/vitest"
import * as Gateways from "../src/Gateways.ts"
import type { Project } from "../src/Project.ts"

it("only the backend and the authenticator may import the store or raft, and no new folder", () => {
  const imports = ["@dkv/kv", "@dkv/protocol", "@dkv/raft/core/Core"].map((specifier, at) => ({
    specifier,
    line: at + 1
  }))
  const sources = ["src/backend/A.ts", "src/auth/A.ts", "src/new/deep/A.ts", "test/rest/A.ts"].map((path) => ({
    path,
    imports
  }))
  assert.deepStrictEqual(
    Gateways.check({ root: "libs/server", sources } as unknown as Project).map(({ at }) => at),
    ["libs/server/src/new/deep/A.ts:1", "libs/server/src/new/deep/A.ts:3"]
  )
})
