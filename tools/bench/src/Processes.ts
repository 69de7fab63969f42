/** CPU time and memory of processes, from Linux's /proc (proc(5)). On other systems these figures are left out. */
import { Schema } from "effect"
import * as Fs from "node:fs"

export const Usage = Schema.Struct({
  /** User and system time since the process started. */
  cpuSeconds: Schema.Number,
  /** Peak resident memory since the process started. */
  peakRssBytes: Schema.Number
})
export type Usage = typeof Usage.Type

/** Clock ticks per second in /proc. This is 100 on all common Linux architectures. */
const ticksPerSecond = 100

const nothing: Usage = { cpuSeconds: Number.NaN, peakRssBytes: Number.NaN }

/** Returns the usage of a process until now, or `NaN`s if there is no such process or no /proc. */
export const usage = (pid: number): Usage => {
  try {
    const stat = Fs.readFileSync(`/proc/${pid}/stat`, "latin1")
    const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ")
    const status = Fs.readFileSync(`/proc/${pid}/status`, "latin1")
    const peak = /^VmHWM:\s+(\d+) kB$/m.exec(status)
    return {
      cpuSeconds: (Number(fields[11]) + Number(fields[12])) / ticksPerSecond,
      peakRssBytes: peak === null ? Number.NaN : Number(peak[1]) * 1024
    }
  } catch {
    return nothing
  }
}

/** Returns the present memory of a process, or `NaN` if there is no such process or no /proc. */
export const mebibytes = (pid: number, field: "Rss" | "Pss" | "Anonymous"): number => {
  try {
    const text = Fs.readFileSync(`/proc/${pid}/smaps_rollup`, "latin1")
    return Number(new RegExp(`^${field}: +(\\d+)`, "m").exec(text)?.[1]) / 1024
  } catch {
    return Number.NaN
  }
}

/** Returns a process and all that it has started. */
export const family = (pid: number): ReadonlyArray<number> => {
  try {
    const children = Fs.readdirSync(`/proc/${pid}/task`).flatMap((thread) =>
      Fs.readFileSync(`/proc/${pid}/task/${thread}/children`, "latin1").match(/\d+/g) ?? []
    )
    return [pid, ...children.flatMap((child) => family(Number(child)))]
  } catch {
    return [pid]
  }
}

/**
 * Begins to measure the peak memory of a process anew, and returns its present memory; `NaN` if that is not possible.
 * Source: proc(5), `clear_refs`.
 */
export const resetPeak = (pid: number): number => {
  try {
    Fs.writeFileSync(`/proc/${pid}/clear_refs`, "5")
    return usage(pid).peakRssBytes
  } catch {
    return Number.NaN
  }
}

/** Returns the busy time of all processors since the machine started, in seconds, or `NaN` if there is no /proc. */
export const machineBusySeconds = (): number => {
  try {
    const [, ...fields] = Fs.readFileSync("/proc/stat", "latin1").split("\n", 1)[0]!.trim().split(/\s+/).map(Number)
    const [user = 0, nice = 0, system = 0, , , interrupts = 0, softInterrupts = 0, stolen = 0] = fields
    return (user + nice + system + interrupts + softInterrupts + stolen) / ticksPerSecond
  } catch {
    return Number.NaN
  }
}
