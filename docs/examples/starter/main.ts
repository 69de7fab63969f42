/** Runs the actor and the workflow until you stop the process. Their data is in the folder `data`. */
import { serve } from "dkv/actors/promise"
import { Invite } from "./invite.ts"
import { program } from "./program.ts"

const app = await serve({ ...program, dataDirectory: "data" })

const key = await app.start(Invite, { id: "first", team: "acme", user: "ann" })
console.log(
  `To accept Ann's invitation, run this in a second terminal: npx dkvctl workflows signal Invite ${key} Accepted`
)
