/** The lines that a mirror prints: text, or one object of JSON each. */
import { Monotonic } from "@dkv/protocol"
import { Effect } from "effect"
import * as Limits from "../Limits.ts"
import type { Format } from "../Settings.ts"
import { Screen, type ScreenError } from "../terminal/Screen.ts"
import * as Text from "../terminal/Text.ts"

type Print = Effect.Effect<void, ScreenError>

export interface Lag {
  /** The revision of etcd that dkv has. */
  readonly revision: number
  /** The revisions that it lacks, and how long ago the mirror saw the first of them. */
  readonly behind: number
  readonly lagMillis: number
  readonly leases: number
}

export interface Progress {
  readonly copying: (revision: number, keys: number, total: number) => Print
  readonly copied: (revision: number, keys: number) => Print
  readonly following: (lag: Lag) => Print
  readonly finished: (revision: number, keys: number) => Print
}

/** A line of one state is left out if it follows the last one too soon, or says the same. */
export const make = Effect.fnUntraced(function*(format: Format): Effect.fn.Return<Progress, never, Screen> {
  const screen = yield* Screen
  const now = yield* Monotonic.reader
  let last = { state: "", text: "", at: 0 }
  const print = (state: string, fields: object, text: string): Print =>
    Effect.suspend(() => {
      if (state === last.state && (text === last.text || now() - last.at < Limits.progressMillis)) return Effect.void
      last = { state, text, at: now() }
      return screen.write(Text.encode(`${format === "json" ? JSON.stringify({ state, ...fields }) : text}\n`))
    })
  return {
    copying: (revision, keys, total) =>
      print("copying", { revision, keys, total }, `copying revision ${revision}: ${keys} of ${total} keys`),
    copied: (revision, keys) =>
      print("copied", { revision, keys }, `copied revision ${revision}: ${count(keys, "key")}`),
    following: (lag) => {
      const { behind, lagMillis, leases, revision } = lag
      const state = behind === 0
        ? "up to date"
        : `${count(behind, "revision")} and ${Math.round(lagMillis / 1000)} s behind`
      return print("following", lag, `following at revision ${revision}, with ${count(leases, "lease")}: ${state}`)
    },
    finished: (revision, keys) =>
      print(
        "finished",
        { revision, keys },
        `finished at revision ${revision}: both sides have the same ${
          count(keys, "key")
        }. Start the programs on dkv now`
      )
  }
})

export const count = (number: number, noun: string): string => `${number} ${noun}${number === 1 ? "" : "s"}`
