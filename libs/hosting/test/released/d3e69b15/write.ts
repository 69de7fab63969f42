/**
 * The program that wrote `data.json.br`. `../README.md` says how to run it.
 *
 * The runs of `scenarios/Lines.ts` must begin within a second. So the program may fail on a busy machine.
 */
import * as Deploys from "../ae2da538/Deploys.ts"
import { Writer } from "../serve/Writer.ts"
import { fixture } from "./Application.ts"
import { checkLines } from "./Lines.ts"
import { scenarios } from "./scenarios/index.ts"
import { sendRequests } from "./Till.ts"

const writer = await Writer.make(fixture, process.argv[2]!)
await Deploys.write(writer, {
  inDeploy2: sendRequests,
  inOutage: (app, endpoints) => checkLines(scenarios, app, endpoints)
})
await writer.addContinuation()
process.exit(0)
