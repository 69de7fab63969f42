/** Commands as a person types them on a machine that has no clone: nothing of npm's or the workspace's environment reaches them. */
import { spawn } from "node:child_process"
import type { ChildProcess } from "node:child_process"
import { delimiter } from "node:path"
import * as Clone from "./Clone.ts"
import { outputCharactersMax, stepMillisMax } from "../Limits.ts"

export type Environment = Readonly<Record<string, string | undefined>>

/**
 * The environment of this process without what `npm run` and nx add, and with `folders` first on the PATH. The clone and all below it leave the PATH.
 */
export const environment = (folders: ReadonlyArray<string>): Environment => {
  const isOfNpm = (name: string) =>
    /^npm_(?!config_)/i.test(name) || /^npm_config_(?:.*prefix|user_agent|global|node_gyp)$/i.test(name) ||
    ["FORCE_COLOR", "INIT_CWD", "NODE", "NODE_OPTIONS", "NODE_PATH"].includes(name) || name.startsWith("DKV_")
  const path = (process.env.PATH ?? "").split(delimiter).filter((folder) => !folder.startsWith(Clone.root))
  return {
    ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !isOfNpm(name))),
    PATH: [...folders, ...path].join(delimiter)
  }
}

export interface Options {
  readonly cwd: string
  readonly env: Environment
}

export const inClone: Options = { cwd: Clone.root, env: environment([]) }

export const withVariables = ({ cwd, env }: Options, more: Environment): Options => ({ cwd, env: { ...env, ...more } })

/** Runs a command to its end and returns what it printed. Fails with the last of its output when it fails or takes too long. */
export const run = (
  command: string,
  args: ReadonlyArray<string>,
  options: Options,
  millisMax: number = stepMillisMax
): Promise<string> =>
  new Promise((resolve, reject) => {
    const child = start(command, args, options)
    const timer = setTimeout(() => signal(child, "SIGKILL"), millisMax)
    const output = collect(child)
    const fail = (reason: string) =>
      reject(new Error(`${[command, ...args].join(" ")}: ${reason}\n${output.error()}${output.text()}`))
    child.on("error", (error) => fail(error.message))
    child.on("close", (code, endedBy) => {
      clearTimeout(timer)
      if (code === 0) resolve(withoutSlowCalls(output.text()))
      else fail(endedBy === "SIGKILL" ? `did not end within ${millisMax / 1000} s` : `exit code ${code ?? endedBy}`)
    })
  })

/** A member warns of slow calls. Whether it has any depends on the machine. */
export const withoutSlowCalls = (output: string): string =>
  output.replaceAll(/^\[[\d:.]+\] WARN .* took \d+ ms: .*\n/gm, "")

/**
 * Starts a command as a shell does for a terminal, in a process group of its own: `npx` passes no signal on to the program that it runs, so
 * signals go to the group. All groups end with this process.
 */
export const start = (
  command: string,
  args: ReadonlyArray<string>,
  { cwd, env }: Options,
  stdin: "ignore" | "pipe" = "ignore"
): ChildProcess => {
  const child = spawn(command, args, { cwd, env, stdio: [stdin, "pipe", "pipe"], detached: true })
  running.add(child)
  child.on("close", () => running.delete(child))
  return child
}

export const signal = (child: ChildProcess, name: NodeJS.Signals): void => {
  if (child.pid === undefined) return
  try {
    process.kill(-child.pid, name)
  } catch (error) {
    // The group has ended already.
    if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error
  }
}

const running = new Set<ChildProcess>()
process.on("exit", () => running.forEach((child) => signal(child, "SIGKILL")))
process.on("SIGINT", () => process.exit(130))
process.on("SIGTERM", () => process.exit(143))

/** The last of what a process prints. */
export const collect = (child: ChildProcess): { readonly text: () => string; readonly error: () => string } => {
  let [text, error] = ["", ""]
  child.stdout!.on("data", (data) => (text = (text + String(data)).slice(-outputCharactersMax)))
  child.stderr!.on("data", (data) => (error = (error + String(data)).slice(-outputCharactersMax)))
  return { text: () => text, error: () => error }
}
