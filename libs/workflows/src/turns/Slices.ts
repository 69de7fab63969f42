/**
 * Gives a body the event loop for itself. A _slice_ lasts until all its ticks and microtasks have run, and no other code runs in it. A
 * turn has one slice, unless its body computes for long, or asks again for a result that it has.
 *
 * Two immediates are queued together. The first opens the slice, and the second closes it. Node runs all ticks and microtasks between
 * them, and nothing else. Source: Node.js 24, `processImmediate` in `lib/internal/timers.js`.
 */
import { createHook, AsyncResource } from "node:async_hooks"
import * as Timers from "node:timers"
import * as Limits from "@dkv/shards/base/Limits"
import * as Globals from "./Globals.ts"
import * as TurnConsole from "./TurnConsole.ts"

export interface Slice {
  readonly answers: Globals.Answers & { readonly onOutsideWork: (callee: Function) => void }
  readonly open: () => void
  readonly close: () => void
}

/** A test may replace both with fakes. */
const { setImmediate } = Timers
export const elapsed: () => number = performance.now.bind(performance)

/** The pairs of immediates in one pass of the event loop. */
const pairsMax = 256

let waiting: Array<Slice> = []
let head = 0
let running: Slice | undefined
let pairs = 0
/** The number of the pairs that wait for the next pass of the event loop, and when the present ones have used up their time. */
let batch = 0
let batchEnd = 0

/** The slice that is open. */
export const current = (): Slice | undefined => running

/** A simulation lets no time pass until this is true. */
export const isIdle = (): boolean => pairs === 0

/** A replay will ask for `ahead` further slices at once. So those need no further pass of the event loop. */
export const take = (slice: Slice, ahead = 0): void => {
  waiting.push(slice)
  plan(pairs === 0 ? ahead : 0)
}

const plan = (ahead: number): void => {
  const wanted = Math.min(waiting.length - head + Number(running !== undefined) + ahead, pairsMax)
  for (; pairs < wanted; pairs++) {
    setImmediate(open, batch)
    setImmediate(close)
  }
}

/** Thousands of runs may wake at once. The runner must still commit, and renew its lease. */
const open = (own: number): void => {
  if (own === batch) {
    batch++
    batchEnd = elapsed() + Limits.sliceMillis
    Globals.patch()
  } else if (elapsed() > batchEnd) return
  if (head === waiting.length) return
  running = waiting[head++]!
  if (2 * head >= waiting.length) [waiting, head] = [waiting.slice(head), 0]
  Globals.replaceDate()
  TurnConsole.replace()
  hook.enable()
  Globals.shared.turn = running.answers
  running.open()
}

const close = (): void => {
  const slice = running
  running = Globals.shared.turn = undefined
  if (slice !== undefined) {
    Globals.restoreDate()
    TurnConsole.restore()
  }
  hook.disable()
  pairs--

  try {
    slice?.close()
  } finally {
    plan(0)
  }
}

/** It only names the line of a timer or of I/O. Source: Node.js 24, "Async hooks", section "init". */
const init = (_id: number, type: string, _trigger: number, resource: object): void => {
  if (resource instanceof AsyncResource) return
  if (type !== "PROMISE" && type !== "Microtask" && type !== "TickObject") running!.answers.onOutsideWork(init)
}

const hook = createHook({ init, trackPromises: false })
