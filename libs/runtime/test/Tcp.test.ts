/** Runners and callers on real sockets. Their cluster is one member in memory. */
import { Client } from "@dkv/client"
import { Dkv } from "@dkv/member"
import type { Address } from "@dkv/protocol"
import * as FreePorts from "@dkv/testing/FreePorts"
import { Certificate } from "@dkv/tls"
import { assert, describe, it } from "@effect/vitest"
import { ConfigProvider, Context, Effect, Layer, Logger, Schema } from "effect"
import { Rpc } from "effect/rpc"
import { Socket } from "effect/socket"
import { TestClock } from "effect/testing"
import { execFileSync } from "node:child_process"
import * as Fs from "node:fs"
import * as Net from "node:net"
import * as Os from "node:os"
import * as Path from "node:path"
import { Actor, Actors } from "../src/index.ts"
import * as Limits from "@dkv/shards/base/Limits"
import * as Security from "@dkv/shards/network/Security"
import * as Tcp from "@dkv/shards/network/Tcp"
import * as Options from "../src/Options.ts"
import * as DefaultAddress from "../src/start/DefaultAddress.ts"
import { until } from "./Runners.ts"

const Echo = Actor.make("Echo", {
  state: Schema.Null,
  initial: null,
  calls: [Rpc.make("Say", { payload: { text: Schema.String }, success: Schema.String })]
})
const EchoLive = Echo.toLayer(() => ({ Say: ({ text }) => Effect.succeed(text) }))

const sharding = { shardsPerGroup: 4 }
const member = Dkv.layerMemory()
const hasIpv6 = Object.values(Os.networkInterfaces()).flat().some((each) => each?.address === "::1")

const warningsInto = (lines: Array<string>) =>
  Logger.layer([Logger.make(({ logLevel, message }) => void (logLevel === "Warn" && lines.push(String(message))))])

const start = Effect.fnUntraced(function*<E>(layer: Layer.Layer<Actors.Services, E, Client.Client>) {
  const warnings: Array<string> = []
  const context = yield* Layer.build(Layer.fresh(Layer.provide(layer, warningsInto(warnings))))
  return { warnings, say: (text: string) => Effect.provideContext(Echo.call("echo").Say({ text }), context) }
})

const runner = (options: Actors.Options) => start(Layer.provideMerge(EchoLive, Actors.layer({ sharding, ...options })))
const caller = (options: Actors.CallerOptions = {}) => start(Actors.layerCaller({ sharding, ...options }))
const freeAddress = (host = "127.0.0.1") => Effect.map(FreePorts.one, (port) => `${host}:${port}`)

/** An authority. It issues files like `peer-ca.pem`, `peer.pem` and `peer.key` of `dkvctl cert create`. */
const authority = Effect.gen(function*() {
  const directory = yield* Effect.acquireRelease(
    Effect.sync(() => Fs.mkdtempSync(Path.join(Os.tmpdir(), "dkv-actors-"))),
    (path) => Effect.sync(() => Fs.rmSync(path, { recursive: true }))
  )
  const write = (name: string, text: string): string => {
    Fs.writeFileSync(Path.join(directory, name), text, { mode: 0o600 })
    return Path.join(directory, name)
  }
  const issuer = yield* Certificate.makeAuthority({ name: "dkv members" })
  const caFile = write("peer-ca.pem", issuer.certificate)
  return Effect.fnUntraced(function*(name: string, host: string = "127.0.0.1") {
    const { certificate, key } = yield* Certificate.issue(issuer, { name, hosts: [host], use: "both" })
    return { caFile, certFile: write(`${name}.pem`, certificate), keyFile: write(`${name}.key`, key) }
  })
})

/** Longer than a record of TLS, and than the buffer of a socket. */
const long = "ä".repeat(200_000)

