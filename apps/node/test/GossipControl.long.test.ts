import { create, createFileRegistry, fromBinary } from "@bufbuild/protobuf"
import { FileDescriptorProtoSchema, FileDescriptorSetSchema } from "@bufbuild/protobuf/wkt"
import type { DescMethod } from "@bufbuild/protobuf"
import { RemoteCalls, Rule, Value } from "@dkv/gossip/client"
import { ControlPort, GossipNode } from "@dkv/gossip/node"
import { GrpcHealth, GrpcReflection, Message } from "@dkv/http2"
import { DkvNode } from "@dkv/member/node"
import { assert, describe, it } from "@effect/vitest"
import * as GrpcJs from "@grpc/grpc-js"
import { Clock, Effect, Fiber, Layer, Logger, Result, Schedule, Stream } from "effect"
import { once } from "node:events"
import * as Fs from "node:fs"
import * as Net from "node:net"
import { clientOf, keys, place, printed, stop } from "./Gossip.ts"
import { logged } from "./Process.ts"

const { friend, root } = keys
const quiet = Effect.provide(Logger.layer([]))

describe.concurrent("the control port", () => {
  it.live("grpc-js finds the eight calls by reflection, and uses each", () =>
    Effect.gen(function*() {
      const { agent, control, serve } = yield* place
      yield* serve(agent)
      const grpc = new GrpcJs.Client(`127.0.0.1:${control}`, GrpcJs.credentials.createInsecure(), {
        "grpc.enable_http_proxy": 0
      })
      yield* Effect.addFinalizer(() => Effect.sync(() => grpc.close()))
      const first = (method: DescMethod | undefined, request: any) =>
        Effect.callback<any>((resume) => {
          const call = grpc.makeServerStreamRequest(
            Message.pathOf(method!),
            (message) => Buffer.from(Message.encode(method!.input, message)),
            (bytes) => fromBinary(method!.output, bytes),
            request
          )
          call.on("data", (answer) => resume(Effect.succeed(answer))).on("error", (error) => resume(Effect.die(error)))
        })
      assert.strictEqual((yield* first(GrpcHealth.Health.method.check, {})).status, GrpcHealth.Serving.SERVING)
      const { messageResponse } = yield* first(GrpcReflection.ServerReflection.method.serverReflectionInfo, {
        messageRequest: { case: "fileContainingSymbol", value: "ctl.ControlService" }
      })
      const file = [fromBinary(FileDescriptorProtoSchema, messageResponse.value.fileDescriptorProto[0])]
      const { method } = createFileRegistry(create(FileDescriptorSetSchema, { file })).getService("ctl.ControlService")!

      const [key, value] = ["/a", Buffer.from("1")]
      const issue = { root: root.publicKey, issuer: root, time: yield* Clock.currentTimeMillis }
      const grant = Result.getOrThrow(Rule.grant(issue, { holder: friend.publicKey, pattern: key }))
      yield* first(method.putGrant, { pool: { signedGrants: [grant] } })
      assert.lengthOf((yield* first(method.getGrants, {})).grants, 1)
      const { transaction } = yield* first(method.buildTransaction, {
        entityPublicKey: friend.publicKey.der,
        key,
        value
      })
      const { verification } = transaction
      const time = Number(verification.timestamp)
      verification.valueSignature =
        Result.getOrThrow(Value.sign(root.publicKey, friend, { key, value, time })).signature
      yield* first(method.putTransaction, { transaction })
      assert.isTrue(value.equals((yield* first(method.getKey, { key })).transaction.value))
      assert.strictEqual((yield* first(method.listKeys, { filter: ["/*"], maxKeys: 1 })).key, key)
      assert.strictEqual((yield* first(method.subscribeKeyVer, { key })).verification.timestamp, BigInt(time))
      yield* first(method.putRevocation, { revocation: Result.getOrThrow(Rule.revocation(issue, grant)) })
      assert.isUndefined((yield* first(method.getKey, { key })).transaction)
    }))

  it.effect("control is on loopback by default, and any other address needs TLS and logins", () =>
    Effect.gen(function*() {
      assert.deepEqual(yield* ControlPort.check({}), { host: "127.0.0.1", port: 9022, isOpen: false })
      const tls = { certFile: "cert", keyFile: "key" }
      for (const address of [":9022", "0.0.0.0:9022", "[::]:9022"]) {
        for (const half of [{}, { tls }, { logins: () => () => Effect.never }]) {
          assert.include((yield* Effect.flip(ControlPort.check({ address, ...half }))).message, "needs TLS and a login")
        }
        assert.isTrue((yield* ControlPort.check({ address, tls: { ...tls, trustedCaFile: "ca" } })).isOpen)
      }
    }))

  it.live("an agent with TLS admits only trusted certificates, and a revocation ends a watch", () =>
    Effect.gen(function*() {
      const { agent, port, run, serve, start } = yield* place
      yield* run("dkvctl cert create a=127.0.0.1")
      yield* run("dkvctl cert user ann")
      yield* run("dkvctl cert revoke certs/a/server.pem")
      yield* run("dkvctl cert revoke certs/root/client.pem")
      yield* serve(`${agent} --certs-dir certs/a --crl-file certs/client-revoked.pem`)
      const watch = yield* start("dkvctl gossip watch /a --certs-dir certs/ann")
      yield* printed(watch, /UNSET/)
      yield* run(`dkvctl gossip sync ${port} --certs-dir certs/ann`, 1, /only the user root/)
      yield* run("dkvctl cert revoke certs/ann/client.pem")
      yield* run("dkvctl gossip status", 1, /only TLS/)
      yield* run("dkvctl gossip status --cacert certs/ann/ca.pem", 1, /only clients with a certificate/)
      yield* run("dkvctl gossip status --cacert certs/ann/ca.pem --crl-file certs/client-revoked.pem", 1, /was revoked/)
      yield* logged(watch, /refuses the client: its certificate was revoked/)
    }))

  it.live("the open address of a member admits only users, and a watch ends with its login", () =>
    Effect.gen(function*() {
      const { client: plain, control, path, port, ports, run, start } = yield* place
      yield* run("dkvctl cert create a=127.0.0.1")
      const options = {
        name: "a",
        listenPeerAddress: `127.0.0.1:${ports[0]}`,
        listenClientAddress: `127.0.0.1:${ports[1]}`,
        clientTls: {
          certFile: path("certs/a/server.pem"),
          keyFile: path("certs/a/server.key"),
          trustedCaFile: path("certs/a/client-ca.pem"),
          clientCert: "optional",
          mode: "accept"
        },
        gossip: {
          root: root.publicKey,
          listenAddress: `127.0.0.1:${port}`,
          controlAddress: `127.0.0.1:${control}`,
          isControlOpen: true
        }
      } as const
      const tls = { ca: Fs.readFileSync(path("certs/root/ca.pem")) }
      const refusal = (authorization?: string) =>
        Effect.scoped(Effect.flatMap(clientOf(control, { tls, authorization }), ({ status }) => Effect.flip(status)))

      const initialCluster = ["a", "b"].map((name, at) => ({ name, peerAddress: `127.0.0.1:${ports[2 * at]}` }))
      const waiting = yield* Effect.forkScoped(
        Layer.launch(DkvNode.layer({ ...options, initialCluster, dataDirectory: path("waiting") }))
      )
      yield* Effect.repeat(refusal(), {
        until: ({ message }) => message.includes("does not have the users"),
        schedule: Schedule.spaced(20)
      })
      yield* Fiber.interrupt(waiting)

      yield* Layer.build(DkvNode.layer({ ...options, dataDirectory: path("data") }))
      assert.include((yield* Effect.flip(plain.status)).message, "only TLS")
      assert.strictEqual((yield* refusal()).reason, "Unauthenticated")
      yield* run("dkvctl gossip status --certs-dir certs/root", 1, /run dkvctl auth enable/)
      yield* run("dkvctl user add ann --timeout 30s", 0, /^/, { input: "a-long-secret" })
      yield* run("dkvctl user add root", 0, /^/, { input: "a-long-secret" })
      yield* run("dkvctl user grant-role root root")
      yield* run("dkvctl auth enable --certs-dir certs/root")
      assert.strictEqual((yield* refusal()).reason, "Unauthenticated")
      yield* run("dkvctl cert user ann")
      assert.strictEqual((yield* refusal(`Basic ${btoa("ann:wrong")}`)).reason, "Unauthenticated")
      const token = yield* run("dkvctl login --user ann:a-long-secret")
      const ctl = "dkvctl gossip --cacert certs/root/ca.pem"
      yield* run(`${ctl} set /a 1 --as root --login-token ${token}`)
      yield* run(`${ctl} sync ${port} --certs-dir certs/ann`, 1, /needs the role root/)
      const watch = yield* start(`${ctl} watch /a --user ann:a-long-secret`)
      yield* printed(watch, /PUT/)
      const calls = yield* RemoteCalls.make({
        host: "127.0.0.1",
        port: control,
        tls,
        authorization: `Bearer ${token.trim()}`
      })
      const ended = yield* Effect.flip(
        Stream.runForEach(calls.subscribeKeyVer("/a"), () => run("dkvctl user delete ann --certs-dir certs/root"))
      )
      assert.strictEqual(ended.reason, "Unauthenticated")
      yield* logged(watch, /has ended/)
    }).pipe(Effect.scoped, quiet))

  it.live("on loopback, a member asks for a login once authorization is on, also while it restarts", () =>
    Effect.gen(function*() {
      const { client, control, member, run, serve, start } = yield* place
      const first = yield* serve(member)
      yield* logged(first, /serving clients/)
      const authorization = `Basic ${btoa("root:a-long-secret")}`
      const calls = yield* RemoteCalls.make({ host: "127.0.0.1", port: control, authorization })
      const watch = yield* Effect.tap(Stream.toPull(calls.subscribeKeyVer("/a")), (pull) => pull)
      yield* run("dkvctl user add root --timeout 30s", 0, /^/, { input: "a-long-secret" })
      yield* run("dkvctl user grant-role root root")
      yield* client.status
      yield* run("dkvctl auth enable --user root:a-long-secret")
      assert.strictEqual((yield* Effect.flip(client.status)).reason, "Unauthenticated")
      // Clients repeat the watch after this reason, and its login is then checked.
      assert.propertyVal(yield* Effect.flip(watch), "reason", "Unavailable")
      yield* run("dkvctl gossip status --user root:a-long-secret")
      const restart = Effect.gen(function*() {
        yield* stop(first, "SIGTERM")
        yield* logged(yield* start(member), /serving clients/)
      })
      yield* Effect.raceFirst(restart, Effect.repeat(Effect.flip(client.status), Schedule.spaced(5)))
      yield* run("dkvctl auth disable --user root:a-long-secret")
      yield* client.status
    }))

  it.live("on loopback, a new member refuses all calls while it joins a cluster that may have users", () =>
    Effect.gen(function*() {
      const { client, member, ports, serve } = yield* place
      yield* serve(`${member} --name b --initial-cluster b=127.0.0.1:${ports[0]} --join 127.0.0.1:${ports[2]}`)
      assert.include((yield* Effect.flip(client.status)).message, "does not have the users")
    }))

  it.live("a silent connection makes room for a client, and a client keeps its place", () =>
    Effect.gen(function*() {
      const { client, control, path } = yield* place
      yield* Layer.build(GossipNode.layerManual({
        directory: path("data"),
        root: root.publicKey,
        listenAddress: "127.0.0.1:0",
        control: { address: `127.0.0.1:${control}`, connectionsMax: 1 }
      }))
      const silent = Net.connect(control, "127.0.0.1").resume()
      const closed = once(silent, "close")
      yield* Effect.all([Effect.promise(() => once(silent, "connect")), client.status, Effect.promise(() => closed)])
      assert.strictEqual((yield* Effect.flip((yield* clientOf(control)).status)).reason, "Unavailable")
      yield* client.status
    }).pipe(Effect.scoped, quiet))
})
