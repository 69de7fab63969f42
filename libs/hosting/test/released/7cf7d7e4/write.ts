/**
 * The program that wrote `data.json.br`. `../README.md` says how to run it.
 *
 * The young runs must begin within a second. So the program may fail on a busy machine. On an idle one, the crash comes
 * before the release has stored that their attempts have begun. `inLayout5` of the scenarios then needs lower numbers.
 */
import { Record } from "effect"
import * as Ledgers from "../b9ff28db/Actors.ts"
import { checkLines } from "../d3e69b15/Lines.ts"
import * as Member from "../serve/Member.ts"
import * as Scripts from "../serve/Scripts.ts"
import * as Stored from "../serve/Stored.ts"
import { Writer } from "../serve/Writer.ts"
import { fixtureOf } from "./Application.ts"
import { sendMessages } from "./Mailbox.ts"
import { observe } from "./Observing.ts"
import { heldWorkflows } from "./scenarios/Held.ts"
import { scenarios as ofToday } from "./scenarios/index.ts"

const scenarios = Record.map(ofToday, (scenario) => ({ ...scenario, ...scenario.byRelease }))
const writer = await Writer.make(fixtureOf(scenarios), process.argv[2]!)
await writer.crash(await writer.serve(0), "first crash")
await (await writer.serve(1)).close()

const app = await writer.serve(2)
await Ledgers.sendMessages(app)
await sendMessages(app)
await writer.untilStored(app, Record.filter(scenarios, ({ script }) => (script?.crash ?? script?.outage) === undefined))
for (const name of heldWorkflows) await app.workflows.hold(name)
await writer.crash(app, "crash")

await Member.withCaller(Stored.dataFolder, async (caller, endpoints) => {
  await Scripts.play(caller, scenarios, "outage", writer.log)
  await checkLines(scenarios, caller, endpoints)
  await writer.pack(caller, (app) => observe(scenarios, app))
})
await writer.addContinuation()
process.exit(0)
