/** One member, up to two runners and a caller, in the world of the simulation that users have. Its faults come one after the other. */
import { Actors } from "@dkv/hosting"
import type { Client } from "@dkv/client"
import { Process, type Stage } from "@dkv/hosting/internal/stage"
import { check, MistakeWarnings } from "@dkv/runtime/internal"
import { MemoryMember } from "@dkv/world"
import { Cause, Context, Effect, Fiber, Logger, References, Result } from "effect"
import type * as OlderRelease from "../../older/OlderRelease.ts"
import { type Fault, type Scenario, versionChanges } from "../language/Program.ts"
import type { Release } from "../language/Releases.ts"
import type { Disturbance } from "./History.ts"
import type { Host } from "./Probe.ts"
import type { Recorder } from "./Recorder.ts"
import * as RunnerCode from "./RunnerCode.ts"

export type Services = Actors.Services | Client.Client

export type OlderCode = OlderRelease.Loaded<typeof RunnerCode>

const hour = 3_600_000

/** A process that has ended starts again after this time. */
const restartMillis = 200

const leaseMillis = 2000

/** The keys of calls expire during an outage of an hour. Finished runs stay, because the model reads them. */
const retention = { workflows: Infinity, idempotencyKeys: "10 minutes" } as const

/** A small cache evicts waiting runs. So does each restart and each handover. */
const optionsOf = ({ cacheBytes }: Scenario) => ({
  sharding: { shardsPerGroup: 2 },
  leaseTtl: leaseMillis,
  retention,
  ...cacheBytes !== undefined && { workflowCacheBytes: cacheBytes }
})

export class Cluster {
  /** What the runners run, or will run at the end of a deploy. */
  release: Release = "first"
  /** The time of the world at which a runner has last started or ended. */
  changedAt = 0
  /** The same for the last start after a crash. */
  recoveredAt = -Infinity
  private readonly stage: Stage
  private readonly recorder: Recorder
  private readonly member: MemoryMember
  private readonly caller: Process
  private readonly runners: ReadonlyArray<Process>
  /** Those that are up, or are about to start again. */
  private readonly wanted = new Set<Process>()
  /** Those that have started with the older release of dkv. */
  private readonly older = new Set<Process>()
  /** Undefined once the upgrade has begun. */
  private olderCode: OlderCode | undefined
  private readonly readiness = new WeakMap<object, Fiber.Fiber<void>>()
  private hasWorkflows = true
  private count = 0

  constructor(stage: Stage, recorder: Recorder, olderCode: OlderCode | undefined) {
    const { log, mistakes, scenario } = recorder.chronicle
    const onStop = (why: string): void => stage.fail(`the member has failed: ${why}`)
    const logger = Logger.make(({ cause, fiber, logLevel, message }) => {
      // The clean-up lets crashed machines run again, and their timeouts end.
      if (stage.isOver) return
      const notes = JSON.stringify(fiber.getRef(References.CurrentLogAnnotations))
      log.push({ isError: logLevel !== "Warn", text: `${String(message)} ${notes} ${Cause.pretty(cause)}` })
    })
    this.stage = stage
    this.recorder = recorder
    this.olderCode = olderCode
    this.member = new MemoryMember({ world: stage.world, sockets: stage.sockets, names: ["member"], onStop }, "member")
    const process = (place: string, isRunner: boolean): Process =>
      new Process(stage, place, {
        options: Result.getOrThrow(check({ ...optionsOf(scenario), address: place }, isRunner)),
        endpoints: [this.member.address],
        skipsTime: true,
        context: Context.add(
          Context.make(References.MinimumLogLevel, "Warn"),
          MistakeWarnings.Listener,
          (text) => mistakes.add(text)
        ),
        logger
      })
    this.caller = process("caller", false)
    this.runners = [process("runner-1:4000", true), process("runner-2:4000", true)]
  }

  /** Whether each shard has an owner, or no runner is to be up. */
  get isSettled(): boolean {
    return [...this.wanted].every((runner) => runner.isSettled && this.hasShare(runner))
  }

  get hasEnded(): boolean {
    return [this.caller, ...this.runners].every(({ hasEnded }) => hasEnded)
  }

  async start(): Promise<void> {
    this.member.boot()
    // The first process gives the store its layout, and an older release does not start on today's.
    if (this.olderCode === undefined) this.caller.boot()
    const runners = this.runners.slice(0, this.recorder.chronicle.scenario.hasTwoRunners ? 2 : 1)
    for (const runner of runners) this.boot(runner)
    if (this.olderCode !== undefined) await this.until(() => runners.every(({ isReady }) => isReady))
    this.caller.boot()
    await this.until(() => this.caller.isSettled && this.isSettled)
  }

  /** Runs an effect in the caller. */
  run<A, E>(effect: Effect.Effect<A, E, Services>): Promise<A> {
    return Effect.runPromise(Fiber.join(this.caller.fork(effect)))
  }

