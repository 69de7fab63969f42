/**
 * Who may import whom. The edges are the architecture: an edge that is not listed here is a build failure, whether it
 * is declared in a package.json or only written in an import. They bind `src/` and `dependencies`. Tests may use every
 * library, which they declare in `devDependencies`.
 */
import { posix } from "node:path"
import * as Graph from "./Graph.ts"
import { dependenciesOf, packageOf } from "./Project.ts"
import type { Project, Source } from "./Project.ts"
import type { Import } from "./Syntax.ts"

export interface Problem {
  /** `file:line` or a file, relative to the root of the workspace. */
  readonly at: string
  readonly message: string
}

const scope = "@dkv/"

/** The projects that the `src/` of each project may import. `"*"` means all libraries. Tools may import all projects. */
export const allowed: Readonly<Record<string, ReadonlyArray<string>>> = {
  "libs/base": [],
  "libs/telemetry": ["base"],
  "libs/raft": ["base", "telemetry"],
  "libs/storage": ["base", "raft", "telemetry"],
  "libs/transport": ["base", "raft", "tls", "telemetry"],
  "libs/kv": ["base", "raft", "storage", "protocol", "telemetry"],
  "libs/protocol": ["base"],
  "libs/cli": ["base"],
  "libs/tls": ["base", "telemetry"],
  "libs/http2": ["base", "telemetry"],
  "libs/server": ["base", "kv", "raft", "protocol", "tls", "http2", "telemetry"],
  "libs/client": ["protocol", "tls", "telemetry"],
  "libs/gossip": ["base", "storage", "transport", "tls", "http2", "telemetry"],
  "libs/member": [
    "base",
    "tls",
    "cli",
    "raft",
    "storage",
    "transport",
    "kv",
    "protocol",
    "server",
    "client",
    "gossip",
    "http2",
    "telemetry"
  ],
  "libs/world": ["storage", "transport", "kv", "protocol", "server", "member"],
  "libs/shards": ["base", "cli", "client", "protocol", "tls", "telemetry"],
  "libs/workflows": ["client", "protocol", "shards"],
  "libs/runtime": ["base", "cli", "client", "protocol", "tls", "telemetry", "shards", "workflows"],
  "libs/hosting": ["base", "tls", "runtime", "client", "protocol", "http2", "server", "member", "world"],
  "libs/testing": [],
  "libs/contracts": ["raft", "storage"],
  "libs/fixtures": ["testing", "raft", "storage", "transport", "kv", "protocol", "server", "client", "member", "world"],
  "libs/testkit": ["*"],
  // `dkv gossip control` runs commands of dkvctl.
  "apps/node": ["base", "cli", "member", "gossip", "hosting", "ctl", "telemetry", "tls"],
  // It takes only types from the last three.
  "apps/console": ["protocol", "server", "member", "hosting"],
  // It loads the last one only to read a continuous backup.
  "apps/ctl": ["base", "cli", "client", "protocol", "tls", "http2", "gossip", "runtime", "member"]
}

/** Libraries whose only outside package is `effect`. They may not even import Node's modules. */
export const pure: ReadonlyArray<string> = ["libs/base", "libs/telemetry", "libs/raft", "libs/protocol"]

/** What generated codecs import. It does no input or output either. */
const codecs = "@bufbuild/protobuf"

/** Folders that may import only their own files. */
export const closed: ReadonlyArray<string> = ["libs/raft/src/core"]

/** Native or large packages. The `index.ts` of a library must not load them, only a separate entry point. */
export const heavy: ReadonlyArray<string> = ["rocksdb-native", "fs-native-extensions", "ssh2"]

/**
 * Packages whose index loads optional peers: that of `@effect/platform-node` loads `redis`. Package managers other than
 * npm do not install peers of dependencies, so libraries import single modules.
 */
export const modular: ReadonlyArray<string> = ["@effect/platform-node"]

/** The file with which the commands of the applications (`bin/`) start the sources. */
export const launcher = "tools/workspace/command.mjs"

/** Packages of the root that tests may use without declaring them. */
export const testing: ReadonlyArray<string> = ["vitest", "@effect/vitest"]

export const check = (projects: ReadonlyArray<Project>): ReadonlyArray<Problem> => {
  const byName = new Map(projects.map((project) => [project.manifest.name, project]))
  return [
    ...projects.flatMap((project) => checkDeclared(project, byName)),
    ...projects.flatMap((project) =>
      project.sources.flatMap((source) =>
        source.imports.flatMap((imported) => checkImport(project, source, imported, byName))
      )
    ),
    ...projects.flatMap((project) => checkEntryPoint(project)),
    ...checkCycles(byName)
  ]
}

/** Their sources may take outside packages from `devDependencies`, which `npm install --omit=dev` leaves out. */
export const isForDevelopers = ({ kind, root }: Project): boolean => kind === "tools" || root === "libs/testing"

const mayImport = (from: Project, to: Project, shipped: boolean): boolean => {
  if (from.kind === "tools") return true
  if (to.kind === "tools") return false
  if (!shipped) return to.kind === "libs" || from.kind === "apps"
  const list = allowed[from.root] ?? []
  return list.includes(to.id) || (list.includes("*") && to.kind === "libs")
}

