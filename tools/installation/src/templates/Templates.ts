/** The templates of `dkv init`: each is written by the packed package, installed, tested and run. */
import assert from "node:assert/strict"
import { rmSync } from "node:fs"
import { basename, join } from "node:path"
import * as Docs from "../docs/Docs.ts"
import * as Examples from "../docs/Examples.ts"
import * as NextChat from "../frameworks/NextChat.ts"
import * as Clone from "../site/Clone.ts"
import * as Project from "../site/Project.ts"
import * as Shell from "../site/Shell.ts"
import type { Site } from "../site/Site.ts"

/** The README of the starter has the commands that install, test and run it. */
const tryStarter = (site: Site): Promise<void> =>
  withProject("starter", site, async (project) => {
    await Examples.followIn("starter", project)
    await Shell.run("npm", ["run", "check"], project)
  })

const tryNextChat = (site: Site): Promise<void> =>
  withProject("next-chat", site, async (project) => {
    await Project.install(project)
    assert.match(await Shell.run("npm", ["test"], project), /^ℹ pass [1-9]/m)
    await NextChat.tryIn(project)
    // That check has saved the programs of the manual there.
    rmSync(join(project.cwd, "example.js"), { force: true })
  })

/** The checks by the name of their folder in `docs/examples`. The longest comes first. */
export const all: Readonly<Record<string, (site: Site) => Promise<void>>> = {
  "next-chat": tryNextChat,
  starter: tryStarter
}

/** Makes a project, which `use` installs and runs. Then checks what is left in its folder. */
const withProject = async (
  name: string,
  { folder, newest, tarball }: Site,
  use: (project: Shell.Options) => Promise<void>
): Promise<void> => {
  // The install of `newest` has just fetched the same lists of versions.
  const project = Shell.withVariables(folder(`template-${name}`), { npm_config_prefer_offline: "true" })
  const [dkv, ...args] = Project.programsOf(newest).dkv
  await Shell.run(dkv, [...args, "init", "--template", name], project)
  await Shell.run("git", ["init", "--quiet"], project)
  const source = await filesForGit({ ...Shell.inClone, cwd: join(Clone.root, "docs", "examples", name) })
  const written = new Set([...source, ".gitignore", "AGENTS.md", "pnpm-workspace.yaml", basename(tarball)])
  assert.deepEqual(await filesForGit(project), written, "the package has the whole template")

  Project.linkPackages(newest, project)
  await use(project)

  assert.deepEqual(await filesForGit(project), written.add("package-lock.json"), "git ignores data and built files")
  assert.equal(Project.originOf(project), `file:${basename(tarball)}`)
  for (const page of ["README.md", "AGENTS.md"]) {
    assert.deepEqual(
      Docs.brokenLinks(join(project.cwd, page)),
      [],
      `the links of ${page} lead into the installed package`
    )
  }
}

const filesForGit = async (folder: Shell.Options): Promise<ReadonlySet<string>> => {
  const listed = await Shell.run(
    "git",
    ["ls-files", "--cached", "--others", "--exclude-per-directory=.gitignore"],
    folder
  )
  return new Set(listed.trimEnd().split("\n"))
}
