/**
 * The programs in `docs/examples`, run as their READMEs say. A block of `console` there is a terminal: lines that begin with `$ ` are commands, the others what they print. A
 * command of `serverCommands` runs until the last block is done.
 */
import { need } from "@dkv/testing/Programs"
import { cpSync, globSync, readdirSync, readFileSync, writeFileSync } from "node:fs"
import { basename, join } from "node:path"
import * as Check from "../Check.ts"
import * as Clone from "../site/Clone.ts"
import { clusterMillisMax } from "../Limits.ts"
import * as Pages from "./Pages.ts"
import * as Ports from "../site/Ports.ts"
import * as Project from "../site/Project.ts"
import * as Shell from "../site/Shell.ts"
import type { Site } from "../site/Site.ts"

/** Commands that do not end by themselves. */
const serverCommands: ReadonlySet<string> = new Set(["npx dkv", "npm start", "node main.ts 1", "node main.ts 2"])

interface Command {
  readonly text: string
  readonly output: ReadonlyArray<string>
  readonly isServer: boolean
}

/** The folders in `docs/examples`. */
export const names: ReadonlyArray<string> = readdirSync(join(Clone.root, "docs", "examples"), { withFileTypes: true })
  .filter((entry) => entry.isDirectory())
  .map(({ name }) => name)

/** The commands of a README in order, with what each prints. */
export const commands = (readme: string): ReadonlyArray<Command> =>
  [...readme.matchAll(/^( *)```console\n([^]*?)^ *```$/gm)].flatMap(([, indent = "", block = ""]) =>
    block.replaceAll(new RegExp(`^${indent}`, "gm"), "").split(/^\$ /m).slice(1).map((part) => {
      const [text = "", ...output] = part.trimEnd().split(/(?<!\\)\n/)
      return { text, output, isServer: serverCommands.has(text) && output.length === 0 }
    })
  )

/** Follows the README of an example in a new folder. Ports that the example names are replaced by free ones. */
export const follow = async (name: string, { folder, newest, tarball }: Site): Promise<void> => {
  // The install of `newest` has just fetched the same lists of versions.
  const project = Shell.withVariables(folder(`example-${name}`), { npm_config_prefer_offline: "true" })
  const { cwd } = project
  const source = sourceOf(name)
  const others = await Ports.free(6)
  const portOf = (ports: ReadonlyArray<number>): string => `[${ports.join(", ")}][number - 1]!`
  for (const file of globSync(["*.ts", "package.json", "tsconfig.json"], { cwd: source })) {
    const text = readFileSync(join(source, file), "utf8")
      .replaceAll("7000 + number", portOf(others.slice(0, 3)))
      .replaceAll("4000 + number", portOf(others.slice(3)))
    writeFileSync(join(cwd, file), text)
  }
  for (const file of globSync("public/*", { cwd: source })) cpSync(join(source, file), join(cwd, file))
  cpSync(tarball, join(cwd, basename(tarball)))
  Project.linkPackages(newest, project)
  await followIn(name, project)
}

/** Follows the README of an example in a project that has its files. */
export const followIn = async (name: string, project: Shell.Options): Promise<void> => {
  const steps = commands(readFileSync(join(sourceOf(name), "README.md"), "utf8"))
  if (steps.some(({ text }) => text.startsWith("curl "))) need(Check.skippable, "curl")
  const [http, client, peer] = await Ports.free(3)
  const options = Shell.withVariables(project, {
    PORT: String(http),
    DKV_LISTEN_CLIENT_ADDRESS: `localhost:${client}`,
    DKV_LISTEN_PEER_ADDRESS: `localhost:${peer}`,
    DKVCTL_ENDPOINT: `localhost:${client}`
  })
  const servers: Array<Server> = []
  try {
    for (const { isServer, output, text } of steps) {
      const local = text.replaceAll("localhost:8080", `localhost:${http}`)
      const args = ["-c", local.replaceAll("localhost:2380", `localhost:${client}`)]
      if (isServer) {
        servers.push(serve(args, options))
        continue
      }
      const printed = (await runOnceServed(args, options, servers)).split("\n")
      const missing = output.find((line) => !printed.includes(line))
      if (missing !== undefined) throw new Error(`"${text}" printed no line "${missing}":\n${printed.join("\n")}`)
      if (text.startsWith("npm install")) await Project.compile(options)
    }
    await Pages.visit(name, `http://localhost:${http}`, async () => {
      const { child, ended } = servers.pop()!
      Shell.signal(child, "SIGKILL")
      await ended
      servers.push(serve(["-c", "npm start"], options))
    })
  } finally {
    for (const { child } of servers) Shell.signal(child, "SIGTERM")
    await Promise.all(servers.map(({ ended }) => ended))
  }
}

const sourceOf = (name: string): string => join(Clone.root, "docs", "examples", name)

interface Server {
  readonly child: ReturnType<typeof Shell.start>
  readonly log: () => string
  readonly ended: Promise<unknown>
}

const serve = (args: ReadonlyArray<string>, options: Shell.Options): Server => {
  const child = Shell.start("sh", args, options, "pipe")
  const output = Shell.collect(child)
  const ended = new Promise((resolve) => child.on("close", resolve))
  return { child, log: () => `${output.text()}${output.error()}`, ended }
}

/** Runs a command, again and again as long as it fails because the servers have only just been started. */
const runOnceServed = async (
  args: ReadonlyArray<string>,
  options: Shell.Options,
  servers: ReadonlyArray<Server>
): Promise<string> => {
  const deadline = performance.now() + clusterMillisMax
  while (true) {
    try {
      return await Shell.run("sh", args, options)
    } catch (error) {
      const isOver = servers.some(({ child }) => child.exitCode !== null) || performance.now() > deadline
      if (servers.length === 0) throw error
      if (isOver) throw new Error([String(error), ...servers.map(({ log }) => log())].join("\n"))
      await new Promise((resolve) => setTimeout(resolve, 500))
    }
  }
}
