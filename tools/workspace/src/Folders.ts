/**
 * The folders of a project import each other in one direction. Files within one folder may form a cycle. A file beside
 * folders counts as a folder of its own, and imports of types count too.
 */
import { posix } from "node:path"
import type { Problem } from "./Boundaries.ts"
import type { Project } from "./Project.ts"

/** From a file or folder to those beside it that it imports, each with the place of one such import. */
type Graph = Map<string, Map<string, string>>

export const check = (project: Project): ReadonlyArray<Problem> => {
  const graph = graphOf(project)
  const reported = new Set<string>()
  return [...graph.keys()].filter((name) => name.endsWith("/")).flatMap((folder) => {
    const cycle = reported.has(folder) ? undefined : cycleThrough(graph, folder)
    if (cycle === undefined) return []
    for (const name of cycle) reported.add(name)
    const imports = cycle.slice(1).map((to, at) => `${graph.get(cycle[at]!)!.get(to)} imports ${to}`)
    return [{
      at: `${project.root}/${folder}`,
      message: `folders import each other in a cycle: ${imports.join(", ")}. Move what both need to a lower folder`
    }]
  })
}

const graphOf = ({ sources }: Project): Graph => {
  const graph: Graph = new Map()
  for (const { imports, path } of sources.filter(({ path }) => path.startsWith("src/"))) {
    for (const { line, specifier } of imports.filter(({ specifier }) => specifier.startsWith("."))) {
      const target = posix.join(posix.dirname(path), specifier)
      const from = branchOf(path, target)
      graph.set(from, (graph.get(from) ?? new Map<string, string>()).set(branchOf(target, path), `${path}:${line}`))
    }
  }
  return graph
}

/** The start of `path`, up to its first name that `other` does not share. A folder ends with a slash. */
const branchOf = (path: string, other: string): string => {
  const names = path.split(/(?<=\/)/)
  const others = other.split(/(?<=\/)/)
  return names.slice(0, names.findIndex((name, at) => name !== others[at]) + 1).join("")
}

/** The shortest way from `start` back to it. */
const cycleThrough = (graph: Graph, start: string): ReadonlyArray<string> | undefined => {
  const ways = new Map<string, ReadonlyArray<string>>([[start, [start]]])
  for (const [name, way] of ways) {
    for (const next of graph.get(name)?.keys() ?? []) {
      if (next === start) return [...way, start]
      if (!ways.has(next)) ways.set(next, [...way, next])
    }
  }
  return undefined
}
