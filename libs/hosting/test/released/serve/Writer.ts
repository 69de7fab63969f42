/** Runs the deploys of a fixture on a release, and packs its data directory. */
import { type Application, serve } from "@dkv/hosting/promise"
import * as Archive from "@dkv/testing/Archive"
import * as FreePorts from "@dkv/testing/FreePorts"
import { Effect, Record } from "effect"
import * as Fs from "node:fs"
import * as Os from "node:os"
import * as Path from "node:path"
import { setTimeout as sleep } from "node:timers/promises"
import { pathToFileURL } from "node:url"
import * as Progress from "./Progress.ts"
import type { Deploy, Fixture, Phase, Scenario } from "./Scenario.ts"
import * as Scripts from "./Scripts.ts"
import * as Stored from "./Stored.ts"
import * as Work from "./Work.ts"

/** Owns the log of work, and the working directory and the clock of its process. */
export class Writer {
  readonly log: Array<Work.Work> = []
  readonly fixture: Fixture
  readonly port: number
  private readonly runnerPort: number
  private readonly archive: string

  private constructor(fixture: Fixture, archive: string, port: number, runnerPort: number) {
    this.fixture = fixture
    this.archive = archive
    this.port = port
    this.runnerPort = runnerPort
  }

  static async make(fixture: Fixture, archive: string): Promise<Writer> {
    const [port, runnerPort] = await Effect.runPromise(FreePorts.take(2))
    const writer = new Writer(fixture, Path.resolve(archive), port!, runnerPort!)
    // The archive must name no path of the clone: neither in a stack trace, nor in the options that RocksDB stores.
    Error.stackTraceLimit = 0
    const folder = Fs.mkdtempSync(Path.join(Os.tmpdir(), "dkv-"))
    process.chdir(folder)
    process.on("exit", () => Fs.rmSync(folder, { recursive: true }))
    Stored.setAge(0)
    return writer
  }

  /** Starts a deploy, and runs the scripts of these scenarios. */
  async serve(deploy: Deploy, scenarios = this.fixture.scenarios): Promise<Application> {
    const { fixture, log, port } = this
    const app = await serve({
      ...fixture.program(deploy, log),
      ...Stored.options,
      dataDirectory: Stored.dataFolder,
      port,
      address: `localhost:${this.runnerPort}`
    })
    await Scripts.play(app, scenarios, deploy, log)
    return app
  }

  /** Leaves the directory as it is before the application closes. So the store and the log of work lack all that a stop does. */
  async crash(app: Application, lastPhase?: Phase): Promise<void> {
    const { scenarios } = this.fixture
    await settle()
    if (lastPhase !== undefined) await Scripts.play(app, scenarios, lastPhase, this.log)
    if (lastPhase === "crash") {
      await this.untilStored(app, Record.filter(scenarios, ({ script }) => script?.crash !== undefined))
    }
    const { length } = this.log
    Fs.cpSync(Stored.dataFolder, "crashed", { recursive: true })
    await app.close()
    this.log.length = length
    Fs.rmSync(Stored.dataFolder, { recursive: true })
    Fs.renameSync("crashed", Stored.dataFolder)
    Fs.chmodSync(Stored.dataFolder, 0o700)
  }

  /** Waits until these runs have the status and the work that they are stored with. */
  async untilStored(app: Application, scenarios = this.fixture.scenarios): Promise<void> {
    const progressOf = async (id: string, scenario: Scenario): Promise<Scenario["stored"]> => [
      (await Scripts.show(app, id, scenario))?.status ?? "absent",
      Work.describe(this.log, id, 0)
    ]
    const wanted = await Scripts.forAll(scenarios, (_, { stored }) => stored)
    await Scripts.until(() => Scripts.forAll(scenarios, progressOf), wanted)
  }

  /** The member still runs, so the directory looks as it does after a crash. */
  async pack(app: Application, observeMore?: (app: Application) => Promise<object>): Promise<void> {
    await this.untilStored(app)
    await settle()
    await this.untilStored(app)
    const observed: Stored.Observed = {
      log: this.log,
      runs: await Scripts.forAll(this.fixture.scenarios, (id, scenario) => Scripts.show(app, id, scenario)),
      ...observeMore && { more: await observeMore(app) }
    }
    Fs.writeFileSync(Stored.observedFile, JSON.stringify(observed))
    Archive.pack(".", this.archive)
  }

  /** Follows `pack`. The release runs deploy 3 as the test does, and that work is added to the archive. */
  async addContinuation(): Promise<void> {
    Archive.unpack(pathToFileURL(this.archive), "packed")
    const file = Path.join("packed", Stored.observedFile)
    const observed: Stored.Observed = JSON.parse(Fs.readFileSync(file, "utf8"))
    const resetClock = Stored.setAge("2 hours")
    const app = await this.serve(3)
    await Progress.until(app, this.fixture.scenarios, this.log, observed.log.length, Progress.first)
    await app.close()
    resetClock()
    const continued = this.log.slice(observed.log.length)
    Fs.writeFileSync(file, JSON.stringify({ ...observed, continued } satisfies Stored.Observed))
    Archive.pack("packed", this.archive)
  }
}

/** The last results are committed, and the waiting runs leave the memory. */
const settle = (): Promise<void> => sleep(3000)
