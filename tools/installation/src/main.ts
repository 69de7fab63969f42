/**
 * Installs the package `dkv` in each way that users have, outside the clone and under the oldest Node that it supports, and uses it.
 *
 *     npm run test-package           everything
 *     npm run test-package -- docs   only the examples and links of the documentation
 */
import { existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, symlinkSync } from "node:fs"
import { tmpdir } from "node:os"
import { dirname, join } from "node:path"
import { fileURLToPath } from "node:url"
import * as ClientOnly from "./ClientOnly.ts"
import * as Docs from "./Docs.ts"
import * as Examples from "./Examples.ts"
import * as Members from "./Members.ts"
import * as OldRelease from "./OldRelease.ts"
import * as Project from "./Project.ts"
import * as Shell from "./Shell.ts"
import * as Snippets from "./Snippets.ts"
import * as Upgrade from "./Upgrade.ts"

const clone = dirname(dirname(dirname(dirname(fileURLToPath(import.meta.url)))))
const { quiet } = Project

const seconds = (since: number): string => `${Math.round((performance.now() - since) / 1000)} s`

/** Runs one way to install; says how long it took, or why it failed. */
const attempt = async (title: string, work: () => Promise<void>): Promise<boolean> => {
  const started = performance.now()
  try {
    await work()
    console.log(`works: ${title} (${seconds(started)})`)
    return true
  } catch (error) {
    console.error(`FAILED: ${title} (${seconds(started)})\n${error instanceof Error ? error.message : String(error)}`)
    return false
  }
}

