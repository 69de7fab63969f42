/** Work for an operator to repair: runs that loop, a family of runs, a bug, a backoff, timers, and a paused inbox. */
// @effect-diagnostics asyncFunction:off
import { actor, event, Failure, workflow } from "@dkv/hosting/promise"
import { setTimeout } from "node:timers/promises"
import { z } from "zod"

/** The tests change it in the place of a deploy, and read the effects in `seen`. */
export const control = { isFixed: false, hasLabel: true, seen: [] as Array<string> }

const note = (text: string) => (): void => void control.seen.push(text)
const key = ({ id }: { readonly id: string }): string => id

export const Ping = event("Ping", { repeats: true })

/** It changes between running and suspended all the time. */
export const Patrol = workflow("Patrol", {
  key,
  async run(run): Promise<never> {
    while (true) {
      await run.sleep("rest", 1500)
      await run.step("walk", () => setTimeout(1500))
    }
  }
})

export const Box = workflow("Box", {
  key,
  async run(run, { id }) {
    await run.step("pack", note(`pack ${id}`), { undo: note(`undo ${id}`) })
    await run.sleep("a month", "30 days")
  }
})

export const Pallet = workflow("Pallet", {
  key,
  async run(run, { id }) {
    await run.step("book", note(`book ${id}`), { undo: note(`undo ${id}`) })
    await Promise.all([1, 2, 3].map((at) => run.execute(Box, { id: `${id}-${at}` })))
  }
})

export const Sale = workflow("Sale", {
  key,
  onError: "fail",
  async run(run, { id }) {
    await run.step("pay", note(`pay ${id}`))
    if (id === "bug" && !control.isFixed) throw new TypeError("a typo")
    if (id === "outage") {
      const ask = ({ attempt }: { readonly attempt: number }): void => {
        if (attempt === 1) throw new Error("no answer")
      }
      await run.step("ask", ask, { retry: { delay: "10 minutes", maxDelay: "10 minutes" } })
    }
    if (id === "changed") {
      if (control.hasLabel) await run.step("label", note("label"))
      await run.wait(Ping)
    }
  }
})

export const Approved = event("Approved", z.object({ by: z.string().min(1) }))
export const Tick = event("Tick", { repeats: true })
const Open = event("Open")

/** Only `Approved` is exposed. */
export const Permit = workflow("Permit", {
  payload: z.object({ id: z.string(), team: z.string() }),
  key,
  labels: ({ team }) => ({ team }),
  async run(run, { team }) {
    if (team === "clocks") await run.wait(Tick).then(() => run.sleep("a month", "30 days"))
    if (team === "gates") return await run.wait(Open)
    return await run.wait(Approved)
  }
})

export const Shelf = actor("Shelf", {
  initial: 0,
  attempts: 1,
  payloads: {
    add: z.object({ count: z.number() }),
    reserve: z.object({ note: z.string().nullable(), until: z.date() })
  },
  calls: {
    plan(self): void {
      self.timer(Shelf, "yearly").cron("0 0 1 1 *").count()
      self.timer(Shelf, "daily").every("1 day").count()
      self.timer(Shelf, "once").after("1 hour").count()
    },
    blink: (self): void => void self.timer(Shelf, "blink").every("1 second").count(),
    count() {},
    add: (self, { count }) => self.state += count,
    jam() {
      throw new Error("the scanner is jammed")
    },
    reserve(_self, { note, until }) {
      throw new Failure("sold out", `${note} ${until.toISOString()}`)
    }
  }
})
