/** Starts a member in a thread or a process, and gives the program the services `Dkv` and `Client` for it. */
// @effect-diagnostics globalTimers:off globalTimersInEffect:off
import { Client, Connector } from "@dkv/client"
import { MemberStopped } from "@dkv/raft"
import { RestSection } from "@dkv/server/internal"
import { Cause, Context, Deferred, Duration, Effect, Exit, Layer, Option, Redacted, References } from "effect"
import type { Scope } from "effect"
import { existsSync } from "node:fs"
import type { Duplex } from "node:stream"
import { clearInterval, setInterval } from "node:timers"
import { Dkv } from "../../DkvService.ts"
import * as OwnClient from "../../run/OwnClient.ts"
import * as Connections from "./Connections.ts"
import type { Launched, Launcher } from "./Launchers.ts"
import * as LogRelay from "./LogRelay.ts"
import * as Messages from "./Messages.ts"
import * as Watchdog from "./Watchdog.ts"

/** The runner of an application. Its member reports it in the status, and gets less time to answer while it stops. */
export interface Runner {
  readonly isReady: () => boolean
  readonly isStopping: () => boolean
}

/** `entry` is the file that the launcher runs. It gets `options`. */
export const layer = (
  launcher: Launcher,
  entry: URL,
  options: object,
  runner?: Runner
): Layer.Layer<Dkv | Client.Client, Messages.StartError> =>
  Layer.effectContext(Effect.gen(function*() {
    const { connect, dkv } = yield* start(launcher, entry, options, runner)
    const connector = Connector.layerDial(() => Effect.sync(connect))
    const client = Layer.provide(Client.layerConnector({ endpoints: [OwnClient.endpoint] }), connector)
    return Context.add(Context.make(Dkv, dkv), Client.Client, yield* OwnClient.clientUntil(dkv.stopped, client))
  }))

const readyCheckMillis = 100

interface Started {
  readonly dkv: Dkv["Service"]
  readonly connect: () => Duplex
}

