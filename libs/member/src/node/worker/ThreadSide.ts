/** The worker thread of a member: it runs the member, and serves the program until that sends `Stop`. */
import { Loopback } from "@dkv/protocol"
import * as NodeSocket from "@effect/platform-node/NodeSocket"
import { Cause, Effect, FiberSet, Logger, Option, Queue, References } from "effect"
import type { Layer } from "effect"
import type { MessagePort } from "node:worker_threads"
import { Dkv } from "../../Dkv.ts"
import * as Limits from "../../Limits.ts"
import * as ClientSide from "../../run/ClientSide.ts"
import * as LogRelay from "./LogRelay.ts"
import * as Messages from "./Messages.ts"
import * as PortStream from "./PortStream.ts"

/** Returns when the member has closed its data. */
export const run = Effect.fnUntraced(function*(
  program: MessagePort,
  { logLevel, waitingLines }: Messages.Start,
  member: Layer.Layer<Dkv, Messages.StartError>
): Effect.fn.Return<void> {
  const codecs = Messages.makeCodecs()
  const post = (message: Messages.ToProgram): void => program.postMessage(message)
  // The client bounds the first queue, and the callers that wait for an answer bound the second.
  const [connections, questions] = [yield* Queue.unbounded<MessagePort>(), yield* Queue.unbounded<void>()]

  const untilStop = Effect.callback<void>((resume) => {
    program.on("message", (message: Messages.ToThread) => {
      if (message._tag === "Stop") resume(Effect.void)
      else if (message._tag === "Connect") Queue.offerUnsafe(connections, message.port)
      else Queue.offerUnsafe(questions, undefined)
    })
  })

  const serve = Effect.gen(function*() {
    const dkv = yield* Dkv
    let { memberId } = dkv
    post({ _tag: "Ready", name: dkv.name, memberId, clusterId: dkv.clusterId })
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
      Effect.forever(Effect.delay(reportId, Limits.leaderCheckMillis)),
      Effect.catch(
        dkv.stopped,
        (error) => Effect.succeed(post({ _tag: "Stopped", error: codecs.stopped.encode(error) }))
      )
    ], { concurrency: "unbounded" })
  })

  yield* Effect.provide(serve, member).pipe(
    Effect.provideService(ClientSide.MakeLoopback, () => loopbackWith(connections)),
    Effect.onError((cause) =>
      Effect.sync(() => {
        if (!Cause.hasInterruptsOnly(cause)) post({ _tag: "Failed", cause: codecs.failure.encode(cause) })
      })
    ),
    Effect.provideService(Logger.CurrentLoggers, new Set([LogRelay.sender(codecs, waitingLines, post)])),
    Effect.provideService(References.MinimumLogLevel, logLevel),
    Effect.exit,
    Effect.raceFirst(untilStop)
  )
})

/** Its server also gets the connections of the program. So these have the rights of the client within the process. */
const loopbackWith = (connections: Queue.Dequeue<MessagePort>): Loopback.Loopback["Service"] => {
  const loopback = Loopback.make()
  const serveOne = Effect.fnUntraced(function*(port: MessagePort, handler: Loopback.Handler) {
    const stream = yield* Effect.acquireRelease(
      Effect.sync(() => PortStream.make(port)),
      (stream) => Effect.sync(() => stream.destroy())
    )
    yield* handler(yield* NodeSocket.fromDuplex(Effect.succeed(stream), { disableReconnects: true }))
  }, Effect.scoped)
  return {
    connect: loopback.connect,
    serve: Effect.fnUntraced(function*(address, handler) {
      yield* loopback.serve(address, handler)
      const fibers = yield* FiberSet.make()
      const accept = Effect.flatMap(Queue.take(connections), (port) => FiberSet.run(fibers, serveOne(port, handler)))
      yield* Effect.forkScoped(Effect.forever(accept))
    })
  }
}