  async disturb(given: Fault["kind"]): Promise<void> {
    if (this.olderCode !== undefined && versionChanges.some((change) => change === given)) {
      // An older runner that is still starting would be refused after the takeover, as it should.
      while (!this.isSettled) await this.until(() => this.isSettled)
      this.olderCode = undefined
    }
    const up = [...this.wanted]
    const spare = this.runners.find((runner) => !up.includes(runner))
    const kind = given === "a new runner joins" && spare === undefined ? "upgrade a runner" : given
    const disturbance = this.note(kind === "join or leave" && spare !== undefined ? "join" : kind)
    const one = up[this.count++ % up.length]!
    switch (kind) {
      case "kill a runner":
      case "crash a machine":
        await this.crash(one, kind === "kill a runner" ? "kill" : "vanish")
        break
      case "kill a new runner for seconds":
        await this.crash(up.find((runner) => !this.older.has(runner)) ?? one, "kill", 2 * leaseMillis)
        break
      case "kill an older runner for seconds":
        await this.crash(up.find((runner) => this.older.has(runner)) ?? one, "kill", 2 * leaseMillis)
        break
      case "restart a runner":
        await this.restart(one)
        break
      case "join or leave":
        if (spare === undefined) await this.stop(one)
        else this.boot(spare)
        break
      case "a new runner joins":
        this.boot(spare!)
        break
      case "upgrade a runner":
        await this.restart(one)
        break
      case "upgrade":
        for (const runner of up) if (this.older.has(runner)) await this.restart(runner)
        break
      case "kill all for an hour":
        await this.interruptService(up)
        break
      case "set the clocks ahead":
      case "set the clocks back":
        await this.jump(kind === "set the clocks ahead" ? 3 * hour : -3 * hour)
        break
      case "lack the workflows for an hour":
        await this.lackWorkflows(up)
        break
      default:
        this.release = kind === "deploy" ? "next" : "first"
        for (const runner of up) await this.restart(runner)
    }
    await this.until(() => this.isSettled)
    disturbance.toMillis = this.stage.world.skippingNow
  }

  dispose(): void {
    for (const process of [this.caller, ...this.runners]) process.dispose()
  }

  /** A shard that is about to move has an owner, but does no work. */
  private hasShare(runner: Process): boolean {
    if (!this.readiness.has(runner.machine!)) this.readiness.set(runner.machine!, runner.fork(Actors.ready))
    return this.readiness.get(runner.machine!)!.pollUnsafe() !== undefined
  }

  private note(kind: Disturbance["kind"]): Disturbance {
    const disturbance = { kind, fromMillis: this.stage.world.skippingNow, toMillis: Infinity }
    this.recorder.chronicle.disturbances.push(disturbance)
    this.recorder.trace?.(`FAULT: ${kind}`)
    return disturbance
  }

  private boot(runner: Process): void {
    if (runner.machine !== undefined || this.stage.isOver) return
    const { recorder, release } = this
    const isAlive = (): boolean => runner.machine === machine && !this.stage.isOver
    const endProcess = (): void => {
      if (!isAlive()) return
      const disturbance = this.note("a step ends its process")
      void this.crash(runner, "kill").then(() => disturbance.toMillis = this.stage.world.skippingNow)
    }
    const { hasWorkflows, olderCode } = this
    const host: Host = { recorder, release, isOlder: olderCode !== undefined, isAlive, endProcess }
    if (olderCode === undefined) this.older.delete(runner)
    else this.older.add(runner)
    runner.actors = olderCode !== undefined
      ? olderCode.release(olderCode.module.layer(host, hasWorkflows), optionsOf(recorder.chronicle.scenario))
      : RunnerCode.layer(host, hasWorkflows)
    runner.boot()
    const machine: Process["machine"] = runner.machine
    this.wanted.add(runner)
    this.changedAt = this.stage.world.now
  }

  private async crash(runner: Process, how: "kill" | "vanish", downMillis = restartMillis): Promise<void> {
    runner.halt(how)
    await this.recorder.delay(downMillis)
    if (this.wanted.has(runner)) this.boot(runner)
    this.recoveredAt = this.stage.world.now
    // Its locks look alive until then.
    if (how === "vanish") await this.recorder.delay(leaseMillis)
  }

  /** A step may end the process while it stops. */
  private async stop(runner: Process): Promise<void> {
    await this.until(() => runner.isReady)
    const { machine } = runner
    this.wanted.delete(runner)
    runner.stop(() => runner.halt("kill"))
    await this.until(() => runner.machine !== machine)
    this.changedAt = this.stage.world.now
  }

  private async restart(runner: Process): Promise<void> {
    await this.stop(runner)
    this.boot(runner)
    await this.until(() => this.isSettled)
  }

  private async interruptService(up: ReadonlyArray<Process>): Promise<void> {
    for (const runner of up) runner.halt("kill")
    this.wanted.clear()
    await this.recorder.sleep(hour)
    for (const runner of up) this.boot(runner)
    this.recoveredAt = this.stage.world.now
  }

  /** The runners are killed, and come back with a faulty release. Its actors and its retention work. */
  private async lackWorkflows(up: ReadonlyArray<Process>): Promise<void> {
    this.hasWorkflows = false
    await Promise.all(up.map((runner) => this.crash(runner, "kill")))
    await this.recorder.sleep(hour)
    this.hasWorkflows = true
    for (const runner of up) await this.restart(runner)
  }

  /** The wall clocks are wrong for a second. */
  private async jump(millis: number): Promise<void> {
    const machines = [this.caller, ...this.runners].map(({ machine }) => machine)
    for (const machine of machines) machine?.jump(millis)
    await this.recorder.delay(1000)
    for (const machine of machines) machine?.jump(-millis)
  }

  private async until(isDone: () => boolean): Promise<void> {
    while (!isDone()) await this.recorder.delay(25)
  }
}