/** Returns when the member is ready. Closing the scope stops the member, and waits for its exit. */
const start = Effect.fnUntraced(function*(
  launcher: Launcher,
  entry: URL,
  options: object,
  runner: Runner | undefined
): Effect.fn.Return<Started, Messages.StartError, Scope.Scope> {
  if (!existsSync(entry)) return yield* isBundled(entry)
  const codecs = Messages.makeCodecs()
  const run = Effect.runForkWith(yield* Effect.context<never>())
  const logLevel = yield* References.MinimumLogLevel
  const sections = (yield* RestSection.Sources).flatMap(({ module }) => module ?? [])
  const ready = Deferred.makeUnsafe<Pick<Dkv["Service"], "name" | "clusterId" | "hasFounded">, Messages.StartError>()
  const stopped = Deferred.makeUnsafe<never, MemberStopped>()
  const ended = Deferred.makeUnsafe<MemberStopped>()
  const questions: Array<Deferred.Deferred<Messages.Status>> = []
  const connections = Connections.make((packet) => post(packet))
  let lastConnection = 0
  let memberId = ""
  let isStopping = false
  let pings: NodeJS.Timeout | undefined
  let pingedAt = process.uptime()
  let readyChecks: NodeJS.Timeout | undefined
  let failure: Cause.Cause<unknown> | undefined

  const watchdog = new Watchdog.Watchdog()
  /** Why the watchdog has killed the member. */
  let hang: Error | undefined

  const receive = (message: Messages.ToProgram): unknown => {
    watchdog.onAnswer()
    switch (message._tag) {
      case "Packet":
        return connections.receive(message)
      case "Ready":
        memberId = message.memberId
        return Deferred.doneUnsafe(ready, Exit.succeed(message))
      case "NewId":
        return memberId = message.memberId
      case "Status":
        return Deferred.doneUnsafe(questions.shift()!, Exit.succeed(message))
      case "Log":
        post({ _tag: "LogReceived" })
        return run(LogRelay.receive(codecs, message))
      case "Stopped":
        return Deferred.doneUnsafe(stopped, Exit.fail(codecs.stopped.decode(message.error)))
      case "Failed": {
        const cause = codecs.failure.decode(message.cause)
        return Deferred.doneUnsafe(ready, Exit.failCause(cause)) || (failure = cause)
      }
    }
  }

  const onExit = (cause: unknown): void => {
    if (Deferred.isDoneUnsafe(ended)) return
    clearInterval(pings)
    clearInterval(readyChecks)
    const isClosed = isStopping && hang === undefined
    const error = failure === undefined && isClosed
      ? new MemberStopped({ message: "its layer was closed" })
      : hasEnded(launcher, failure === undefined ? hang ?? cause : Cause.squash(failure))
    if (memberId !== "" && !isClosed) run(Effect.logError(error.message))
    Deferred.doneUnsafe(ready, Exit.fail(error))
    Deferred.doneUnsafe(stopped, Exit.fail(error))
    Deferred.doneUnsafe(ended, Exit.succeed(error))
    connections.closeAll()
  }

  /** Until the next ping, the status would lack a runner that has become ready. */
  const reportWhenReady = ({ isReady }: Runner): void => {
    readyChecks ??= setInterval(() => {
      if (!isReady()) return
      clearInterval(readyChecks)
      readyChecks = undefined
      post({ _tag: "Ping", isRunnerReady: true })
    }, readyCheckMillis).unref()
  }

  const ping = ({ kill, post }: Launched): void => {
    // Fake timers of a test may call this many times in a moment. They do not change the uptime.
    if ((process.uptime() - pingedAt) * 1000 < Watchdog.pingMillis / 2) return
    pingedAt = process.uptime()
    // It was killed at the last ping, and has not exited.
    if (hang !== undefined) return onExit(hang)
    const why = watchdog.onPing(isStopping ? "closing" : runner?.isStopping() === true ? "stopping" : "running")
    if (why === undefined) {
      const isRunnerReady = runner?.isReady() === true
      if (runner !== undefined && !isRunnerReady) reportWhenReady(runner)
      return post({ _tag: "Ping", isRunnerReady })
    }
    hang = new Error(`it was killed, because ${why}`)
    kill()
    // Otherwise a program without other work would exit here, with code 0.
    pings?.ref()
  }

  const launch = Effect.try({
    try: () => {
      const first = {
        _tag: "Start",
        options: asPlainData(options),
        programPid: process.pid,
        hasRunner: runner !== undefined,
        logLevel,
        sections
      } as const
      // Options that cannot be sent must fail before anything runs.
      structuredClone(first)
      const launched = launcher.launch(entry, { onMessage: receive, onExit })
      launched.post(first)
      pings = setInterval(() => ping(launched), Watchdog.pingMillis).unref()
      return launched.post
    },
    catch: (cause) =>
      new MemberStopped({
        message: `the ${launcher.name} of the member cannot start (${cause}): check that its options are plain data`,
        cause
      })
  })
  const post: (message: Messages.ToMember) => void = yield* Effect.acquireRelease(
    launch,
    (post) =>
      Effect.gen(function*() {
        if (Deferred.isDoneUnsafe(ended)) return
        isStopping = true
        post({ _tag: "Stop" })
        yield* Deferred.await(ended)
        if (failure !== undefined) return yield* Effect.orDie(Effect.failCause(failure))
      })
  )

  const ask = Effect.suspend(() => {
    const answer = Deferred.makeUnsafe<Messages.Status>()
    if (!Deferred.isDoneUnsafe(ended)) questions.push(answer)
    post({ _tag: "AskStatus" })
    return Effect.raceFirst(Deferred.await(answer), Effect.flatMap(Deferred.await(ended), Effect.die))
  })
  const { clusterId, hasFounded, name } = yield* Deferred.await(ready)
  const dkv = Dkv.of({
    name,
    get memberId() {
      return memberId
    },
    clusterId,
    hasFounded,
    status: Effect.map(ask, ({ leader, status }) => ({ ...status, leader: Option.fromUndefinedOr(leader) })),
    fenced: Effect.map(ask, ({ fenced }) => Option.fromUndefinedOr(fenced)),
    stopped: Deferred.await(stopped)
  })
  const connect = (): Duplex => {
    const id = ++lastConnection
    const stream = connections.open(id)
    post({ _tag: "Connect", id })
    if (Deferred.isDoneUnsafe(ended)) connections.closeAll()
    return stream
  }
  return { dkv, connect }
})

const isBundled = (entry: URL): MemberStopped =>
  new MemberStopped({
    message: `the member cannot start, because ${entry.href} is missing. A bundler must leave dkv out: ` +
      `give esbuild --packages=external, or Next.js serverExternalPackages: ["dkv"]`
  })

const hasEnded = ({ name }: Launcher, cause: unknown): MemberStopped =>
  new MemberStopped({
    message: `the ${name} of the member has ended (${
      cause instanceof Error ? cause.message : String(cause)
    }). Start the program again`,
    cause
  })

/** A `Duration` would lose its class on the way, and a `Redacted` its value. */
const asPlainData = (options: object): object =>
  Object.fromEntries(Object.entries(options).map(([name, value]) => [name, plainOf(value)]))

const plainOf = (value: unknown): unknown =>
  Duration.isDuration(value) ? Duration.toMillis(value) : Redacted.isRedacted(value) ? Redacted.value(value) : value
