/** The actors and workflows of this project. Add each new one here, so that it is both run and checked. */
import { Accepted, Invite } from "./invite.ts"
import { Team } from "./team.ts"

export const program = {
  actors: [Team],
  workflows: [Invite],
  // `expose` lets dkvctl and HTTP clients start the workflow, and send its event.
  expose: [{ workflow: Invite, events: [Accepted] }]
}
