import { assert, describe, it } from "@effect/vitest"
import * as Boundaries from "../src/Boundaries.ts"
import type * as Project from "../src/Project.ts"
import { importsOf } from "../src/Syntax.ts"

interface Sketch {
  readonly dependencies?: ReadonlyArray<string>
  readonly devDependencies?: ReadonlyArray<string>
  readonly exports?: Readonly<Record<string, string>>
  readonly files?: Readonly<Record<string, string>>
}

const project = (root: string, sketch: Sketch = {}): Project.Project => {
  const [kind, id] = root.split("/") as [Project.Kind, string]
  return {
    kind,
    id,
    root,
    manifest: {
      name: `@dkv/${id}`,
      exports: sketch.exports ?? { ".": "./src/index.ts" },
      dependencies: Object.fromEntries((sketch.dependencies ?? []).map((name) => [name, "0.1.0"])),
      devDependencies: Object.fromEntries((sketch.devDependencies ?? []).map((name) => [name, "0.1.0"]))
    },
    sources: Object.entries(sketch.files ?? {}).map(([path, text]) => ({ path, imports: importsOf(path, text) })),
    folders: ["src"],
    tsconfig: {}
  }
}

const problems = (...projects: ReadonlyArray<Project.Project>): ReadonlyArray<string> =>
  Boundaries.check(projects).map(({ at, message }) => `${at}: ${message}`)

const raft = project("libs/raft", { exports: { ".": "./src/index.ts", "./core": "./src/core.ts" } })

