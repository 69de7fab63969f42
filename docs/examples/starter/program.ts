/** The actors and workflows of this project. Add each new one here, so that it is both run and checked. */
import type { Trouble } from "dkv/actors/promise"
import { Accepted, Invite } from "./invite.ts"
import { Team } from "./team.ts"

export const program = {
  actors: [Team],
  workflows: [Invite],
  // `expose` lets dkvctl and HTTP clients start the workflow, and send its event.
  expose: [{ workflow: Invite, events: [Accepted] }],
  // A paused run waits for you. In production, open a ticket here, with `key` against repeats.
  onTrouble: ({ error, title }: Trouble) => console.error(`${title}: ${error}`)
}
