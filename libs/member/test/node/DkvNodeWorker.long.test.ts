/** A durable member in a worker thread, and in a child process. */
import { Client } from "@dkv/client"
import { Dkv, Limits } from "@dkv/member"
import { DkvNode } from "@dkv/member/node"
import { DataDirectory } from "@dkv/storage"
import * as FreePorts from "@dkv/testing/FreePorts"
import { assert, it } from "@effect/vitest"
import { Cause, ConfigProvider, Context, Duration, Effect, Exit, Fiber, Layer, Logger, Option } from "effect"
import { Schedule, Scope, Stream } from "effect"
import { execFileSync, spawn } from "node:child_process"
import { once } from "node:events"
import * as Fs from "node:fs"
import * as Os from "node:os"
import * as Path from "node:path"
import type { Worker } from "node:worker_threads"
import * as Connections from "../../src/node/worker/Connections.ts"
import * as Launchers from "../../src/node/worker/Launchers.ts"
import * as LogRelay from "../../src/node/worker/LogRelay.ts"
import * as Messages from "../../src/node/worker/Messages.ts"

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
    // A busy machine may stop all threads for some seconds. That must not cause an election.
    const electionTimeout = Duration.seconds(6)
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
    const put = (value: string) => client.put(`k/${value[0]}`, value, { timeout: "1 minute" })
    yield* Effect.forEach(values, put, { concurrency: "unbounded" })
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

const layers = [{ name: "thread", layer: DkvNode.layerWorker }, { name: "process", layer: DkvNode.layerProcess }]

it.live.each(layers)(
  "an error of the start keeps its class and its fields, from a $name",
  ({ layer }) =>
    Effect.gen(function*() {
      const options = { name: "a", dataDirectory: yield* temporary, ...anywhere }
      Fs.writeFileSync(Path.join(options.dataDirectory, "letter.txt"), "")
      const [inThread, inWorker] = [
        yield* Effect.flip(start(DkvNode.layer(options))),
        yield* Effect.flip(start(layer(options)))
      ]
      assert.instanceOf(inWorker, DataDirectory.DataDirectoryError)
      assert.deepInclude(inWorker, { reason: "Foreign", path: options.dataDirectory, message: inThread.message })
      const withFunction = { ...options, callback: () => {} }
      assert.include((yield* Effect.flip(start(layer(withFunction)))).message, "plain data")
    })
)

it.live.each(layers)(
  "a $name that waits for its cluster can be interrupted, and frees its directory",
  ({ layer }) =>
    Effect.gen(function*() {
      const options = { name: "a", dataDirectory: yield* temporary, ...anywhere }
      const [own, other] = (yield* FreePorts.take(2)).map((port) => `127.0.0.1:${port}`) as [string, string]
      const initialCluster = [{ name: "b", peerAddress: other }, { name: "a", peerAddress: own }]
      const lines: Array<string> = []
      const waiting = yield* Effect.forkChild(
        Layer.launch(Layer.provide(layer({ ...options, initialCluster }), loggerOf(lines)))
      )
      yield* until(Effect.sync(() => lines.length), (count) => count > 0)
      yield* Fiber.interrupt(waiting)
      assert.isTrue(Exit.hasInterrupts(yield* Fiber.await(waiting)))
      const again = yield* Effect.flip(start(DkvNode.layer({ ...options, initialCluster, joinTimeout: 1 })))
      assert.strictEqual(again._tag, "MembershipError")
    })
)

/** Fills this process's thread pool until the scope closes: opening a pipe waits for its other end. */
const fillPool = Effect.fnUntraced(function*(directory: string) {
  const pipe = Path.join(directory, "pipe")
  execFileSync("mkfifo", [pipe])
  const opened = Array.from({ length: 128 }, () => Fs.promises.open(pipe, "r"))
  yield* Effect.addFinalizer(() =>
    Effect.promise(async () => {
      const otherEnd = Fs.openSync(pipe, "r+")
      for (const file of await Promise.all(opened)) await file.close()
      Fs.closeSync(otherEnd)
    })
  )
})

