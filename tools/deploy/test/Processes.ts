/** Processes that run in the background of a test. */
import { execFileSync, spawn, type SpawnOptions, spawnSync } from "node:child_process"
import { once } from "node:events"
import { delimiter, join } from "node:path"

/** A `PATH` with `dkv` and `dkvctl` of this clone. */
export const path: string = join(import.meta.dirname, "../../../node_modules/.bin") + delimiter + process.env.PATH

export interface User {
  readonly uid: number
  readonly gid: number
}

/** Only root can change the user, and only to one who can read this clone. */
export const canRunAs = (user: User): boolean =>
  ["dkv", "dkvctl"].map((program) => {
    const env = { PATH: path }
    // A clone builds a program at its first use, which another user may not do.
    execFileSync(program, ["--version"], { env })
    return spawnSync(program, ["--version"], { env, ...user }).status
  }).every((status) => status === 0)

export interface Process {
  readonly pid: number
  readonly log: () => string
  /** Sends the signal, if one is given, and returns the exit code. */
  readonly ended: (signal?: NodeJS.Signals) => Promise<number | null>
}

export interface Processes {
  /** As in a container or a service, the children of the process end with it. */
  readonly start: (name: string, words: ReadonlyArray<string>, options: SpawnOptions) => Process
  readonly killAll: () => Promise<void>
  /** What all processes have printed. */
  readonly log: () => string
}

export const make = (): Processes => {
  const all: Array<Process> = []
  let whole = ""
  const start: Processes["start"] = (name, [program, ...args], options) => {
    const child = spawn(program!, args, { ...options, detached: true, stdio: ["ignore", "pipe", "pipe"] })
    let log = ""
    for (const output of [child.stdout, child.stderr]) {
      output.on("data", (text) => {
        log += text
        whole += `${name}: ${text}`
      })
    }
    child.on("exit", () => killGroup(child.pid!))
    const closed = once(child, "close")
    const ended: Process["ended"] = async (signal) => {
      if (signal !== undefined) child.kill(signal)
      await closed
      return child.exitCode
    }
    all.push({ pid: child.pid!, log: () => log, ended })
    return all.at(-1)!
  }
  return {
    start,
    killAll: async () => void await Promise.all(all.map((each) => each.ended("SIGKILL"))),
    log: () => whole
  }
}

const killGroup = (pid: number): void => {
  try {
    process.kill(-pid, "SIGKILL")
  } catch (error) {
    // The process had no children.
    if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error
  }
}
