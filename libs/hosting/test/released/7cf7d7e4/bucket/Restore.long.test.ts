/** Starts today's code on an empty data directory, with the buckets that `write.ts` has left. */
import { serve } from "@dkv/hosting/promise"
import * as Archive from "@dkv/testing/Archive"
import * as FreePorts from "@dkv/testing/FreePorts"
import { it, onTestFinished, vi } from "@effect/vitest"
import { Effect } from "effect"
import * as Fs from "node:fs"
import * as Os from "node:os"
import * as Path from "node:path"
import { silenceLog } from "../../Quiet.ts"
import * as Member from "../../serve/Member.ts"
import * as Progress from "../../serve/Progress.ts"
import * as Scripts from "../../serve/Scripts.ts"
import * as Stored from "../../serve/Stored.ts"
import type { Work } from "../../serve/Work.ts"
import * as Buckets from "./Buckets.ts"

it.each(Buckets.archives)("the runs in the bucket %s of 7cf7d7e4 finish once after a restore", async (archive) => {
  silenceLog()
  const folder = Fs.mkdtempSync(Path.join(Os.tmpdir(), "dkv-released-"))
  onTestFinished(() => Fs.rmSync(folder, { recursive: true }))
  Archive.unpack(new URL(archive, import.meta.url), folder)
  // The times of its files show how long the last writer has been silent.
  for (const file of Fs.globSync(`${folder}/**`)) {
    Fs.utimesSync(file, new Date(Stored.writtenAt), new Date(Stored.writtenAt))
  }
  onTestFinished(Stored.setAge("30 minutes"))
  onTestFinished(() => void vi.unstubAllEnvs())
  const variables = Buckets.variablesOf(archive, Path.join(folder, Buckets.folder))
  for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value)

  const { program, scenarios } = Buckets.fixture
  const log: Array<Work> = JSON.parse(Fs.readFileSync(Path.join(folder, Buckets.logFile), "utf8"))
  const stored = log.length
  await using app = await serve({
    ...program(3, log),
    ...Stored.options,
    dataDirectory: Path.join(folder, Stored.dataFolder),
    port: await Effect.runPromise(FreePorts.one),
    address: await Member.freeAddress()
  })
  await Scripts.play(app, scenarios, 3, log)
  await Progress.until(app, scenarios, log, stored, Progress.first)
}, 600_000)
