/** Starts the worker thread of a member, and gives the program the services `Dkv` and `Client` for it. */
import { Client, Connector } from "@dkv/client"
import { MemberStopped } from "@dkv/raft"
import { RestSection } from "@dkv/server/internal"
import { Cause, Context, Deferred, Duration, Effect, Exit, Layer, Option, References } from "effect"
import type { Scope } from "effect"
import { MessageChannel, Worker } from "node:worker_threads"
import { Dkv } from "../../Dkv.ts"
import * as ClientSide from "../../run/ClientSide.ts"
import * as LogRelay from "./LogRelay.ts"
import * as Messages from "./Messages.ts"
import * as PortStream from "./PortStream.ts"

/** `entry` is the file that the thread runs. It gets `options`. */
export const layer = (entry: URL, options: object): Layer.Layer<Dkv | Client.Client, Messages.StartError> =>
  Layer.effectContext(Effect.gen(function*() {
    const { dkv, post } = yield* start(entry, options)
    const connector = Connector.layerDial(() =>
      Effect.sync(() => {
        const { port1, port2 } = new MessageChannel()
        post({ _tag: "Connect", port: port2 })
        return PortStream.make(port1)
      })
    )
    const client = Layer.provide(Client.layerConnector({ endpoints: [ClientSide.endpoint] }), connector)
    return Context.add(Context.make(Dkv, dkv), Client.Client, yield* ClientSide.clientUntil(dkv.stopped, client))
  }))

interface Thread {
  readonly dkv: Dkv["Service"]
  readonly post: (message: Messages.ToThread) => void
}

/** Returns when the member is ready. Closing the scope stops the member, and waits for the end of its thread. */
const start = Effect.fnUntraced(function*(
  entry: URL,
  options: object
): Effect.fn.Return<Thread, Messages.StartError, Scope.Scope> {
  const codecs = Messages.makeCodecs()
  const run = Effect.runForkWith(yield* Effect.context<never>())
  const waitingLines = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT))
  const logLevel = yield* References.MinimumLogLevel
  const sections = (yield* RestSection.Sources).flatMap(({ module }) => module ?? [])
  const ready = Deferred.makeUnsafe<Pick<Dkv["Service"], "name" | "clusterId">, Messages.StartError>()
  const stopped = Deferred.makeUnsafe<never, MemberStopped>()
  const ended = Deferred.makeUnsafe<MemberStopped>()
  const questions: Array<Deferred.Deferred<Messages.Status>> = []
  let memberId = ""
  let isStopping = false
  let failure: Cause.Cause<unknown> | undefined

  const receive = (message: Messages.ToProgram): unknown => {
    switch (message._tag) {
      case "Ready":
        memberId = message.memberId
        return Deferred.doneUnsafe(ready, Exit.succeed(message))
      case "NewId":
        return memberId = message.memberId
      case "Status":
        return Deferred.doneUnsafe(questions.shift()!, Exit.succeed(message))
      case "Log":
        return run(LogRelay.receive(codecs, waitingLines, message))
      case "Stopped":
        return Deferred.doneUnsafe(stopped, Exit.fail(codecs.stopped.decode(message.error)))
      case "Failed": {
        const cause = codecs.failure.decode(message.cause)
        return Deferred.doneUnsafe(ready, Exit.failCause(cause)) || (failure = cause)
      }
    }
  }

  const onExit = (code: number): void => {
    const error = failure === undefined && isStopping
      ? new MemberStopped({ message: "its layer was closed" })
      : threadEnded(failure === undefined ? new Error(`exit code ${code}`) : Cause.squash(failure))
    if (memberId !== "" && !isStopping) run(Effect.logError(error.message))
    Deferred.doneUnsafe(ready, Exit.fail(error))
    Deferred.doneUnsafe(stopped, Exit.fail(error))
    Deferred.doneUnsafe(ended, Exit.succeed(error))
  }

  const spawn = Effect.try({
    try: () =>
      // Node refuses a file here if the program has the flag --input-type, which the thread inherits.
      new Worker(`import(${JSON.stringify(entry.href)})`, {
        eval: true,
        name: "dkv",
        workerData: { options: withMillis(options), logLevel, sections, waitingLines } satisfies Messages.Start
      }).on("message", receive).on("error", (error) => failure ??= Cause.die(error)).on("exit", onExit),
    catch: (cause) =>
      new MemberStopped({
        message: `the worker thread of the member cannot start (${cause}): check that its options are plain data`,
        cause
      })
  })
  const worker = yield* Effect.acquireRelease(spawn, (worker) =>
    Effect.gen(function*() {
      if (Deferred.isDoneUnsafe(ended)) return
      isStopping = true
      worker.postMessage({ _tag: "Stop" } satisfies Messages.ToThread)
      yield* Deferred.await(ended)
      if (failure !== undefined) return yield* Effect.orDie(Effect.failCause(failure))
    }))
  const post: Thread["post"] = (message) => worker.postMessage(message, "port" in message ? [message.port] : [])

  const ask = Effect.suspend(() => {
    const answer = Deferred.makeUnsafe<Messages.Status>()
    if (!Deferred.isDoneUnsafe(ended)) questions.push(answer)
    post({ _tag: "AskStatus" })
    return Effect.raceFirst(Deferred.await(answer), Effect.flatMap(Deferred.await(ended), Effect.die))
  })
  const { clusterId, name } = yield* Deferred.await(ready)
  const dkv = Dkv.of({
    name,
    get memberId() {
      return memberId
    },
    clusterId,
    status: Effect.map(ask, ({ leader, status }) => ({ ...status, leader: Option.fromUndefinedOr(leader) })),
    fenced: Effect.map(ask, ({ fenced }) => Option.fromUndefinedOr(fenced)),
    stopped: Deferred.await(stopped)
  })
  return { dkv, post }
})

const threadEnded = (cause: unknown): MemberStopped =>
  new MemberStopped({
    message: `the worker thread of the member has ended (${
      cause instanceof Error ? cause.message : String(cause)
    }). Start the program again`,
    cause
  })

/** A `Duration` would lose its class on the way to the thread. */
const withMillis = (options: object): object =>
  Object.fromEntries(
    Object.entries(options).map((
      [name, value]
    ) => [name, Duration.isDuration(value) ? Duration.toMillis(value) : value])
  )
