/**
 * The scheduler of handlers. Thousands of them may wake at once, and each may then compute for a while. Once they have used their part
 * of a turn of the event loop, the others wait for the next. So the runner still commits, and renews its lease.
 */
import type { Scheduler } from "effect"
import * as Limits from "@dkv/shards/base/Limits"

export interface HandlerScheduler extends Scheduler.Scheduler {
  /** The tasks that wait for a turn. */
  readonly size: () => number
}

/** @param onTurn is called after each turn. */
export const make = (base: Scheduler.Scheduler, now: () => number, onTurn: () => void): HandlerScheduler => {
  const turns = base.makeDispatcher()
  const tasks: Array<() => void> = []
  /** When the part of this turn is used up. */
  let end: number | undefined
  let isPlanned = false

  const plan = (): void => {
    if (!isPlanned) turns.scheduleTask(run, 0)
    isPlanned = true
  }

  const run = (): void => {
    const [count, until] = [tasks.length, end = now() + Limits.sliceMillis]
    let done = 0
    try {
      while (done < count && now() <= until) tasks[done++]!()
    } finally {
      tasks.splice(0, done)
      end = undefined
      isPlanned = false
      if (tasks.length > 0) plan()
      onTurn()
    }
  }

  const isUsedUp = (): boolean => {
    const time = now()
    plan()
    return time > (end ??= time + Limits.sliceMillis)
  }

  const dispatcher: Scheduler.SchedulerDispatcher = {
    scheduleTask: (task) => {
      tasks.push(task)
      plan()
    },
    flush: () => turns.flush()
  }
  return {
    executionMode: base.executionMode,
    // A fiber counts its steps from each wake-up.
    shouldYield: (fiber) => fiber.currentOpCount === 1 ? isUsedUp() : base.shouldYield(fiber),
    makeDispatcher: () => dispatcher,
    size: () => tasks.length
  }
}
