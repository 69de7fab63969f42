import { Client } from "@dkv/client"
import { DkvNode } from "@dkv/member/node"
import { Handshake, PeerPort } from "@dkv/transport"
import { PeerPortTcp } from "@dkv/transport/node"
import type { PeerTls } from "@dkv/transport/node"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Layer, Option } from "effect"
import * as Net from "node:net"
import { text } from "node:stream/consumers"
import { certified, eventually, fast, freeAddress, quiet, shareSshKeys, temporary } from "../Durable.ts"

const start = (root: string, name: string, address: string, options: Partial<DkvNode.Options>) =>
  Layer.build(Layer.fresh(DkvNode.layer({
    ...fast,
    name,
    dataDirectory: `${root}/${name}`,
    peerAddress: address,
    listenPeerAddress: address,
    listenClientAddress: address,
    ...options
  })))

const connect = (address: string, files?: Partial<PeerTls.Options>) =>
  Effect.map(
    Layer.build(Client.layer({ endpoints: [address], tls: files && { ...files, caFile: files.trustedCaFile } })),
    Context.get(Client.Client)
  )

/** Closes its sending side after the request, as `nc -N` does. */
const httpGet = (address: string, path: string) =>
  Effect.tryPromise(() =>
    text(
      Net.connect(Number(address.split(":")[1]), "127.0.0.1").end(`GET ${path} HTTP/1.1\r\nHost: ${address}\r\n\r\n`)
    )
  )

describe("members and clients on one port", { timeout: 60_000 }, () => {
  for (const security of ["no encryption", "TLS", "SSH"]) {
    it.live(`one port carries replication, joins and clients, with ${security}`, () =>
      Effect.gen(function*() {
        const root = yield* temporary
        const [a, b, more] = yield* Effect.all([freeAddress, freeAddress, freeAddress])
        const peerTls = security === "TLS" ? yield* certified(root, "members") : undefined
        const clientTls = security === "TLS" ? yield* certified(root, "clients") : undefined
        const peerSsh = security === "SSH" ? { directory: `${root}/ssh` } : undefined
        if (peerSsh !== undefined) yield* shareSshKeys([peerSsh.directory])
        yield* start(root, "a", a, { peerTls, clientTls, peerSsh })
        yield* start(root, "b", b, { peerTls, clientTls, peerSsh, join: [a], moreClientAddresses: [more] })
        yield* (yield* connect(a, clientTls)).put("k", "v")
        for (const address of [b, more]) {
          const client = yield* connect(address, clientTls)
          yield* eventually(client.getString("k", { consistency: "stale" }), Option.contains("v"))
          assert.sameMembers((yield* client.members()).members.map(({ peerAddress }) => peerAddress), [a, b])
          assert.match(yield* httpGet(address, "/livez"), security === "TLS" ? /accepts only TLS/ : /^HTTP\/1.1 200/)
        }
      }).pipe(quiet))
  }

  it.live("only a certificate for members gets through to replication, and it is no user", () =>
    Effect.gen(function*() {
      const root = yield* temporary
      const address = yield* freeAddress
      const [peerTls, clientTls] = yield* Effect.all([certified(root, "members"), certified(root, "clients")])
      yield* start(root, "a", address, { peerTls, clientTls })
      const id = Handshake.unknownId
      const asMember = (kind: Handshake.Kind, tls?: PeerTls.Options) =>
        Effect.flatMap(PeerPort.PeerPort, (port) => port.dial(address, { kind, clusterId: id, from: id, to: id })).pipe(
          Effect.scoped,
          Effect.match({ onSuccess: () => "accepted", onFailure: ({ message, refusal }) => refusal ?? message }),
          Effect.provide(PeerPortTcp.layer({ host: "127.0.0.1", port: 0, tls }))
        )
      assert.strictEqual(yield* asMember("control", peerTls), "accepted")
      for (const kind of ["raft", "bulk", "control"] as const) {
        assert.strictEqual(yield* asMember(kind), "Untrusted")
        assert.strictEqual(yield* asMember(kind, { ...clientTls, trustedCaFile: peerTls.trustedCaFile }), "Untrusted")
      }
      yield* (yield* connect(address, clientTls)).put("k", "v")
      const member = yield* connect(address, { ...peerTls, trustedCaFile: clientTls.trustedCaFile })
      assert.match((yield* Effect.flip(member.get("k"))).message, /refuses the client/)
    }).pipe(quiet))

  it.live("the port for probes answers without TLS before and after the founding, and serves no keys", () =>
    Effect.gen(function*() {
      const root = yield* temporary
      const [a, b, health] = yield* Effect.all([freeAddress, freeAddress, freeAddress])
      const initialCluster = [{ name: "a", peerAddress: a }, { name: "b", peerAddress: b }]
      const clientTls = yield* certified(root, "clients")
      yield* Effect.forkScoped(start(root, "a", a, { initialCluster, clientTls, listenHealthAddress: health }))
      assert.match(yield* eventually(httpGet(health, "/livez")), /^HTTP\/1.1 200/)
      assert.match(yield* httpGet(health, "/readyz"), /^HTTP\/1.1 503/)
      yield* start(root, "b", b, { initialCluster })
      yield* eventually(httpGet(health, "/readyz"), (answer) => answer.startsWith("HTTP/1.1 200"))
      yield* (yield* connect(a, clientTls)).put("k", "v")
      assert.match(yield* httpGet(health, "/key/k"), /^HTTP\/1.1 40[34]/)
      assert.match((yield* Effect.flip((yield* connect(health)).get("k"))).message, /only health checks/)
    }).pipe(quiet))
})
