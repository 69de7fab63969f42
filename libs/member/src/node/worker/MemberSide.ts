/** The thread or process of a member: it runs the member, and serves the program until that sends `Stop`. */
import { Monotonic, Periodic } from "@dkv/base"
import { Loopback } from "@dkv/protocol"
import { Metrics, Vitals } from "@dkv/telemetry"
import * as NodeSocket from "@effect/platform-node/NodeSocket"
import { Cause, Deferred, Effect, Exit, FiberSet, Layer, Logger, Option, Queue, References } from "effect"
import type { Duplex } from "node:stream"
import { Dkv } from "../../Dkv.ts"
import * as ClientSide from "../../run/ClientSide.ts"
import type * as Channels from "./Channels.ts"
import * as Connections from "./Connections.ts"
import * as LogRelay from "./LogRelay.ts"
import * as Messages from "./Messages.ts"

/** The id changes only when the member is rebuilt. */
const idCheckMillis = 2000

/** The way to the program. */
export type Channel = Channels.Channel<Messages.ToProgram, Messages.ToMember>

/** Returns when the member has closed its data. */
export const run = Effect.fnUntraced(function*(
  { listen, send: post }: Channel,
  memberOf: (start: Messages.Start) => Layer.Layer<Dkv, Messages.StartError>
): Effect.fn.Return<void> {
  const codecs = Messages.makeCodecs()
  const connections = Connections.make(post)
  const waitingLines: LogRelay.Waiting = { count: 0 }
  // The client bounds the first queue, and the callers that wait for an answer bound the second.
  const accepted = yield* Queue.unbounded<Duplex>()
  const questions = yield* Queue.unbounded<void>()
  const started = yield* Deferred.make<Messages.Start>()
  const stop = yield* Deferred.make<void>()
  const now = yield* Monotonic.reader
  let runnerReadyAt = now()

  listen((message): unknown => {
    switch (message._tag) {
      case "Packet":
        return connections.receive(message)
      case "Start":
        return Deferred.doneUnsafe(started, Exit.succeed(message))
      case "Connect":
        return Queue.offerUnsafe(accepted, connections.open(message.id))
      case "LogReceived":
        return waitingLines.count--
      case "AskStatus":
        return Queue.offerUnsafe(questions, undefined)
      case "Ping":
        if (message.isRunnerReady) runnerReadyAt = now()
        return post({ _tag: "Pong" })
      case "Stop":
        return Deferred.doneUnsafe(stop, Exit.void)
    }
  })
  const start = yield* Deferred.await(started)

  const serve = Effect.gen(function*() {
    const dkv = yield* Dkv
    if (start.hasRunner) {
      yield* Vitals.report("runner", () => ({ runnerMissingMillis: Math.floor(now() - runnerReadyAt) }))
    }
    let { memberId } = dkv
    post({ _tag: "Ready", name: dkv.name, memberId, clusterId: dkv.clusterId, hasFounded: dkv.hasFounded })
    const reportId = Effect.sync(() => {
      if (dkv.memberId === memberId) return
      memberId = dkv.memberId
      post({ _tag: "NewId", memberId })
    })
    const answer = Effect.gen(function*() {
      yield* Queue.take(questions)
      const { leader, ...status } = yield* dkv.status
      const fenced = Option.getOrUndefined(yield* dkv.fenced)
      yield* reportId
      post({ _tag: "Status", status, leader: Option.getOrUndefined(leader), fenced })
    })
    yield* Effect.all([
      Effect.forever(answer),
      Effect.forever(Effect.andThen(Periodic.pause(idCheckMillis), reportId)),
      Effect.catch(
        dkv.stopped,
        (error) => Effect.succeed(post({ _tag: "Stopped", error: codecs.stopped.encode(error) }))
      )
    ], { concurrency: "unbounded" })
  })

  yield* Effect.provide(Effect.scoped(serve), Layer.provideMerge(memberOf(start), Metrics.layerOwn())).pipe(
    Effect.provideService(ClientSide.MakeLoopback, () => loopbackWith(accepted)),
    Effect.onError((cause) =>
      Effect.sync(() => {
        if (!Cause.hasInterruptsOnly(cause)) post({ _tag: "Failed", cause: codecs.failure.encode(cause) })
      })
    ),
    Effect.provideService(Logger.CurrentLoggers, new Set([LogRelay.sender(codecs, waitingLines, post)])),
    Effect.provideService(References.MinimumLogLevel, start.logLevel),
    Effect.exit,
    Effect.raceFirst(Deferred.await(stop))
  )
})

/** Its server also gets the connections of the program. So these have the rights of the client within the process. */
const loopbackWith = (connections: Queue.Dequeue<Duplex>): Loopback.Loopback["Service"] => {
  const loopback = Loopback.make()
  const serveOne = Effect.fnUntraced(function*(stream: Duplex, handler: Loopback.Handler) {
    yield* Effect.addFinalizer(() => Effect.sync(() => stream.destroy()))
    yield* handler(yield* NodeSocket.fromDuplex(Effect.succeed(stream), { disableReconnects: true }))
  }, Effect.scoped)
  return {
    connect: loopback.connect,
    serve: Effect.fnUntraced(function*(address, handler) {
      yield* loopback.serve(address, handler)
      const fibers = yield* FiberSet.make()
      const accept = Effect.flatMap(Queue.take(connections), (one) => FiberSet.run(fibers, serveOne(one, handler)))
      yield* Effect.forkScoped(Effect.forever(accept))
    })
  }
}
