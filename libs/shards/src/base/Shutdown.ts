/** The signal at which this process stops. Ctrl-C reaches its whole group, and so ends the programs that its steps have started. */
import { Predicate } from "effect"

let received: NodeJS.Signals | undefined

export const begin = (signal: NodeJS.Signals): void => void (received = signal)

/** Whether this is the error of a child process that the same signal has ended. Source: Node.js 24, `child_process.execFile`. */
export const hasCaused = (error: unknown): boolean =>
  received !== undefined && Predicate.hasProperty(error, "signal") && error.signal === received
