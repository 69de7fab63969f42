/** The program that wrote the archives of this folder: `node write.ts plain.json.br`. `../../README.md` says where to run it. */
import * as Archive from "@dkv/testing/Archive"
import * as Fs from "node:fs"
import * as Path from "node:path"
import { setTimeout as sleep } from "node:timers/promises"
import * as Scripts from "../../serve/Scripts.ts"
import { Writer } from "../../serve/Writer.ts"
import * as Buckets from "./Buckets.ts"

const archive = Path.resolve(process.argv[2]!)
const writer = await Writer.make({ ...Buckets.fixture, scenarios: Buckets.inBase }, archive)
const first = await writer.serve(2)
await writer.untilStored(first)
await first.close()

const bucket = Path.resolve("packed", Buckets.folder)
Fs.mkdirSync(bucket, { recursive: true })
Object.assign(process.env, Buckets.variablesOf(Path.basename(archive), bucket))
const app = await writer.serve(2, {})
await sleep(3000)
await Scripts.play(app, Buckets.inRecords, 2, writer.log)
await writer.untilStored(app, Buckets.fixture.scenarios)
// The last writes reach the bucket. The application still runs, so the bucket looks as it does after a lost machine.
await sleep(5000)
Fs.writeFileSync(Path.join("packed", Buckets.logFile), JSON.stringify(writer.log))
Archive.pack("packed", archive)
process.exit(0)
