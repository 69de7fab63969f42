/** Runs the actor and the workflow until you stop the process. Their data is in the folder `data`. */
import { serve } from "dkv/actors/promise"
import { Accepted, Invite } from "./invite.ts"
import { Team } from "./team.ts"

// `expose` lets dkvctl and HTTP clients start the workflow, and send its event.
const expose = [{ workflow: Invite, events: [Accepted] }]
const app = await serve({ actors: [Team], workflows: [Invite], expose, dataDirectory: "data" })

const key = await app.start(Invite, { id: "first", team: "acme", user: "ann" })
console.log(
  `To accept Ann's invitation, run this in a second terminal: npx dkvctl workflows signal Invite ${key} Accepted`
)
