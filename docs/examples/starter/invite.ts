/** A workflow is a function that can wait for days, and continues after a restart. */
import { event, Failure, workflow } from "dkv/actors/promise"
import { z } from "zod"
import { Team } from "./team.ts"

export const Accepted = event("Accepted")

/** Put your mail service here. */
export const mail = {
  send: async (to: string, text: string) => console.log(`mail to ${to}: ${text}`)
}

export const Invite = workflow("Invite", {
  payload: z.object({ id: z.string().default(() => crypto.randomUUID()), team: z.string(), user: z.string() }),
  // Each key has one run. A user may be invited again later, so each invitation has its own id.
  key: ({ id }) => id,
  async run(run, { team, user }) {
    // A double click starts two runs. Only the first one gets the seat.
    if (!await run.call(Team, team).takeSeat(user)) return `${user} already has a seat in ${team}`
    run.undo(() => run.call(Team, team).freeSeat(user))

    // Work outside of dkv belongs in a step. dkv retries it if it throws, and stores its result.
    await run.step("invite", () => mail.send(user, `please join ${team}`))
    if (!await run.wait(Accepted, { timeout: "7 days" })) throw new Failure("the invitation has expired")

    await run.step("welcome", () => mail.send(user, `welcome to ${team}`))
    return `${user} has joined ${team}`
  }
})
