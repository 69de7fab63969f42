/**
 * The number of client connections that the process has room for. Each takes an open file, the system limits these for
 * a process, and the member needs some itself.
 */
import { readFileSync } from "node:fs"
import * as Limits from "../Limits.ts"

/** The open files that the system allows this process. Undefined where this is not known: only Linux has `/proc`. */
export const limit = (): number | undefined => {
  try {
    const line = /^Max open files\s+(\d+)/m.exec(readFileSync("/proc/self/limits", "utf8"))
    return line === null ? undefined : Number(line[1])
  } catch {
    return undefined
  }
}

/** Client connections that leave the member enough of `openFiles`. */
export const connectionsFor = (openFiles: number | undefined): number =>
  openFiles === undefined
    ? Limits.connectionsMax
    : Math.min(Limits.connectionsMax, Math.max(openFiles - Limits.openFilesReserved, Math.floor(openFiles / 4)))
