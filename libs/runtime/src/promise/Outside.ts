/**
 * Shows that an async function starts a timer or I/O. JavaScript does not show which promises it awaits. But Node makes an
 * asynchronous resource for such work, in the context of the code that starts it.
 *
 * Source: Node.js 24, "Async hooks", sections "init" and "type".
 */
import { createHook } from "node:async_hooks"

/** Returns what begins to call `onStart`, for the rest of the process. `onStart` must not throw. */
export const observer = (onStart: () => void): () => void => {
  const hook = createHook({
    init: (_, type, __, resource) => void (type === "PROMISE" || isLogLine(type, resource) || onStart()),
    trackPromises: false
  })
  return () => void hook.enable()
}

/** A pool of connections may make nothing but a tick. So does `console.log`, which no code awaits. */
const isLogLine = (type: string, resource: object): boolean => {
  if (type !== "TickObject") return false
  const fd = (resource as { args?: Array<{ stream?: { fd?: unknown } } | undefined> }).args?.[0]?.stream?.fd
  return fd === 1 || fd === 2
}
