/**
 * The two places where a member can run beside its program: a worker thread, or a child process.
 *
 * A thread has its own event loop, but shares libuv's thread pool with the program. The log and RocksDB need that pool
 * for each call. Twelve password hashes of the program fill it for seconds, which is longer than a lease. Only a process
 * has a pool of its own.
 */
import { spawn } from "node:child_process"
import type { Socket } from "node:net"
import { fileURLToPath } from "node:url"
import { Worker } from "node:worker_threads"
import * as Channels from "./Channels.ts"
import type { ToMember, ToProgram } from "./Messages.ts"

export interface Listener {
  readonly onMessage: (message: ToProgram) => void
  /** The last call. `cause` says how it has ended. */
  readonly onExit: (cause: unknown) => void
}

export interface Launcher {
  /** What messages call it. */
  readonly name: string
  /** Runs the file `entry`. */
  readonly launch: (entry: URL, listener: Listener) => Launched
}

export interface Launched {
  /** It drops messages after the exit. */
  readonly post: (message: ToMember) => void
  /** Ends it as a crash would. A call of the system that hangs delays the exit, but no longer keeps the program alive. */
  readonly kill: () => void
}

export const thread: Launcher = {
  name: "worker thread",
  launch: (entry, { onExit, onMessage }) => {
    let failure: unknown
    // Node refuses a file here if the program has the flag --input-type, which the thread inherits.
    const worker = new Worker(`import(${JSON.stringify(entry.href)})`, { eval: true, name: "dkv" })
      .on("error", (error) => failure ??= error)
      .on("exit", (code) => onExit(failure ?? new Error(`exit code ${code}`)))
    const { listen, send } = Channels.ofPort<ToMember, ToProgram>(worker)
    listen(onMessage)
    return {
      post: send,
      kill: () => {
        void worker.terminate()
        worker.unref()
      }
    }
  }
}

export const child: Launcher = {
  name: "process",
  launch: (entry, { onExit, onMessage }) => {
    let failure: unknown
    const { env, execArgv, execPath } = process
    const flags = flagsFrom([...wordsOf(env.NODE_OPTIONS ?? ""), ...execArgv])
    const started = spawn(execPath, [...ownFlags, ...flags, fileURLToPath(entry)], {
      env: variablesFrom(env),
      stdio: ["ignore", "ignore", "inherit", "pipe"]
    })
      .on("error", (error) => failure ??= error)
      .on("close", (code, signal) => onExit(failure ?? new Error(signal ?? `exit code ${code}`)))
    // Without a free file descriptor there is no process and no pipe, and `onExit` reports that.
    const pipe = started.stdio?.[Channels.pipeDescriptor] as Socket | undefined
    const channel = pipe && Channels.ofPipe<ToMember, ToProgram>(pipe)
    channel?.listen(onMessage)
    return {
      post: (message) => channel?.send(message),
      kill: () => {
        started.kill("SIGKILL")
        started.unref()
        pipe?.unref()
      }
    }
  }
}

/** The limits for V8 and for `malloc` that the program `dkv` has too. `tools/workspace/start.cjs` has their reasons. */
export const ownFlags: ReadonlyArray<string> = [
  "--v8-pool-size=1",
  "--max-semi-space-size=8",
  "--heap-growing-percent=100",
  "--no-allocation-site-pretenuring",
  "--invocation-count-for-maglev=100",
  "--invocation-count-for-turbofan=600",
  "--minimum-invocations-after-ic-update=100"
]

export const ownVariables = {
  MALLOC_ARENA_MAX: "2",
  MALLOC_MMAP_THRESHOLD_: String(2 * 1024 * 1024),
  MALLOC_TRIM_THRESHOLD_: String(8 * 1024 * 1024)
}

/** Whether this program is run by Node itself, and may start it again. */
export const mayStartChild = (): boolean =>
  ["bun", "deno", "electron"].every((name) => process.versions[name] === undefined) &&
  process.permission?.has("child") !== false

/** Flags that concern the program alone. With `--inspect-brk`, for example, the member would wait for a debugger. */
const ofProgram = /^--(inspect|debug|input-type|watch|test)/

/** A preload may open a port or start an agent. Only Yarn's Plug'n'Play needs one, to find modules. */
const preloads = /^(-r|--(require|import|loader|experimental-loader)(=.*)?)$/

/** Splits `NODE_OPTIONS` as Node does: at spaces outside of double quotes. Source: `ParseNodeOptionsEnvVar` in its `node_options.cc`. */
export const wordsOf = (text: string): ReadonlyArray<string> =>
  Array.from(
    text.matchAll(/(?:"(?:\\.|[^"\\])*"|[^ "])+/g),
    ([word]) => word.replaceAll(/"((?:\\.|[^"\\])*)"/g, (_, quoted: string) => quoted.replaceAll(/\\(.)/g, "$1"))
  )

/** The flags of Node that hold for the member too, such as those for TLS and for finding modules, with their values. */
export const flagsFrom = (all: ReadonlyArray<string>): ReadonlyArray<string> => {
  let isKept = false
  return all.filter((word) => {
    if (!word.startsWith("-")) return isKept
    const isPreload = preloads.test(word) && process.versions.pnp === undefined
    return isKept = process.allowedNodeEnvironmentFlags.has(word) && !ofProgram.test(word) && !isPreload
  })
}

const variablesFrom = (all: NodeJS.ProcessEnv): NodeJS.ProcessEnv => ({
  ...ownVariables,
  ...all,
  NODE_OPTIONS: undefined,
  // `node --watch` sets it to get a message for each module.
  WATCH_REPORT_DEPENDENCIES: undefined,
  UV_THREADPOOL_SIZE: "8"
})
