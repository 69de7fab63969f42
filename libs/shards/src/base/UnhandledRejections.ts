/** Handles some unhandled rejections, and leaves all others to Node, which ends the process. */

/** It runs in the asynchronous context of the rejection. */
type Take = (error: unknown, promise: Promise<unknown>) => boolean

const takers = new Set<Take>()
let isListening = false

const listener = (error: unknown, promise: Promise<unknown>): void => {
  if (takers.values().some((take) => take(error, promise)) || process.listenerCount("unhandledRejection") > 1) return
  // Node applies `--unhandled-rejections` only without a listener.
  process.off("unhandledRejection", listener)
  setImmediate(() => isListening = false)
  void Promise.reject(error)
}

/** Returns a function that starts to listen. */
export const catcher = (take: Take): () => void => () => {
  takers.add(take)
  // A listener of the program may end the process, so this one comes first.
  if (!isListening) process.prependListener("unhandledRejection", listener)
  isListening = true
}
