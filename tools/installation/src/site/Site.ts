/**
 * What all checks share: a folder outside the clone, the tarball, the oldest Node, and two projects that have installed the
 * tarball. The folder is removed when this process ends.
 */
import { mkdirSync, mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import * as Clone from "./Clone.ts"
import * as Project from "./Project.ts"
import * as Shell from "./Shell.ts"

export interface Site {
  readonly tarball: string
  /** Makes an empty folder. Commands there run with the oldest Node. */
  readonly folder: (name: string) => Shell.Options
  /** An empty project that has installed the newest `effect` that dkv accepts, Zod, and then the tarball. */
  readonly newest: Shell.Options
  /** A project with the oldest `effect`. The first call installs it. */
  readonly oldest: () => Promise<Shell.Options>
}

export const make = async (): Promise<Site> => {
  const outside = mkdtempSync(join(tmpdir(), "dkv-installation-"))
  process.on("exit", () => rmSync(outside, { recursive: true, force: true }))
  const env: Shell.Environment = {
    ...Shell.environment([join(outside, "node", "node_modules", ".bin")]),
    // dkvctl keeps compiled code in the cache of the user, one file for each place where it is installed.
    XDG_CACHE_HOME: join(outside, "cache"),
    // ssh2 compiles optional parts, which takes longer than the rest of an install. Only `newest` has a compiler for that.
    CC: "false",
    CXX: "false",
    npm_config_audit: "false",
    npm_config_fund: "false",
    npm_config_update_notifier: "false",
    npm_config_loglevel: "error"
  }
  const folder = (name: string): Shell.Options => {
    mkdirSync(join(outside, name))
    return { cwd: join(outside, name), env }
  }

  const newest = Project.create(folder("newest"))
  const installNodeAndEffect = async (): Promise<void> => {
    // The oldest Node comes from npm, as the pinned one of the clone does.
    await Project.install(Project.create(folder("node")), `node@${Clone.oldestNode}`)
    const version = (await Shell.run("node", ["--version"], newest)).trim()
    if (version !== `v${Clone.oldestNode}`) throw new Error(`npm has not installed the oldest Node: this is ${version}`)
    await Project.install(newest, `effect@${Clone.effectRange}`, Clone.zod)
  }
  const [tarball] = await Promise.all([pack(outside), installNodeAndEffect()])
  await Project.install(Shell.withVariables(newest, { CC: "cc", CXX: "c++", JOBS: "max" }), tarball)

  const installOldest = async (): Promise<Shell.Options> => {
    const project = Project.create(folder("oldest"))
    await Project.install(project, "--save-exact", `effect@${Clone.oldestEffect}`)
    // By itself, npm would choose the newest @effect/platform-node, which refuses an older effect.
    await Project.install(project, "--ignore-scripts", tarball, `@effect/platform-node@${Clone.oldestEffect}`)
    return project
  }
  let oldest: Promise<Shell.Options> | undefined
  return { tarball, folder, newest, oldest: () => oldest ??= installOldest() }
}

const pack = async (destination: string): Promise<string> => {
  const output = await Shell.run("npm", ["pack", "--silent", `--pack-destination=${destination}`], Shell.inClone)
  return join(destination, output.trim().split("\n").at(-1)!)
}