describe("a call reaches its runner", () => {
  const reaches = Effect.fnUntraced(
    function*(address: string, runnerTls?: Client.TlsFiles, tls?: Client.TlsFiles) {
      const [called, calling] = [yield* runner({ address, tls: runnerTls }), yield* caller({ tls })]
      assert.isTrue((yield* calling.say(long)) === long)
      assert.isEmpty([...called.warnings, ...calling.warnings])
    },
    Effect.scoped,
    Effect.provide(member)
  )

  it.live("without TLS, by a host name", () => Effect.flatMap(freeAddress("localhost"), (address) => reaches(address)))

  it.live("with mutual TLS, and the certificate of the caller may name any host", () =>
    Effect.gen(function*() {
      const issue = yield* authority
      yield* reaches(yield* freeAddress(), yield* issue("runner"), yield* issue("caller", "elsewhere"))
    }))

  it.live.runIf(hasIpv6)("at an IPv6 address", () =>
    Effect.gen(function*() {
      const tls = yield* (yield* authority)("runner", "::1")
      yield* reaches(yield* freeAddress("[::1]"), tls, tls)
    }))
})

it.live("a caller without TLS logs why its call waits", () =>
  Effect.gen(function*() {
    const address = yield* freeAddress()
    yield* runner({ address, tls: yield* (yield* authority)("runner") })
    const { say, warnings } = yield* caller()
    yield* Effect.forkScoped(say("hello"))
    yield* until(Effect.sync(() => warnings.length), (count) => count > 0)
    assert.include(warnings[0], `runner ${address}, so calls for it wait: the runner uses TLS, and the caller does not`)
  }).pipe(Effect.scoped, Effect.provide(member)))

it.live("a runner whose port is taken fails, and is never listed", () =>
  Effect.gen(function*() {
    const address = yield* freeAddress()
    yield* runner({ address })
    const error = yield* Effect.flip(runner({ address, prefix: "other/" }))
    assert.match(
      error.message,
      /cannot listen on 127.0.0.1:\d+ \(.*EADDRINUSE.*\): stop the program that has this port/
    )
    const { layout } = Context.get(
      yield* Layer.build(Actors.layerCaller({ prefix: "other/", sharding })),
      Actors.Actors
    ).store
    assert.strictEqual(yield* (yield* Client.Client).count({ prefix: layout.runners }), 0)
  }).pipe(Effect.scoped, Effect.provide(member)))

/** A port that counts the connections that it admits. */
const listening = Effect.fnUntraced(function*(tls?: Client.TlsFiles, ofCluster?: Security.OfCluster) {
  const address = { host: "127.0.0.1", port: yield* FreePorts.one }
  const port = { address, admittedCount: 0, warnings: [] as Array<string> }
  const admit = Effect.andThen(Effect.sync(() => port.admittedCount++), Effect.never)
  yield* Effect.provide(
    (yield* Tcp.make(tls, true, ofCluster)).listen(address, "secret", () => admit),
    warningsInto(port.warnings)
  )
  return port
})

const open = Effect.fnUntraced(function*({ address }: Effect.Success<ReturnType<typeof listening>>) {
  yield* (yield* (yield* Tcp.make(undefined, false)).connect(address, "secret")).reader
})

it.live("only a port without a listener counts as a refusal, also by a host name and with TLS", () =>
  Effect.gen(function*() {
    for (const tls of [undefined, yield* (yield* authority)("runner")]) {
      const { connect, isRefusal } = yield* Tcp.make(tls, false)
      const refuses = (address: Address.Address, secret: string) =>
        Effect.flatMap(connect(address, secret), ({ reader }) => Effect.map(Effect.flip(reader), isRefusal))
      const port = yield* FreePorts.one
      for (const host of ["127.0.0.1", "localhost"]) assert.isTrue(yield* refuses({ host, port }, "secret"))
      assert.isFalse(yield* refuses((yield* listening(tls)).address, "wrong"))
    }
  }).pipe(Effect.provide(warningsInto([]))))