describe("Boundaries", () => {
  it("an allowed dependency passes", () => {
    const storage = project("libs/storage", {
      dependencies: ["@dkv/raft", "effect"],
      files: { "src/index.ts": `import { Effect } from "effect"\nimport type { Entry } from "@dkv/raft"\n` }
    })
    assert.deepStrictEqual(problems(raft, storage), [])
  })

  it("a dependency that is not allowed fails, declared or only imported", () => {
    const client = project("libs/client", {
      dependencies: ["@dkv/raft"],
      files: { "src/index.ts": `import { Entry } from "@dkv/raft"\n` }
    })
    assert.deepStrictEqual(problems(raft, client), [
      "libs/client/package.json: libs/client may not depend on libs/raft",
      "libs/client/src/index.ts:1: libs/client may not import libs/raft"
    ])
  })

  it("only tools may depend on the test kit", () => {
    const testkit = project("libs/testkit")
    const member = project("libs/member", { dependencies: ["@dkv/testkit"] })
    const bench = project("tools/bench", { dependencies: ["@dkv/testkit"] })
    assert.deepStrictEqual(problems(testkit, member, bench), [
      "libs/member/package.json: libs/member may not depend on libs/testkit"
    ])
  })

  it("tests may import every library, even one that depends on theirs, but the sources may not", () => {
    const testkit = project("libs/testkit", { dependencies: ["@dkv/raft"] })
    const text = `import { Run } from "@dkv/testkit"\n`
    const tested = project("libs/raft", {
      devDependencies: ["@dkv/testkit", "ws"],
      files: { "src/A.ts": text, "test/A.test.ts": text }
    })
    assert.deepStrictEqual(problems(testkit, tested), ["libs/raft/src/A.ts:1: libs/raft may not import libs/testkit"])
  })

  it("the tests of a library may not use an application or a tool, and those of an application no tool", () => {
    const devDependencies = ["@dkv/node", "@dkv/bench"]
    const tested = [project("libs/kv", { devDependencies }), project("apps/ctl", { devDependencies })]
    assert.deepStrictEqual(problems(project("apps/node"), project("tools/bench"), ...tested), [
      "libs/kv/package.json: libs/kv may not depend on apps/node",
      "libs/kv/package.json: libs/kv may not depend on tools/bench",
      "apps/ctl/package.json: apps/ctl may not depend on tools/bench"
    ])
  })

  it("an undeclared import fails", () => {
    const kv = project("libs/kv", { files: { "src/index.ts": `export * from "@dkv/raft"\nimport "effect/Queue"\n` } })
    assert.deepStrictEqual(problems(raft, kv), [
      "libs/kv/src/index.ts:1: @dkv/raft is imported but is not in the dependencies of @dkv/kv",
      "libs/kv/src/index.ts:2: effect is imported but is not in the dependencies of @dkv/kv"
    ])
  })

  it("tests may use only the test tools of the root without declaring them", () => {
    const kv = project("libs/kv", {
      files: { "test/A.test.ts": `import { it } from "@effect/vitest"\nimport { x } from "effect"\n` }
    })
    assert.deepStrictEqual(problems(kv), [
      "libs/kv/test/A.test.ts:2: effect is imported but is not in the package.json of @dkv/kv"
    ])
  })

  it("only the exports of another package can be imported", () => {
    const kv = project("libs/kv", {
      dependencies: ["@dkv/raft"],
      files: {
        "src/a.ts": `import { x } from "@dkv/raft/core"\n`,
        "src/b.ts": `import { x } from "@dkv/raft/src/Entry.ts"\n`,
        "src/c.ts": `import { x } from "../../raft/src/Entry.ts"\n`
      }
    })
    assert.deepStrictEqual(problems(raft, kv), [
      "libs/kv/src/b.ts:1: @dkv/raft/src/Entry.ts is not among the exports of @dkv/raft",
      "libs/kv/src/c.ts:1: ../../raft/src/Entry.ts is outside libs/kv: import the other project by its package name"
    ])
  })

  it("an exported pattern contains its files, except those that are set to null", () => {
    const open = project("libs/raft", {
      exports: { "./core/*": "./src/core/*.ts", "./core/internal/*": null as never }
    })
    const kv = project("libs/kv", {
      dependencies: ["@dkv/raft"],
      files: { "src/a.ts": `import { x } from "@dkv/raft/core/Core"\nimport { y } from "@dkv/raft/core/internal/Y"\n` }
    })
    assert.deepStrictEqual(problems(open, kv), [
      "libs/kv/src/a.ts:2: @dkv/raft/core/internal/Y is not among the exports of @dkv/raft"
    ])
  })

  it("the core of raft may import only its own files", () => {
    const withCore = project("libs/raft", {
      dependencies: ["effect"],
      files: {
        "src/core/A.ts": `import { b } from "./B.ts"\nimport { c } from "../C.ts"\nimport { Effect } from "effect"\n`,
        "src/C.ts": `import { a } from "./core/A.ts"\n`
      }
    })
    assert.deepStrictEqual(problems(withCore), [
      "libs/raft/src/core/A.ts:2: libs/raft/src/core may import only its own files, not ../C.ts",
      "libs/raft/src/core/A.ts:3: libs/raft/src/core may import only its own files, not effect"
    ])
  })

  it("a pure library may import only effect, and no module of Node", () => {
    const protocol = project("libs/protocol", {
      dependencies: ["effect", "ws"],
      files: { "src/index.ts": `import * as Net from "node:net"\n` }
    })
    assert.deepStrictEqual(problems(protocol), [
      "libs/protocol/package.json: libs/protocol may import only effect, not ws",
      "libs/protocol/src/index.ts:1: libs/protocol may import only effect, not node:net"
    ])
  })

  it("a separate entry point may load a heavy package, but the index of a library may not", () => {
    const storage = project("libs/storage", {
      dependencies: ["rocksdb-native"],
      files: {
        "src/index.ts": `export * as Rows from "./Rows.ts"\n`,
        "src/Rows.ts": `import { open } from "./Native.ts"\n`,
        "src/Native.ts": `import RocksDB from "rocksdb-native"\n`,
        "src/rocksdb.ts": `import RocksDB from "rocksdb-native"\n`
      }
    })
    assert.deepStrictEqual(problems(storage), [
      "libs/storage/src/Native.ts:1: src/index.ts loads rocksdb-native through this file: move it to a separate entry point"
    ])
  })

  it("a library may load modules of @effect/platform-node, but not its index, which needs redis", () => {
    const dependencies = ["@effect/platform-node"]
    const files = {
      "src/A.ts": `import { NodeSocket } from "@effect/platform-node"\n`,
      "src/B.ts": `import * as NodeSocket from "@effect/platform-node/NodeSocket"\n`,
      "test/A.test.ts": `import { NodeServices } from "@effect/platform-node"\n`
    }
    assert.deepStrictEqual(problems(project("libs/client", { dependencies, files })), [
      "libs/client/src/A.ts:1: the index of @effect/platform-node loads packages that a user may not have: import @effect/platform-node/MODULE"
    ])
    assert.deepStrictEqual(problems(project("tools/bench", { dependencies, files })), [])
  })

  it("a dependency cycle fails", () => {
    const a = project("tools/a", { dependencies: ["@dkv/b"] })
    const b = project("tools/b", { dependencies: ["@dkv/a"] })
    assert.deepStrictEqual(problems(a, b), ["tools/a/package.json: dependency cycle: @dkv/a -> @dkv/b -> @dkv/a"])
  })

  it("a library that is not listed fails", () => {
    assert.match(problems(project("libs/extra"))[0]!, /libs\/extra is not listed in Boundaries\.ts/)
  })
})
