/** An actor whose inboxes are paused. Each message appends a line, so one that is lost, repeated or out of order shows in the state. */
import { actor, type Application } from "@dkv/hosting/promise"
import { Ledger } from "../b9ff28db/Actors.ts"
import type { Deploy } from "../serve/Scenario.ts"

/** Deploy 3 mends `deliver`. */
export const makeMailbox = (deploy: Deploy) => {
  const Mailbox = actor("Mailbox", {
    initial: { lines: [] as Array<string> },
    attempts: 1,
    calls: {
      note: (self, line: string) => self.state.lines.push(line),
      async deliver(self, line: string) {
        await self.call(Ledger, `of the mailbox ${self.id}`).note(line)
        if (deploy < 3) throw new Error("a bug")
        self.state.lines.push(line)
      },
      async setTimer(self) {
        await self.timer(Mailbox, "soon").after("1 second").deliver("tick")
      }
    }
  })
  return Mailbox
}

/** The definition for callers. */
export const Mailbox = makeMailbox(3)

/** Deploy 2 sends these. They pause three inboxes. */
export const sendMessages = async (app: Application): Promise<void> => {
  await app.call(Mailbox, "sent").note("before", { idempotencyKey: "before" })
  await app.send(Mailbox, "sent").deliver("paused")
  await app.send(Mailbox, "sent").note("behind")
  await app.send(Mailbox, "keyed").deliver("paused", { idempotencyKey: "paused" })
  await app.call(Mailbox, "timer").setTimer()
  await app.send(Mailbox, "delayed").note("after an hour", { delay: "1 hour" })
}
