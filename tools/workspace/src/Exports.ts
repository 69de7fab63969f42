/** Lists the names that the projects export, values and types, by entry point and namespace. */
import { readdirSync, readFileSync } from "node:fs"
import { createRequire } from "node:module"
import { dirname, join } from "node:path"
import * as Project from "./Project.ts"

/** The names by module: `@dkv/raft/core/Core` for an entry point, `@dkv/kv Command` for a namespace in one. */
export type Exports = ReadonlyMap<string, ReadonlyArray<string>>

/** Only the tests of this workspace use these files, so their names may change. */
const fixtures = "@dkv/testkit/fixtures/*"

export const of = (workspaceRoot: string): Exports => {
  const modules = new Map<string, ReadonlyArray<string>>()
  const visit = (module: string, file: string): void => {
    const names = namesOf(file)
    modules.set(module, [...names.keys()].sort())
    for (const [name, namespace] of names) if (namespace !== undefined) visit(`${module} ${name}`, namespace)
  }
  for (const project of Project.loadAll(workspaceRoot)) {
    for (const [entry, file] of entryPoints(workspaceRoot, project)) visit(entry, file)
  }
  return modules
}

/** One line for each module. */
export const format = (exports: Exports): string =>
  [...exports].map(([module, names]) => `${module}: ${names.join(" ")}\n`).join("")

export const parse = (text: string): Exports =>
  new Map(text.trimEnd().split("\n").map((line) => [line.split(": ")[0]!, line.split(": ")[1]!.split(" ")]))

/** The names in `exports` that `others` does not have. */
export const without = (exports: Exports, others: Exports): ReadonlyArray<string> =>
  [...exports].flatMap(([module, names]) =>
    names.filter((name) => others.get(module)?.includes(name) !== true).map((name) => `${module}: ${name}`)
  )

/** The names that a source file exports, each with its file if it is a namespace. */
const namesOf = (file: string): ReadonlyMap<string, string | undefined> => {
  const text = readFileSync(file, "utf8")
  const found = new Map<string, string | undefined>()
  const declared = /^export (?:declare |abstract )?(?:const|let|class|interface|type|namespace|function\*?) (\w+)/gm
  for (const [, name] of text.matchAll(declared)) found.set(name!, undefined)
  for (const [, name, path] of text.matchAll(/^export (?:type )?\* as (\w+) from "([^"]+)"/gm)) {
    found.set(name!, /^(?:\.|@dkv\/)/.test(path!) ? createRequire(file).resolve(path!) : undefined)
  }
  for (const [, names] of text.matchAll(/^export (?:type |const )?\{([^}]*)\}/gm)) {
    for (const [, name] of names!.replace(/\/\*.*?\*\//gs, "").matchAll(/(\w+)\s*(?:,|$)/g)) found.set(name!, undefined)
  }
  for (const [, path] of text.matchAll(/^export (?:type )?\* from "(\.[^"]+)"/gm)) {
    for (const [name, namespace] of namesOf(join(dirname(file), path!))) found.set(name, namespace)
  }
  return found
}

const entryPoints = (
  workspaceRoot: string,
  { manifest, root }: Project.Project
): ReadonlyArray<readonly [name: string, file: string]> =>
  Object.entries(manifest.exports ?? {}).flatMap(([entry, path]) => {
    const name = manifest.name + entry.slice(1)
    if (path === null || name === fixtures) return []
    const file = join(workspaceRoot, root, path)
    return entry.endsWith("*")
      ? readdirSync(dirname(file)).sort().map((each) =>
        [name.replace("*", each.replace(".ts", "")), join(dirname(file), each)] as const
      )
      : [[name, file] as const]
  })
