/** A durable member in a worker thread. */
import { Client } from "@dkv/client"
import { Dkv, Limits } from "@dkv/member"
import { DkvNode } from "@dkv/member/node"
import { DataDirectory } from "@dkv/storage"
import * as FreePorts from "@dkv/testing/FreePorts"
import { assert, it } from "@effect/vitest"
import { Cause, ConfigProvider, Context, Duration, Effect, Exit, Fiber, Layer, Logger, Option } from "effect"
import { Schedule, Scope, Stream } from "effect"
import { once } from "node:events"
import * as Fs from "node:fs"
import * as Os from "node:os"
import * as Path from "node:path"
import { MessageChannel, type Worker } from "node:worker_threads"
import * as LogRelay from "../../src/node/worker/LogRelay.ts"
import * as Messages from "../../src/node/worker/Messages.ts"
import * as PortStream from "../../src/node/worker/PortStream.ts"

const temporary = Effect.acquireRelease(
  Effect.sync(() => Fs.mkdtempSync(Path.join(Os.tmpdir(), "dkv-worker-"))),
  (path) => Effect.sync(() => Fs.rmSync(path, { recursive: true, force: true }))
)

const anywhere = { listenPeerAddress: "127.0.0.1:0", listenClientAddress: "127.0.0.1:0" }

const loggerOf = (lines: Array<string>) =>
  Logger.layer([Logger.make(({ logLevel, message }) => void lines.push(`${logLevel} ${String(message)}`))])

const start = Effect.fnUntraced(function*<E>(layer: Layer.Layer<Dkv.Dkv | Client.Client, E>) {
  const lines: Array<string> = []
  const scope = yield* Scope.fork(yield* Effect.scope)
  const context = yield* Layer.buildWithScope(Layer.fresh(Layer.provide(layer, loggerOf(lines))), scope)
  const stop = Scope.close(scope, Exit.void)
  return { client: Context.get(context, Client.Client), dkv: Context.get(context, Dkv.Dkv), lines, stop }
})

const until = <A>(effect: Effect.Effect<A>, isMet: (value: A) => boolean) =>
  Effect.repeat(effect, { until: isMet, schedule: Schedule.spaced(50) })

it.live("a leader keeps its term while the main thread is blocked, and members stop as without a thread", () =>
  Effect.gen(function*() {
    const directory = yield* temporary
    const electionTimeout = Duration.seconds(1)
    const initialCluster = (yield* FreePorts.take(3)).map((port, at) => ({
      name: `dkv-${at}`,
      peerAddress: `127.0.0.1:${port}`
    }))
    const members = yield* Effect.forEach(initialCluster, ({ name, peerAddress }) =>
      start(DkvNode.layerWorker({
        ...anywhere,
        name,
        initialCluster,
        electionTimeout,
        dataDirectory: Path.join(directory, name),
        listenPeerAddress: peerAddress
      })), { concurrency: "unbounded" })
    yield* members[0]!.client.put("k", "before", { timeout: "1 minute" })
    const before = yield* until(members[0]!.dkv.status, ({ leader }) => Option.isSome(leader))
    const leader = members.find(({ dkv }) => Option.contains(before.leader, dkv.memberId))!
    const [follower, removed] = members.filter((member) => member !== leader) as [typeof leader, typeof leader]

    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 4 * Duration.toMillis(electionTimeout))
    // A member that was blocked too would show that only after its timers have run.
    yield* follower.client.put("k", "after", { timeout: "1 minute" })
    assert.deepInclude(yield* leader.dkv.status, { role: "Leader", term: before.term })
    assert.deepStrictEqual(yield* leader.dkv.fenced, Option.none())

    yield* leader.client.leaveMember(removed.dkv.memberId, { timeout: "1 minute" })
    assert.strictEqual((yield* Effect.flip(removed.dkv.stopped)).reason, "Removed")

    yield* leader.stop
    assert.include(leader.lines, `Info leadership handed over to ${follower.dkv.name}`)
    assert.isEmpty(leader.lines.filter((line) => line.startsWith("Error")))
  }))