it.effect("a refusal does not count if another address of the host was only slow", () =>
  Effect.gen(function*() {
    const { isRefusal } = yield* Tcp.make(undefined, false)
    const withCodes = (...codes: ReadonlyArray<string>): boolean => {
      const cause = new AggregateError(codes.map((code) => Object.assign(new Error(code), { code })))
      return isRefusal(new Socket.SocketError({ reason: new Socket.SocketOpenError({ kind: "Unknown", cause }) }))
    }
    assert.isTrue(withCodes("ENETUNREACH", "ECONNREFUSED"))
    assert.isFalse(withCodes("ETIMEDOUT", "ECONNREFUSED"))
  }))

describe("a connection is refused, and each side logs the cause once", () => {
  const refused = Effect.fnUntraced(function*(
    given: { readonly runner?: Client.TlsFiles; readonly caller?: Client.TlsFiles; readonly secret?: string },
    atCaller: string,
    atRunner?: string
  ) {
    const port = yield* listening(given.runner)
    const socket = yield* (yield* Tcp.make(given.caller, false)).connect(port.address, given.secret ?? "secret")
    const warnings: Array<string> = []
    const attempt = Effect.provide(Effect.flip(Effect.scoped(socket.reader)), warningsInto(warnings))
    yield* Effect.andThen(attempt, attempt)
    assert.lengthOf(warnings, 1)
    assert.include(warnings[0], atCaller)
    assert.lengthOf(port.warnings, atRunner === undefined ? 0 : 1)
    if (atRunner !== undefined) assert.include(port.warnings[0], atRunner)
    assert.strictEqual(port.admittedCount, 0)
  })

  it.live("with a wrong secret of any length, also over TLS", () =>
    Effect.gen(function*() {
      const tls = yield* (yield* authority)("runner")
      const cause = "the caller does not have the secret"
      for (const secret of ["", "secreT", "secrets", long]) yield* refused({ secret }, cause, cause)
      yield* refused({ runner: tls, caller: tls, secret: "secreT" }, cause, cause)
    }))

  it.live("with TLS on one side only", () =>
    Effect.gen(function*() {
      const tls = yield* (yield* authority)("runner")
      yield* refused({ runner: tls }, "the runner uses TLS", "the runner uses TLS")
      yield* refused({ caller: tls }, "the other side does not use TLS", "the caller uses TLS")
    }))

  it.live("with a certificate of another authority, or for another host", () =>
    Effect.gen(function*() {
      const issue = yield* authority
      const [own, foreign] = [yield* issue("runner"), yield* (yield* authority)("stranger")]
      const cause = "does not accept the caller, because its certificate is not from a trusted authority"
      yield* refused({ runner: own, caller: { ...foreign, caFile: own.caFile } }, cause, cause)
      yield* refused({ runner: foreign, caller: own }, "its certificate is not from a trusted authority")
      yield* refused({ runner: yield* issue("moved", "elsewhere"), caller: own }, "is for DNS:elsewhere, not for 127")
    }))
})

describe("connections that do not show the secret", () => {
  const silent = (address: Net.TcpNetConnectOpts) =>
    Effect.acquireRelease(
      Effect.callback<Net.Socket>((resume) => {
        const socket = Net.connect(address, () => resume(Effect.succeed(socket))).resume()
      }),
      (socket) => Effect.sync(() => socket.destroy())
    )
  const closing = (socket: Net.Socket) => TestClock.withLive(until(Effect.sync(() => socket.closed), Boolean))

  it.effect("give way at their limit, end at their deadline, and keep no caller out", () =>
    Effect.gen(function*() {
      const port = yield* listening()
      const sockets = yield* Effect.replicateEffect(silent(port.address), Limits.handshakesMax)
      yield* open(port)
      yield* closing(sockets[0]!)
      // An admitted connection does not count.
      yield* open(port)
      assert.strictEqual(port.admittedCount, 2)
      assert.lengthOf(sockets.filter(({ closed }) => closed), 1)
      yield* TestClock.adjust(Limits.handshakeMillis)
      yield* Effect.forEach(sockets, closing)
      assert.isEmpty(port.warnings)
    }))
})

