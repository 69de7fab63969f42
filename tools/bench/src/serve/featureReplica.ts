/** As `replica.ts`, with the workflows of `Features.ts`. */
import { serve } from "@dkv/hosting/promise"
import { Answer, Export, Holder, Job, Labelled, Ticks } from "./Features.ts"
import { Counter, leaseTtl } from "./Program.ts"
import type { Settings } from "./replica.ts"

const settings = JSON.parse(process.argv[2]!) as Settings
const workflows = [Answer, Export, Holder, Job, Labelled, Ticks]
await serve({ actors: [Counter], workflows, expose: [Answer], leaseTtl, ...settings })
