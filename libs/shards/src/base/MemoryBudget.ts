/** The memory budget of one process: the limits that depend on its memory. `Limits.ts` says what happens at each. */
import { Context } from "effect"
import * as Limits from "./Limits.ts"

const inBytes = [
  "heldBytesMax",
  "waitingBytesMax",
  "heldCallBytesMax",
  "parkedBytesMax",
  "idleBytesMax",
  "workingBytesMax",
  "externalBytesMax"
] as const

const counts = ["mailboxMax", "mailboxFloor", "refillMin", "pageMax", "overlapUnitsMin"] as const

export type MemoryBudget = Readonly<Record<(typeof inBytes | typeof counts)[number], number>>

/** The full sizes. Tests give small limits, so that a few messages reach them. */
export const MemoryBudget: Context.Reference<MemoryBudget> = Context.Reference<MemoryBudget>("@dkv/actors/Budget", {
  defaultValue: () => Limits
})

/** `share` comes from `MemoryShare.of`. */
export const scaled = (full: MemoryBudget, share: number): MemoryBudget =>
  Object.fromEntries([
    ...counts.map((name) => [name, full[name]]),
    ...inBytes.map((name) => [name, Math.ceil(full[name] * share)])
  ]) as MemoryBudget
