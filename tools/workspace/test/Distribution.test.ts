import { assert, describe, it } from "@effect/vitest"
import { readFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { fileURLToPath } from "node:url"
import * as Conventions from "../src/Conventions.ts"
import * as Distribution from "../src/Distribution.ts"
import * as Project from "../src/Project.ts"
import * as Version from "../src/Version.ts"

const workspace = dirname(dirname(dirname(dirname(fileURLToPath(import.meta.url)))))
const projects = Project.loadAll(workspace)
const libraries = Distribution.libraries(projects)

describe("Distribution", () => {
  it("imports of other libraries become relative, but names of services do not change", () => {
    const text = [
      `import { Admin } from "@dkv/protocol";`,
      `import type {`,
      `  Log`,
      `} from "@dkv/storage/node";`,
      `export * as Raft from "@dkv/raft";`,
      `declare const c: import("@dkv/raft/core/Configuration").Configuration;`,
      `export class Client extends Context.Service()("@dkv/client/Client") {}`,
      `//# sourceMappingURL=Client.js.map`
    ].join("\n")
    assert.strictEqual(
      Distribution.relocate(text, "client/inner/Client.ts", libraries),
      [
        `import { Admin } from "../../protocol/index.js";`,
        `import type {`,
        `  Log`,
        `} from "../../storage/node.js";`,
        `export * as Raft from "../../raft/index.js";`,
        `declare const c: import("../../raft/core/Configuration.js").Configuration;`,
        `export class Client extends Context.Service()("@dkv/client/Client") {}`,
        ``
      ].join("\n")
    )
  })

  it("comments name the libraries as users import them", () => {
    const text = (scope: string) =>
      `/** See \`${scope}dkv/storage/node\` and \`@dkv/testkit\`.\n * import { Client } from "${scope}dkv/client"\n */\n`
    assert.strictEqual(Distribution.relocate(text("@"), "client/Client.d.ts", libraries), text(""))
  })

  it("declarations that use Node's types have a reference to them", () => {
    const text = `import * as Net from "node:net";\n`
    assert.match(Distribution.relocate(text, "server/Port.d.ts", libraries), /^\/\/\/ <reference types="node" \/>\n/)
    assert.strictEqual(Distribution.relocate(text, "server/Port.js", libraries), text)
  })

  it("a library of the package cannot import one that is not part of it", () => {
    assert.throws(
      () => Distribution.relocate(`import { x } from "@dkv/testkit";`, "raft/A.js", libraries),
      /@dkv\/testkit is not part of the package dkv/
    )
  })

  it("a version that differs from the root is reported and corrected", () => {
    const root = { name: "dkv", version: "0.2.0", peerDependencies: { effect: "4.3.0" } }
    const text =
      `{ "name": "@dkv/a", "version": "0.1.0", "dependencies": { "effect": "4.2.1", "@dkv/b": "0.1.0", "ws": "1.0.0" } }`
    assert.deepStrictEqual(
      Conventions.misaligned(JSON.parse(text), root).map(({ name, wanted }) => `${name} ${wanted}`),
      ["version 0.2.0", "effect 4.3.0", "@dkv/b 0.2.0"]
    )
    assert.deepStrictEqual(Conventions.misaligned(JSON.parse(Conventions.aligned(text, root)), root), [])
  })

  it("a new version of the root reaches the programs, the pages and the image", () => {
    const copies = new Map(Version.outdated(workspace, "9.8.7").map(({ content, path }) => [path, content]))
    for (const project of ["apps/ctl", "apps/node", "libs/member"]) {
      assert.include(copies.get(`${project}/src/Version.ts`), `= "9.8.7"`)
    }
    assert.include(copies.get("docs/guides/install.md"), "dkv-client-9.8.7.tgz")
    assert.include(copies.get("tools/deploy/kubernetes/kustomization.yaml"), "newTag: 9.8.7\n")
  })

  it("install.md and CONTRIBUTING.md name the present versions", () => {
    const read = (path: string) => readFileSync(join(workspace, path), "utf8")
    const root: Project.Manifest & { readonly engines: { readonly node: string } } = JSON.parse(read("package.json"))
    const versions = Project.dependenciesOf(root)
    const page = read("docs/guides/install.md")
    assert.include(page, `effect@${root.peerDependencies!.effect}`)
    assert.include(page, `Node ${/\d+\.\d+/.exec(root.engines.node)![0]} or newer`)
    for (const [, name, version] of read("CONTRIBUTING.md").matchAll(/^\| `([^`]+)` +\| (\d[\d.]*) /gm)) {
      assert.isTrue(`${versions[name!]}.`.startsWith(`${version}.`), `${name} ${version}`)
    }
  })
})
