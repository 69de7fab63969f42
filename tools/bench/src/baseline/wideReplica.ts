/** As `serve/replica.ts`, with the definitions of `WideProgram.ts`. */
import { serve } from "@dkv/hosting/promise"
import { Answer, Go } from "../serve/Features.ts"
import { leaseTtl, Steps } from "../serve/Program.ts"
import type { Settings } from "../serve/replica.ts"
import { Alarm, Ballot, Chore, layer, Limited, List, Parent, Report, Sleeper, Vote } from "./WideProgram.ts"

await serve({
  actors: [Alarm, List],
  workflows: [Answer, Ballot, Chore, Limited, Parent, Report, Sleeper, Steps],
  layer,
  expose: [
    { actor: List, calls: ["edit"] },
    { workflow: Answer, events: [Go] },
    { workflow: Ballot, events: [Vote] },
    Report
  ],
  leaseTtl,
  ...JSON.parse(process.argv[2]!) as Settings
})