const main = async (outside: string, isOnlyDocs: boolean): Promise<boolean> => {
  const folder = (name: string): string => {
    mkdirSync(join(outside, name))
    return join(outside, name)
  }
  const plain = Shell.environment(clone, [])
  const { engines } = JSON.parse(readFileSync(join(clone, "package.json"), "utf8"))
  const node = engines.node.replace(">=", "")

  // The oldest Node comes from npm, as the pinned one of the clone does.
  const runtime = folder("node")
  Project.create(runtime)
  const [tarball] = await Promise.all([
    Shell.run("npm", ["pack", "--silent", `--pack-destination=${outside}`], { cwd: clone, env: plain }),
    Shell.run("npm", ["install", ...quiet, `node@${node}`], { cwd: runtime, env: plain })
  ])
  const file = join(outside, tarball.trim().split("\n").at(-1)!)
  // dkvctl keeps compiled code in the cache of the user, one file for each place where it is installed.
  const env = {
    ...Shell.environment(clone, [join(runtime, "node_modules", ".bin")]),
    XDG_CACHE_HOME: join(outside, "cache")
  }
  console.log(
    `packed ${file.slice(outside.length + 1)}; Node ${(await Shell.run("node", ["-v"], { cwd: outside, env })).trim()}`
  )

  const use = async (dkv: Members.Command, dkvctl: Members.Command, options: Shell.Options): Promise<void> =>
    Members.withCluster(dkv, options, async (endpoints) => {
      await Members.tryCalls(dkvctl, options, endpoints)
      await Members.tryPages(endpoints)
      await Members.tryFiles(dkvctl, options, endpoints)
      // Both programs load gossip from files of its own.
      for (const [name, ...args] of [dkv, dkvctl]) await Shell.run(name, [...args, "gossip", "--help"], options)
    })

  const install = async (name: string, source: string): Promise<string> => {
    const cwd = folder(name)
    Project.create(cwd)
    await Shell.run("npm", ["install", ...quiet, source], { cwd, env })
    return cwd
  }

  const inProject = (name: string, source: string) => async () => {
    const cwd = await install(name, source)
    const bin = join(cwd, "node_modules", ".bin")
    await use([join(bin, "dkv")], [join(bin, "dkvctl")], { cwd, env })
    await Project.tryProgram(clone, { cwd, env })
  }

  const project = join(outside, "project")
  const dkv: Members.Command = [join(project, "node_modules", ".bin", "dkv")]
  const docs = async (): Promise<ReadonlyArray<boolean>> => {
    const installed = join(project, "node_modules", "dkv")
    return [
      await attempt("the files and links of the docs", async () => Docs.check(clone, installed)),
      await attempt(
        "the examples of the docs",
        () => Snippets.tryAll(clone, Docs.snippets(installed), dkv, { cwd: project, env })
      )
    ]
  }
  if (isOnlyDocs) {
    await install("project", file)
    return (await docs()).every((works) => works)
  }

  const fromTarball = async (): Promise<boolean> => {
    const results = [
      await attempt("npm install of the tarball", inProject("project", file)),
      ...await docs(),
      await attempt("the client alone", () => ClientOnly.tryIt(clone, dkv, { cwd: folder("client"), env })),
      await attempt("npm install -g", async () => {
        const cwd = folder("global")
        await Shell.run("npm", ["install", ...quiet, "--global", `--prefix=${cwd}`, file], { cwd, env })
        await use([join(cwd, "bin", "dkv")], [join(cwd, "bin", "dkvctl")], { cwd, env })
      }),
      await attempt("npx", async () => {
        // npx keeps what it installs in npm's cache: a cache of its own, with the downloads of the other one, goes with the test.
        const cache = folder("npx-cache")
        const downloads = (await Shell.run("npm", ["config", "get", "cache"], { cwd: outside, env })).trim()
        symlinkSync(join(downloads, "_cacache"), join(cache, "_cacache"))
        const options = { cwd: folder("npx"), env: { ...env, npm_config_cache: cache } }
        const npx = (name: string): Members.Command => ["npx", "--yes", `--package=${file}`, name]
        await Shell.run("npx", [...npx("dkvctl").slice(1), "--version"], options)
        // Each call of npx takes seconds, and the other ways try the remaining commands.
        await Members.withCluster(
          npx("dkv"),
          options,
          (endpoints) => Members.tryCalls(npx("dkvctl"), options, endpoints)
        )
      }),
      await withRelease(OldRelease.second, "project")
    ]
    return results.every((works) => works)
  }

  /**
   * The two lanes share the examples. Each example takes over the packages of the project before it, so npm only adds
   * what is missing and removes what the example does not ask for.
   */
  const examples = Examples.names(clone).values()
  const thenExamples = async (lane: Promise<boolean>, first: string): Promise<boolean> => {
    const results = [await lane]
    let modules = join(outside, first, "node_modules")
    for (const name of examples) {
      const options = { cwd: folder(`example-${name}`), env }
      if (existsSync(modules)) renameSync(modules, join(options.cwd, "node_modules"))
      modules = join(options.cwd, "node_modules")
      results.push(await attempt(`docs/examples/${name}`, () => Examples.follow(clone, name, file, options)))
    }
    return results.every((works) => works)
  }

  /** Uses an earlier release with the programs that are installed in the folder `installed`, and upgrades it to them. */
  const withRelease = (release: OldRelease.Release, installed: string): Promise<boolean> => {
    const name = release.commit.slice(0, 7)
    return attempt(`the release ${name}`, async () => {
      if (!(await OldRelease.isAvailable(release, clone, plain))) {
        console.error(`NOT TESTED: the history of this clone ends before ${name}; \`git fetch --unshallow\` brings it`)
        return
      }
      const cwd = folder(`old-${name}`)
      const old = await OldRelease.install(release, clone, cwd, plain)
      const bin = join(outside, installed, "node_modules", ".bin")
      const today: OldRelease.Programs = { dkv: [join(bin, "dkv")], dkvctl: [join(bin, "dkvctl")] }
      await Members.withCluster(today.dkv, { cwd, env }, async (endpoints) => {
        const { dkvctl } = old
        await Members.tryCalls(dkvctl, { cwd, env: plain }, endpoints)
        // These go by Effect's RPC.
        for (const command of ["member-list", "cluster-settings", "status"]) {
          await Shell.run(dkvctl[0], [...dkvctl.slice(1), `--endpoint=${endpoints}`, command], { cwd, env: plain })
        }
      })
      // The release starts from its sources. The cache halves that time.
      const cached = { ...env, NODE_COMPILE_CACHE: join(outside, "compiled") }
      await Upgrade.run(release, old, today, { cwd: folder(`upgrade-${name}`), env: cached })
    })
  }

  const fromGit = async (): Promise<boolean> =>
    await attempt("npm install from git", inProject("git", `git+file://${clone}`)) &&
    await withRelease(OldRelease.first, "git")

  const results = await Promise.all([thenExamples(fromTarball(), "project"), thenExamples(fromGit(), "git")])
  return results.every((works) => works)
}

const part = process.argv.slice(2).join(" ")
if (part !== "" && part !== "docs") {
  console.error("usage: npm run test-package [-- docs]")
  process.exit(2)
}
const started = performance.now()
const outside = mkdtempSync(join(tmpdir(), "dkv-installation-"))
process.on("exit", () => rmSync(outside, { recursive: true, force: true }))
const works = await main(outside, part === "docs")
console.log(`${works ? "passed" : "failed"} after ${seconds(started)}`)
process.exitCode = works ? 0 : 1