const checkDeclared = (project: Project, byName: ReadonlyMap<string, Project>): ReadonlyArray<Problem> => {
  const at = `${project.root}/package.json`
  if (project.kind !== "tools" && !Object.hasOwn(allowed, project.root)) {
    return [{
      at,
      message: `${project.root} is not listed in Boundaries.ts: add it there with the projects that it may import`
    }]
  }
  const needed = dependenciesOf({ ...project.manifest, devDependencies: {} })
  return Object.keys(dependenciesOf(project.manifest)).flatMap((name) => {
    const target = byName.get(name)
    const shipped = Object.hasOwn(needed, name)
    if (target !== undefined) {
      return mayImport(project, target, shipped)
        ? []
        : [{ at, message: `${project.root} may not depend on ${target.root}` }]
    }
    if (name.startsWith(scope)) return [{ at, message: `${name} is not a package of this workspace` }]
    const isPure = name === "effect" || (project.root === "libs/protocol" && name === codecs)
    return shipped && pure.includes(project.root) && !isPure
      ? [{ at, message: `${project.root} may import only effect, not ${name}` }]
      : []
  })
}

const checkImport = (
  project: Project,
  source: Source,
  imported: Import,
  byName: ReadonlyMap<string, Project>
): ReadonlyArray<Problem> => {
  const { specifier } = imported
  const at = `${project.root}/${source.path}:${imported.line}`
  const problem = (message: string): ReadonlyArray<Problem> => [{ at, message }]
  const file = `${project.root}/${source.path}`
  const home = closed.find((folder) => file.startsWith(`${folder}/`))

  if (specifier.startsWith(".")) {
    const target = posix.join(posix.dirname(file), specifier)
    if (target === launcher && source.path.startsWith("bin/")) return []
    if (!target.startsWith(`${project.root}/`)) {
      return problem(`${specifier} is outside ${project.root}: import the other project by its package name`)
    }
    return home !== undefined && !target.startsWith(`${home}/`)
      ? problem(`${home} may import only its own files, not ${specifier}`)
      : []
  }
  if (home !== undefined) return problem(`${home} may import only its own files, not ${specifier}`)
  const shipped = source.path.startsWith("src/")
  if (specifier.startsWith("node:")) {
    return shipped && pure.includes(project.root)
      ? problem(`${project.root} may import only effect, not ${specifier}`)
      : []
  }
  if (shipped && project.kind === "libs" && modular.includes(specifier)) {
    return problem(`the index of ${specifier} loads packages that a user may not have: import ${specifier}/MODULE`)
  }
  const name = packageOf(specifier)
  if (name === project.manifest.name) {
    return shipped
      ? problem(`${specifier} is this package: import its files by relative paths`)
      : checkExported(at, specifier, project)
  }
  const target = byName.get(name)
  if (target !== undefined && !mayImport(project, target, shipped)) {
    return problem(`${project.root} may not import ${target.root}`)
  }
  const isForUsers = shipped && (target !== undefined || !isForDevelopers(project))
  const declared = isForUsers ? project.manifest.dependencies ?? {} : dependenciesOf(project.manifest)
  if (!Object.hasOwn(declared, name) && (shipped || !testing.includes(name))) {
    return problem(
      `${name} is imported but is not in the ${
        isForUsers ? "dependencies" : "package.json"
      } of ${project.manifest.name}`
    )
  }
  return target === undefined ? [] : checkExported(at, specifier, target)
}

const checkExported = (at: string, specifier: string, target: Project): ReadonlyArray<Problem> =>
  isExported(target.manifest.exports ?? {}, `.${specifier.slice(target.manifest.name.length)}`)
    ? []
    : [{ at, message: `${specifier} is not among the exports of ${target.manifest.name}` }]

/** As in Node, an exact entry has priority over a pattern, and a longer pattern over a shorter one. */
const isExported = (exports: Readonly<Record<string, string | null>>, entry: string): boolean => {
  if (Object.hasOwn(exports, entry)) return exports[entry] !== null
  const pattern = Object.keys(exports)
    .filter((key) => {
      const [before, after] = key.split("*") as [string, string | undefined]
      return after !== undefined && entry.length > key.length - 1 && entry.startsWith(before) && entry.endsWith(after)
    })
    .sort((a, b) => b.length - a.length)[0]
  return pattern !== undefined && exports[pattern] !== null
}

/** Checks that the index of a library does not load a heavy package, directly or through other files of the library. */
const checkEntryPoint = (project: Project): ReadonlyArray<Problem> => {
  if (project.kind !== "libs") return []
  const sources = new Map(project.sources.map((source) => [source.path, source]))
  const seen = new Set<string>()
  const problems: Array<Problem> = []
  const visit = (path: string): void => {
    const source = sources.get(path)
    if (source === undefined || seen.has(path)) return
    seen.add(path)
    for (const { specifier, line } of source.imports) {
      if (specifier.startsWith(".")) visit(posix.join(posix.dirname(path), specifier))
      else if (heavy.includes(packageOf(specifier))) {
        problems.push({
          at: `${project.root}/${path}:${line}`,
          message: `src/index.ts loads ${packageOf(specifier)} through this file: move it to a separate entry point`
        })
      }
    }
  }
  visit("src/index.ts")
  return problems
}

/** Checks that the `dependencies` between the packages of the workspace have no cycle. Those of tests may have one. */
const checkCycles = (byName: ReadonlyMap<string, Project>): ReadonlyArray<Problem> => {
  const graph = new Map(
    [...byName].map(([name, { manifest }]) => [name, new Set(Object.keys(manifest.dependencies ?? {}))])
  )
  return Graph.cycles(graph).map((names) => ({
    at: `${byName.get(names[0]!)!.root}/package.json`,
    message: `dependency cycle: ${names.join(" -> ")}`
  }))
}