it.live("a member in a process serves while the thread pool of the program is full", () =>
  Effect.gen(function*() {
    const dataDirectory = yield* temporary
    const { client } = yield* start(DkvNode.layerProcess({ name: "a", dataDirectory, ...anywhere }))
    yield* fillPool(yield* temporary)
    const value = "v".repeat(Limits.workerUnreadBytesMax + 1)
    yield* client.put("k", value, { timeout: "1 minute" })
    assert.isTrue(Option.contains(yield* client.getString("k", { timeout: "1 minute" }), value))
    assert.strictEqual(Fs.readFileSync(Path.join(dataDirectory, "LOCK"), "utf8"), `${process.pid}\n`)
  }))

it.live("a member in a process outlasts a signal to its group, and ends with its program", () =>
  Effect.gen(function*() {
    const options = { name: "a", dataDirectory: yield* temporary, ...anywhere }
    const code = `
      import { Client } from "@dkv/client"
      import { DkvNode } from "@dkv/member/node"
      import { Effect } from "effect"
      const signalled = new Promise((done) => process.on("SIGTERM", done))
      await Effect.runPromise(Effect.provide(Effect.gen(function*() {
        console.log("ready")
        yield* Effect.promise(() => signalled)
        yield* (yield* Client.Client).put("k", "v", { timeout: "1 minute" })
        process.kill(process.pid, "SIGKILL")
      }), DkvNode.layerProcess(${JSON.stringify(options)})))`
    const program = spawn(process.execPath, ["--input-type=module", "-e", code], { detached: true })
    program.stdout.once("data", () => process.kill(-program.pid!, "SIGTERM"))
    // The member has the same standard error, so this waits for both processes.
    program.stderr.resume()
    assert.deepStrictEqual(yield* Effect.promise(() => once(program, "close")), [null, "SIGKILL"])
    const { client } = yield* start(DkvNode.layer(options))
    assert.deepStrictEqual(yield* client.getString("k", { timeout: "1 minute" }), Option.some("v"))
  }))

it.live("a program that was blocked while its member failed to start gets the reason", () =>
  Effect.gen(function*() {
    const options = { name: "a", dataDirectory: yield* temporary, ...anywhere }
    yield* start(DkvNode.layer(options))
    const failure = yield* Effect.forkChild(Effect.flip(start(DkvNode.layerProcess(options))))
    yield* Effect.sleep(100)
    // From here the event loop goes on with its timers, so a ping is written before anything is read.
    yield* Effect.yieldNow
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 6000)
    assert.instanceOf(yield* Fiber.join(failure), DataDirectory.DataDirectoryError)
  }))

it("the process gets the flags of Node, except those of the program alone", () => {
  const kept = ["--use-openssl-ca", "--conditions", "development", "--max-old-space-size=500"]
  const flags = ["--inspect-brk=9230", "-e", "main()", ...kept, "--input-type", "module"]
  assert.deepStrictEqual(Launchers.flagsFrom(flags), kept)
  const words = Launchers.wordsOf(String.raw`"--inspect=0.0.0.0:9229" -r ./agent.cjs  --import=tsx --title="a \"b\""`)
  assert.deepStrictEqual(Launchers.flagsFrom(words), [`--title=a "b"`])
})

it("a writer waits while the other side does not read", async () => {
  const one: Connections.Connections = Connections.make((packet) => setImmediate(other.receive, packet))
  const other = Connections.make((packet) => setImmediate(one.receive, packet))
  const writer = one.open(1)
  const reader = other.open(1)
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
    const codecs = Messages.makeCodecs()
    const waitingLines = { count: Limits.workerLogLinesMax - 1 }
    const sent: Array<Messages.Log> = []
    const inThread = Logger.layer([LogRelay.sender(codecs, waitingLines, (line) => sent.push(structuredClone(line)))])
    const received: Array<string> = []
    const deliver = Effect.provide(
      Effect.suspend(() => {
        waitingLines.count -= sent.length
        return Effect.forEach(sent.splice(0), (line) => LogRelay.receive(codecs, line))
      }),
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
