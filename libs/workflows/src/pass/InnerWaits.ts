/** Gives Effect's suspension to the waits within attempts, before their run leaves the memory. See `core/inner/Suspension.ts`. */
import type { Body, WaitingFiber } from "../body/Body.ts"
import * as Task from "../body/Task.ts"
import type { Step } from "../core/Step.ts"

/** The innermost waits come first. Returns false if there is none. */
export const suspend = (body: Body): boolean => {
  const { host, state: { phase, steps }, waiters } = body
  const { watch } = body
  if (watch === undefined || steps.in.working.size === 0 || (phase._tag !== "Running" && phase._tag !== "Undoing")) {
    return false
  }
  const { busyAttempts } = watch

  if (busyAttempts.size === 0) return false
  const fibersOf = ({ key }: Step): Array<WaitingFiber> =>
    [...waiters.get(key) ?? []].flatMap(({ fiber }) => fiber ?? [])
  // A suspension would drop an attempt beside the wait, and its wake-up. And Effect never suspends a short sleep.
  const resident = steps.in.waiting.values().filter((step) => Task.of(step).isResident === true)
  const spared = new Set([...steps.in.working, ...resident].flatMap((step) => step.isAwaited ? step.parent : []))
  const inner = [...steps.in.waiting, ...steps.in.parked].filter((step) =>
    step.isAwaited && step.parent?.state === "working" && !spared.has(step.parent) &&
    fibersOf(step).every(({ self }) => self.getRef(Task.Within) !== undefined)
  )
  if (inner.length === 0) return false
  const fibers = inner.flatMap(fibersOf)
  for (const { key } of inner) waiters.delete(key)
  host.input({ _tag: "Suspend", steps: inner })
  // An attempt that only waits is cut off. Otherwise the steps of its finalizers would be recorded too early.
  const idle = fibers.filter(({ self }) => !busyAttempts.has(self.getRef(Task.Within)!.step))
  for (const { self } of idle) body.instanceOf(self.context).abandoned = true
  for (const fiber of fibers) body.suspend(fiber)
  return true
}
