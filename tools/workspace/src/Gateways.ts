/** A gateway only decodes, calls `Backend`, and encodes. So it must not import the store or raft. */
import type { Problem } from "./Boundaries.ts"
import { packageOf, type Project } from "./Project.ts"

/** The folders of libs/server that may. Any other folder is taken for a gateway. */
const behind: ReadonlyArray<string> = ["auth", "backend"]

const forbidden: ReadonlyArray<string> = ["@dkv/kv", "@dkv/raft"]

export const check = ({ root, sources }: Project): ReadonlyArray<Problem> =>
  root !== "libs/server" ? [] : sources.flatMap(({ imports, path }) => {
    const folder = /^src\/([^/]+)\//.exec(path)?.[1]
    if (folder === undefined || behind.includes(folder)) return []
    return imports.filter(({ specifier }) => forbidden.includes(packageOf(specifier))).map(({ line, specifier }) => ({
      at: `${root}/${path}:${line}`,
      message: `a gateway may not import ${specifier}: add what it needs to Backend`
    }))
  })
