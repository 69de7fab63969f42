/** The running processes of this machine: from `/proc` on Linux (proc_pid_stat(5)), and from `ps` elsewhere. */
import { execFileSync } from "node:child_process"
import * as Fs from "node:fs"

export interface Entry {
  readonly id: number
  readonly parent: number
  /** `ps` of macOS shows no sessions, so from `ps` this is the process group. */
  readonly session: number
  /** The variables that the process was started with. Empty if this user may not read them. */
  readonly environment: () => string
}

/** Leaves out zombies. Throws if the processes cannot be listed. */
export const read = (): ReadonlyArray<Entry> => process.platform === "linux" ? fromProc() : fromPs()

export const fromProc = (): ReadonlyArray<Entry> =>
  Fs.readdirSync("/proc").filter((name) => /^\d+$/.test(name)).flatMap((name) => {
    const stat = fileOf(name, "stat")
    // The name of the program comes before these fields, in brackets, and may have any characters.
    const [state, parent, , session] = stat.slice(stat.lastIndexOf(")") + 2).split(" ")
    return stat === "" || state === "Z" ? [] : [{
      id: Number(name),
      parent: Number(parent),
      session: Number(session),
      environment: () => fileOf(name, "environ")
    }]
  })

export const fromPs = (): ReadonlyArray<Entry> => {
  const columns = ["pid", "ppid", "pgid", "stat", "command"].flatMap((name) => ["-o", `${name}=`])
  const text = execFileSync("ps", ["axeww", ...columns], { encoding: "latin1", maxBuffer: Infinity, stdio: "pipe" })
  return Array.from(text.matchAll(/^ *(\d+) +(\d+) +(\d+) +[^Z ](.*)$/gm), ([, id, parent, group, rest]) => ({
    id: Number(id),
    parent: Number(parent),
    session: Number(group),
    environment: () => rest!
  }))
}

/** Empty if the process has ended, or belongs to another user. */
const fileOf = (id: string, name: string): string => {
  try {
    return Fs.readFileSync(`/proc/${id}/${name}`, "latin1")
  } catch (error) {
    if (["ENOENT", "ESRCH", "EACCES", "EPERM"].includes((error as NodeJS.ErrnoException).code ?? "")) return ""
    throw error
  }
}
