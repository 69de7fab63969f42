/** Handles some unhandled rejections, and leaves all others to Node, which ends the process. */

/** Returns a function that starts to listen. `take` runs in the asynchronous context of the rejection. */
export const catcher = (take: (error: unknown, promise: Promise<unknown>) => boolean): () => void => {
  let isListening = false
  const listener = (error: unknown, promise: Promise<unknown>): void => {
    if (take(error, promise) || process.listenerCount("unhandledRejection") > 1) return
    // Node applies `--unhandled-rejections` only without a listener.
    process.off("unhandledRejection", listener)
    setImmediate(() => isListening = false)
    void Promise.reject(error)
  }
  return () => {
    // A listener of the program may end the process, so this one comes first.
    if (!isListening) process.prependListener("unhandledRejection", listener)
    isListening = true
  }
}
