/**
 * The files of a project import each other in one direction, and so do the folders of its `src/`. A file beside folders
 * counts as a folder of its own. Imports of types count too.
 */
import { posix } from "node:path"
import type { Problem } from "./Boundaries.ts"
import * as Graph from "./Graph.ts"
import type { Project } from "./Project.ts"

/** From a file or folder to those that it imports, each with the place of one such import. */
type Imports = Map<string, Map<string, string>>

export const check = (project: Project): ReadonlyArray<Problem> => {
  const graph = graphOf(project)
  return Graph.cycles(graph).map((cycle) => {
    const imports = cycle.slice(1).map((to, at) => `${graph.get(cycle[at]!)!.get(to)} imports ${to}`)
    return {
      at: `${project.root}/${cycle[0]}`,
      message: `import cycle: ${imports.join(", ")}. Move what they share to a lower file or folder`
    }
  })
}

/** Within `src/`, an import connects the two branches where the paths part. A cycle of files is then one of branches. */
const graphOf = ({ sources }: Project): Imports => {
  const graph: Imports = new Map()
  for (const { imports, path } of sources) {
    for (const { line, specifier } of imports.filter(({ specifier }) => specifier.startsWith("."))) {
      const target = posix.join(posix.dirname(path), specifier)
      const isInSrc = path.startsWith("src/") && target.startsWith("src/")
      const [from, to] = isInSrc ? [branchOf(path, target), branchOf(target, path)] : [path, target]
      graph.set(from, (graph.get(from) ?? new Map<string, string>()).set(to, `${path}:${line}`))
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