describe("layerConfig", () => {
  const provider = (env: Record<string, string>) => ConfigProvider.layer(ConfigProvider.fromEnv({ env }))
  const configured = (env: Record<string, string>, defaults: Partial<Actors.Options> = {}) =>
    Layer.provide(Actors.layerConfig({ sharding, ...defaults }), provider(env))

  it.live("makes a runner with an address and a caller without one, and a variable wins over a default", () =>
    Effect.gen(function*() {
      const tls = yield* (yield* authority)("runner", "localhost")
      const port = yield* FreePorts.one
      const shared = {
        DKV_ACTORS_PREFIX: "shop",
        DKV_ACTORS_CA_FILE: tls.caFile,
        DKV_ACTORS_CERT_FILE: tls.certFile,
        DKV_ACTORS_KEY_FILE: tls.keyFile
      }
      const addresses = { DKV_ACTORS_ADDRESS: `localhost:${port}`, DKV_ACTORS_LISTEN_ADDRESS: `127.0.0.1:${port}` }
      yield* start(Layer.provideMerge(EchoLive, configured({ ...shared, ...addresses }, { prefix: "default/" })))
      const calling = [yield* start(configured(shared)), yield* caller({ prefix: "shop/", tls })]
      for (const { say } of calling) assert.strictEqual(yield* say("hello"), "hello")
      assert.strictEqual(yield* (yield* Client.Client).count({ prefix: "default/" }), 0)
    }).pipe(Effect.scoped, Effect.provide(member)))

  it.effect("reads times in both spellings, and the list of revoked certificates", () =>
    Effect.gen(function*() {
      const options = yield* Effect.provide(
        Options.config,
        provider({
          DKV_ACTORS_ADDRESS: "a:1",
          DKV_ACTORS_LEASE_TTL: "5s",
          DKV_ACTORS_RETAIN_REPLIES: "1m",
          DKV_ACTORS_RETAIN_IDEMPOTENCY_KEYS: "2 minutes",
          DKV_ACTORS_RETAIN_WORKFLOWS: "1h",
          DKV_ACTORS_CRL_FILE: "revoked.pem"
        })
      )
      const { leaseMillis, runner } = yield* Effect.fromResult(Options.check(options, true))
      assert.strictEqual(leaseMillis, 5000)
      assert.deepStrictEqual(
        runner?.retention,
        { replies: 60_000, idempotencyKeys: 120_000, workflows: 3_600_000 }
      )
      assert.strictEqual(options.tls?.crlFile, "revoked.pem")
    }))

  it.live("names what is wrong", () =>
    Effect.gen(function*() {
      const files = { DKV_ACTORS_CERT_FILE: "missing.pem", DKV_ACTORS_KEY_FILE: "missing.key" }
      const cases: ReadonlyArray<readonly [Record<string, string>, string]> = [
        [{ DKV_ACTORS_ADDRESS: "localhost" }, "write host:port"],
        [{ DKV_ACTORS_LEASE_TTL: "soon" }, "\"soon\" is no time"],
        [{ DKV_ACTORS_ADDRESS: "192.0.2.1:4000" }, "from other machines in plain text"],
        [{ DKV_ACTORS_ADDRESS: "192.0.2.1:4000", DKV_INSECURE: "true" }, "choose an address of this machine"],
        [files, "tls has no caFile"],
        [{ ...files, DKV_ACTORS_CA_FILE: "missing-ca.pem" }, "missing"]
      ]
      for (const [env, part] of cases) assert.include((yield* Effect.flip(start(configured(env)))).message, part)
    }).pipe(Effect.scoped, Effect.provide(member)))
})