it.live("the client carries large values and watches, and the end of the thread is noticed", () =>
  Effect.gen(function*() {
    const dataDirectory = yield* temporary
    const [peer, port] = yield* FreePorts.take(2)
    const env = {
      DKV_NAME: "first",
      DKV_DATA_DIR: dataDirectory,
      DKV_LISTEN_PEER_ADDRESS: `127.0.0.1:${peer}`,
      DKV_LISTEN_CLIENT_ADDRESS: `127.0.0.1:${port}`
    }
    const started = once(process, "worker") as Promise<[Worker]>
    const { client, dkv, lines } = yield* start(
      Layer.provide(DkvNode.layerWorkerConfig(), ConfigProvider.layer(ConfigProvider.fromEnv({ env })))
    )
    assert.strictEqual(dkv.name, "first")
    const values = ["a", "b", "c", "d"].map((letter) => letter.repeat(Limits.workerUnreadBytesMax))
    const seen = yield* Effect.forkChild(
      Stream.runHead(Stream.filter(client.follow({ prefix: "k/" }), ({ size }) => size === values.length))
    )
    yield* Effect.forEach(values, (value) => client.put(`k/${value[0]}`, value), { concurrency: "unbounded" })
    const keys = Option.getOrThrow(yield* Fiber.join(seen))
    assert.isTrue(values.every((value) => Client.text(keys.get(`k/${value[0]}`)!.value) === value))

    const [worker] = yield* Effect.promise(() => started)
    yield* Effect.promise(() => worker.terminate())
    const { message } = yield* Effect.flip(dkv.stopped)
    assert.include(message, "the worker thread of the member has ended")
    assert.include(lines, `Error ${message}`)
    assert.include((yield* Effect.flip(client.put("k", "v"))).message, message)
    assert.isTrue(Exit.hasDies(yield* Effect.exit(dkv.status)))
  }))

it.live("an error of the start keeps its class and its fields", () =>
  Effect.gen(function*() {
    const options = { name: "a", dataDirectory: yield* temporary, ...anywhere }
    Fs.writeFileSync(Path.join(options.dataDirectory, "letter.txt"), "")
    const [inThread, inWorker] = [
      yield* Effect.flip(start(DkvNode.layer(options))),
      yield* Effect.flip(start(DkvNode.layerWorker(options)))
    ]
    assert.instanceOf(inWorker, DataDirectory.DataDirectoryError)
    assert.deepInclude(inWorker, { reason: "Foreign", path: options.dataDirectory, message: inThread.message })
    const withFunction = { ...options, callback: () => {} }
    assert.include((yield* Effect.flip(start(DkvNode.layerWorker(withFunction)))).message, "plain data")
  }))

it.live("a member that waits for its cluster can be interrupted, and frees its directory", () =>
  Effect.gen(function*() {
    const options = { name: "a", dataDirectory: yield* temporary, ...anywhere }
    const [own, other] = (yield* FreePorts.take(2)).map((port) => `127.0.0.1:${port}`) as [string, string]
    const initialCluster = [{ name: "b", peerAddress: other }, { name: "a", peerAddress: own }]
    const lines: Array<string> = []
    const waiting = yield* Effect.forkChild(
      Layer.launch(Layer.provide(DkvNode.layerWorker({ ...options, initialCluster }), loggerOf(lines)))
    )
    yield* until(Effect.sync(() => lines.length), (count) => count > 0)
    yield* Fiber.interrupt(waiting)
    assert.isTrue(Exit.hasInterrupts(yield* Fiber.await(waiting)))
    const again = yield* Effect.flip(start(DkvNode.layer({ ...options, initialCluster, joinTimeout: 1 })))
    assert.strictEqual(again._tag, "MembershipError")
  }))

it("a writer waits while the other thread does not read", async () => {
  const { port1, port2 } = new MessageChannel()
  const [writer, reader] = [PortStream.make(port1), PortStream.make(port2)]
  const chunk = Buffer.alloc(Limits.workerUnreadBytesMax + 1)
  writer.write(chunk)
  writer.end(chunk)
  await once(reader, "readable")
  assert.strictEqual(writer.writableLength, 2 * chunk.length)
  assert.strictEqual(Buffer.concat(await reader.toArray()).length, 2 * chunk.length)
  writer.destroy()
})

it.effect("log lines keep their time and cause, and those above the limit are counted", () =>
  Effect.gen(function*() {
    const [codecs, waitingLines] = [Messages.makeCodecs(), Int32Array.of(Limits.workerLogLinesMax - 1)]
    const sent: Array<Messages.Log> = []
    const inThread = Logger.layer([LogRelay.sender(codecs, waitingLines, (line) => sent.push(structuredClone(line)))])
    const received: Array<string> = []
    const deliver = Effect.provide(
      Effect.suspend(() => Effect.forEach(sent.splice(0), (line) => LogRelay.receive(codecs, waitingLines, line))),
      Logger.layer([Logger.map(Logger.formatLogFmt, (line) => received.push(line))])
    )
    const first = Effect.annotateLogs(Effect.logError("first", Cause.die(new Error("no luck"))), "member", "a")
    yield* Effect.provide(Effect.all([first, Effect.log("second"), Effect.log("third")]), inThread)
    sent[0] = { ...sent[0]!, date: new Date("2001-02-03") }
    yield* deliver
    yield* Effect.provide(Effect.log("fourth"), inThread)
    yield* deliver
    assert.lengthOf(received, 3)
    assert.match(received[0]!, /^timestamp=2001-02-03.* level=ERROR .*message=first cause=.*no luck.* member=a$/s)
    assert.include(received[1], "2 log lines of the member are lost")
    assert.include(received[2], "fourth")
  }))
