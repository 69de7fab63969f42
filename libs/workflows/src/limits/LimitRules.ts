/** The limits of a step or a run, as a program gives them. */
import * as Limits from "@dkv/shards/base/Limits"
import type { Entry, Ticket } from "../journal/Format.ts"
import * as Names from "@dkv/shards/base/Names"

export interface Rule {
  readonly key: string
  readonly concurrent?: number | undefined
  readonly perMinute?: number | undefined
  readonly priority?: number | undefined
}

/** Throws at a mistake. */
export const of = (given: Rule | ReadonlyArray<Rule> = []): ReadonlyArray<Rule> => {
  const all = [given].flat()
  for (const { concurrent = 1, key, perMinute = 1, priority = 0 } of all) {
    if (typeof key !== "string") throw new Error("the key of a limit must be a string: convert a number with String()")
    if (key.length > Limits.nameLengthMax) throw new Error(Names.tooLong("the key of the limit", key))
    if (!Number.isInteger(concurrent) || concurrent < 1 || concurrent > Limits.concurrentMax || !(perMinute > 0)) {
      throw new Error(
        `in a limit, concurrent must be an integer from 1 to ${Limits.concurrentMax}, and perMinute must be above 0`
      )
    }
    if (!Number.isInteger(priority) || Math.abs(priority) > Limits.priorityMax) {
      throw new Error(
        `the priority in a limit must be an integer from -${Limits.priorityMax} to ${Limits.priorityMax}, not ${priority}`
      )
    }
  }
  if (all.length > Limits.limitsMax || new Set(all.map(({ key }) => key)).size < all.length) {
    throw new Error(`a list may have ${Limits.limitsMax} limits, each with a key of its own`)
  }
  // The wait for a later place would let many start together.
  if (all.slice(0, -1).some(({ perMinute }) => perMinute !== undefined)) {
    throw new Error("only the last limit of a list may have perMinute: move that one to the end")
  }
  return all
}

/** A queue is in the order of its ids. Those begin with a time, so a priority is a prefix that sorts before or after all digits. */
export const ticketOf = (rules: ReadonlyArray<Rule>, topic: string): Ticket => {
  const all = rules.map(({ key, priority = 0 }) => {
    const rank = String(Limits.priorityMax - priority).padStart(7, "0")
    return { key, id: priority === 0 ? topic : `${priority > 0 ? "+" : "_"}${rank}:${topic}` }
  })
  const isRateOnly = rules.at(-1)!.concurrent === undefined
  return { ...all.pop()!, ...all.length > 0 && { before: all }, ...isRateOnly && { isRateOnly } }
}

/** The limits in which a ticket keeps a place until it is released. */
export const keysHeldBy = ({ before = [], isRateOnly, key }: Ticket): Array<string> => [
  ...before.map(({ key }) => key),
  ...isRateOnly ? [] : [key]
]

/** That of the message which tells a ticket that it has a place. */
export const topicOf = (id: string): string => id.slice(id.indexOf(":") + 1)

/** After an outage, all reserved times have passed, and their holders would start together. So they take a second turn. */
export const needsTurn = (rules: ReadonlyArray<Rule>, { dueAt = 0, turns = 0 }: Entry, now: number): boolean =>
  rules.at(-1)!.perMinute !== undefined && (turns === 0 || (turns === 1 && now - dueAt >= Limits.tickMillis))