describe("with the certificates of the cluster", () => {
  const cluster = Effect.gen(function*() {
    const ofMembers = yield* authority
    const ofClients = yield* authority
    const files = (tls: Client.TlsFiles) => ({ ...tls, trustedCaFile: tls.caFile })
    const forClients = { ...files(yield* ofClients("server")), clientCert: "required" as const }
    return { replica: { own: files(yield* ofMembers("peer")), forClients }, user: files(yield* ofClients("web")) }
  })

  const isAdmitted = ({ address }: { readonly address: Address.Address }, ...given: Parameters<typeof Tcp.make>) =>
    Effect.flatMap(Tcp.make(...given), ({ connect }) => connect(address, "secret")).pipe(
      Effect.flatMap(({ reader }) => Effect.isSuccess(reader)),
      Effect.provide(warningsInto([]))
    )

  it.live("replicas of neighbouring rounds of a move reach each other, from plain text and from separate certificates", () =>
    Effect.gen(function*() {
      const { replica } = yield* cluster
      const rounds = [undefined, ...(["accept", "dial", "require"] as const).map((mode) => ({ ...replica, mode }))]
      for (const before of [undefined, yield* (yield* authority)("runner")]) {
        const admitted = yield* Effect.forEach(
          rounds,
          (round) =>
            Effect.flatMap(
              listening(before, round),
              (port) => Effect.forEach(rounds, (from) => isAdmitted(port, before, true, from))
            )
        )
        assert.deepStrictEqual(admitted.map((row) => row.map(Number).join("")), ["1100", "1111", "1111", "0011"])
      }
    }))

  it.live("by default they are required outside loopback, and accepted on it", () =>
    Effect.gen(function*() {
      const { accepting, dialing } = yield* Security.make(undefined, true, {
        ...(yield* cluster).replica,
        mode: "byAddress"
      })
      const far = { host: "192.0.2.1", port: 3380 }
      const near = { host: "127.0.0.1", port: 3380 }
      for (const listen of [far, { host: "", port: 3380 }]) assert.isDefined(accepting(listen, undefined).refusal)
      assert.isUndefined(accepting(near, undefined).refusal)
      assert.isUndefined(dialing(near))
      for (const listen of [far, near]) assert.isDefined(accepting(listen, [dialing(far)!.protocol!]).tls)
    }))

  it.live("a user is admitted as by the member, and not as a replica", () =>
    Effect.gen(function*() {
      const { replica, user } = yield* cluster
      const mode = "require"
      const port = yield* listening(undefined, { ...replica, mode })
      const { trustedCaFile } = user
      assert.isTrue(yield* isAdmitted(port, undefined, false, { mode, own: user }))
      for (const own of [{ trustedCaFile }, { ...(yield* cluster).user, trustedCaFile }]) {
        assert.isFalse(yield* isAdmitted(port, undefined, false, { mode, own }))
      }
      const asReplica = { ...user, trustedCaFile: replica.own.trustedCaFile }
      assert.isFalse(yield* isAdmitted(port, undefined, true, { mode, own: asReplica }))
      const forClients = { ...replica.forClients, clientCert: "optional" as const }
      const lenient = yield* listening(undefined, { ...replica, forClients, mode })
      assert.isTrue(yield* isAdmitted(lenient, undefined, false, { mode, own: { trustedCaFile } }))
    }))
})

it.live.each(["localhost", "127.0.0.1"])(
  "the default address on loopback fits a certificate for %s",
  (host) =>
    Effect.gen(function*() {
      const tls = yield* (yield* authority)("runner", host)
      yield* runner({
        ...yield* DefaultAddress.beside({ peerAddress: "localhost:1", listenPeerAddress: ":1" }, tls),
        tls
      })
      assert.strictEqual(yield* (yield* caller({ tls })).say("hello"), "hello")
    }).pipe(Effect.scoped, Effect.provide(member))
)

it.live("the second worker of node:cluster fails to listen on the port of the first", () =>
  Effect.map(FreePorts.one, (port) => {
    const output = execFileSync(process.execPath, [Path.join(import.meta.dirname, "workers.ts"), String(port)])
    assert.match(String(output), /^listens\nthe runner cannot listen .* give each its own port$/)
  }))
