/**
 * Follows the pages of `docs/tutorials` in one shell, in a project that has installed the package. A `ts` block is saved
 * under the name in its first line. The commands of a `console` block must print what the page shows, where `…` stands
 * for any text. Ports on loopback are replaced by free ones.
 */
import { readdirSync, readFileSync, writeFileSync } from "node:fs"
import { delimiter, join } from "node:path"
import { createInterface } from "node:readline"
import { setTimeout as sleep } from "node:timers/promises"
import * as Clone from "../site/Clone.ts"
import * as Examples from "./Examples.ts"
import { clusterMillisMax, tutorialMillisMax } from "../Limits.ts"
import * as Ports from "../site/Ports.ts"
import * as Project from "../site/Project.ts"
import * as Shell from "../site/Shell.ts"
import type { Site } from "../site/Site.ts"

const folder = join(Clone.root, "docs", "tutorials")

export const pages: ReadonlyArray<string> = readdirSync(folder)

/** Commands that only read, and may come before a start or an election has ended. They are repeated until their output matches. */
const reading = /^(?:cat|(?:npx )?dkvctl (?:get|status|member-list|workflows show))\b/

export const follow = async (page: string, { newest }: Pick<Site, "newest">): Promise<void> => {
  const [port] = await Ports.free(1)
  const member = `localhost:${port}`
  const text = await Ports.replace(readFileSync(join(folder, page), "utf8"), { 2380: member })
  const project = Shell.withVariables(Project.below(newest), {
    DKV_LISTEN_PEER_ADDRESS: member,
    PATH: [newest.env.PATH, join(newest.cwd, "node_modules", ".bin")].join(delimiter)
  })
  await withShell(project, async (enter) => {
    for (const [block, file, source] of text.matchAll(/^```(?:console|ts\n\/\/ (\S+))\n([^]*?)^```$/gm)) {
      if (file !== undefined) writeFileSync(join(project.cwd, file), source!)
      for (const { output, text } of Examples.commands(block)) await expect(enter, text, output.join("\n"))
    }
  })
  if (text.includes("```ts")) await Project.compile(project, "--rewriteRelativeImportExtensions", "--skipLibCheck")
}

/** Runs a command, and returns its output and its error output. */
type Enter = (command: string) => Promise<string>

const withShell = async (options: Shell.Options, use: (enter: Enter) => Promise<void>): Promise<void> => {
  const prompt = "the command has ended"
  const shell = Shell.start("sh", [], options, "pipe")
  const stop = (): void => Shell.signal(shell, "SIGKILL")
  const timer = setTimeout(stop, tutorialMillisMax)
  const lines = createInterface(shell.stdout!)[Symbol.asyncIterator]()
  await use(async (command) => {
    shell.stdin!.write(`{ ${command}\n} </dev/null 2>&1; echo; echo ${prompt}\n`)
    let printed = ""
    for (let line = await lines.next(); line.value !== prompt; line = await lines.next()) {
      if (line.done === true) throw new Error(`"${command}" did not end:\n${printed}`)
      // Shells differ in whether and when they report a killed job.
      if (!/\bKilled\b/.test(line.value)) printed += `${line.value}\n`
    }
    return Shell.withoutSlowCalls(printed)
  }).finally(() => {
    clearTimeout(timer)
    stop()
  })
}

const expect = async (enter: Enter, command: string, shown: string): Promise<void> => {
  const pattern = new RegExp(`^${essence(shown).split("…").map(RegExp.escape).join("[^]*")}$`)
  const deadline = performance.now() + clusterMillisMax
  for (let printed = await enter(command); !pattern.test(essence(printed)); printed = await enter(command)) {
    if (!reading.test(command) || performance.now() > deadline) {
      throw new Error(`"${command}" printed:\n${printed}but the page shows:\n${shown}`)
    }
    await sleep(250)
  }
}

/** The output without what differs between runs: ids and durations. */
const essence = (output: string): string => output.replaceAll(/\b[\da-f]{16}\b|[\d.]+ms\b/g, "_").trim()
