/** Removes what builds and tests have written. It names each folder, so data, keys and settings always stay. */
import { globSync, rmSync } from "node:fs"
import { join } from "node:path"

/** The launchers in `dist/bin` stay: `npx dkv` needs them, and they build the programs again. */
const outputs: ReadonlyArray<string> = [
  ".nx",
  "dist/!(bin)",
  "dist/bin/programs",
  "{apps,libs,tools}/*/dist",
  "{apps,libs,tools}/*/{test,bench}/dist"
]

/** Returns the removed paths. */
export const clean = (root: string): ReadonlyArray<string> => {
  const paths = globSync([...outputs], { cwd: root })
  for (const path of paths) rmSync(join(root, path), { recursive: true, force: true })
  return paths
}
