/** Checks that a machine answers in time, and allows for pauses of the machine. */
import type { Machine, World } from "@dkv/world/World"

/**
 * Calls `onLate` if the returned function was not called within `limitMillis`. After a pause of the machine, the limit
 * starts again. The returned function ends the watch.
 */
export const watch = (
  world: World,
  machine: Machine | undefined,
  limitMillis: number,
  onLate: () => void
): () => void => {
  const lookAt = (at: number): () => void =>
    world.after(at - world.now, () => {
      const since = machine?.isPaused === true ? world.now : machine?.resumedAt ?? -Infinity
      if (since + limitMillis > world.now) stop = lookAt(since + limitMillis)
      else onLate()
    })
  let stop = lookAt(world.now + limitMillis)
  return () => stop()
}
