/** Closes the applications of this process at SIGINT or SIGTERM, and then ends the process. */
// @effect-diagnostics globalTimers:off asyncFunction:off newPromise:off
import { Console, Effect } from "effect"
import { constants } from "node:os"
import * as Limits from "@dkv/shards/base/Limits"
import * as OpenTelemetry from "@dkv/shards/base/OpenTelemetry"
import * as FrameworkDetection from "./FrameworkDetection.ts"
import * as Shutdown from "@dkv/shards/base/Shutdown"

/** A terminal and npm both pass Ctrl-C on. So a further signal counts only after this time. */
const sameSignalMillis = 1000

const signals = ["SIGINT", "SIGTERM"] as const

const closers = new Set<() => Promise<void>>()
let signalledAt: number | undefined

/** Returns a function that takes `close` off the list. */
export const add = (close: () => Promise<void>): () => void => {
  // As the first listener, it can still count those of `process.once`.
  if (closers.size === 0) { for (const signal of signals) process.prependListener(signal, onSignal) }
  closers.add(close)
  return () => {
    closers.delete(close)
    if (closers.size === 0) { for (const signal of signals) process.off(signal, onSignal) }
  }
}

let startCount = 0

/**
 * A signal without a listener ends a process, unless that is process 1 of a container (pid_namespaces(7)). A start can wait for its
 * cluster without a limit, and a program adds its listeners after it. So meanwhile, process 1 ends as any other would.
 */
export const whileStarting = async <A>(start: () => Promise<A>): Promise<A> => {
  if (process.pid !== 1) return await start()
  if (startCount++ === 0) { for (const signal of signals) process.prependListener(signal, onSignalInStart) }
  try {
    return await start()
  } finally {
    if (--startCount === 0) { for (const signal of signals) process.off(signal, onSignalInStart) }
  }
}

const onSignalInStart = (signal: NodeJS.Signals): void => {
  if (process.listenerCount(signal) === 1) process.exit(128 + constants.signals[signal])
}

const onSignal = (signal: NodeJS.Signals): void => {
  if (signalledAt === undefined) {
    signalledAt = performance.now()
    Shutdown.begin(signal)
    void end(process.listenerCount(signal) > 1)
  } else if (performance.now() - signalledAt > sameSignalMillis) {
    process.exit(1)
  }
}

const end = async (hasOtherListeners: boolean): Promise<void> => {
  const notice = setTimeout(
    () => Effect.runSync(Console.error("dkv: finishing the work in progress. Press Ctrl-C again to stop at once")),
    2 * sameSignalMillis
  )
  const release = hasOtherListeners && FrameworkDetection.nextHandlesSignals() ? await holdExitOfNext() : undefined
  for (const outcome of await Promise.allSettled(Array.from(closers, (close) => close()))) {
    if (outcome.status === "fulfilled") continue
    Effect.runSync(Console.error("dkv: the application could not stop cleanly:", outcome.reason))
    process.exitCode = 1
  }
  await OpenTelemetry.flush.pipe(
    Effect.catch(({ cause, message }) => Console.error("dkv: the last spans were not exported:", cause ?? message)),
    Effect.runPromise
  )
  clearTimeout(notice)
  release?.()
  if (hasOtherListeners) setTimeout(() => process.exit(), Limits.exitMillis).unref()
  else process.exit()
}

/**
 * Next.js finishes its requests, and then exits with the code of the signal. That would cut the running steps, and it has no hook.
 * Resolves when the requests have ended or have had their time, with a function that lets the exit happen.
 */
const holdExitOfNext = (): Promise<() => void> =>
  new Promise((resolve) => {
    const exit = process.exit.bind(process)
    let held: number | undefined
    const release = (): void => {
      process.exit = exit
      if (held !== undefined) exit(process.exitCode ?? held)
    }
    process.exit = (code = process.exitCode) => {
      if (code !== 130 && code !== 143) return exit(code)
      held = code
      return resolve(release) as never
    }
    setTimeout(resolve, Limits.requestsMillis, release)
  })
