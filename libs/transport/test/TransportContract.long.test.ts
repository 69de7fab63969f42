import { Transport } from "@dkv/raft"
import { Limits, MemoryNetwork, PeerPort, PeerPortMemory, PeerTransport, TransportMemory } from "@dkv/transport"
import { PeerPortTcp } from "@dkv/transport/node"
import { PeerPortSsh } from "@dkv/transport/ssh"
import { Certificate } from "@dkv/tls"
import { describe, it } from "@effect/vitest"
import { Context, Effect, Layer, References } from "effect"
import type { Scope } from "effect"
import { TestClock } from "effect/testing"
import * as Fs from "node:fs"
import * as Os from "node:os"
import * as Path from "node:path"
import * as TransportContract from "@dkv/contracts/TransportContract"

const { announcing, cases } = TransportContract
type Subject = TransportContract.Subject

const { frameBytesMax } = Limits
const quiet = Effect.provideService(References.MinimumLogLevel, "None")
const virtualTick = TestClock.adjust("50 millis")

const memorySubject = (
  layerOf: (identity: PeerTransport.Identity, address: string) => Layer.Layer<
    Transport.Transport,
    Transport.TransportError,
    MemoryNetwork.MemoryNetwork
  >
): Effect.Effect<Subject, never, Scope.Scope> =>
  Effect.gen(function*() {
    const network = yield* Layer.build(MemoryNetwork.MemoryNetwork.layer)
    let made = 0
    return {
      frameBytesMax,
      tick: virtualTick,
      member: Effect.fnUntraced(function*({ at, clusterId, id }) {
        const address = at ?? `address-${++made}`
        const context = yield* Layer.build(layerOf({ clusterId, memberId: id }, address)).pipe(
          Effect.provideContext(network)
        )
        return { address, transport: Context.get(context, Transport.Transport) }
      })
    } satisfies Subject
  })

type Port = { readonly host: string; readonly port: number }

const socketSubject = (
  portOf: (at: Port) => Layer.Layer<PeerPort.PeerPort, Transport.TransportError>
): Subject => ({
  frameBytesMax,
  tick: Effect.sleep("5 millis"),
  member: Effect.fnUntraced(function*({ at, clusterId, id }) {
    const port = at === undefined ? 0 : Number(at.split(":")[1])
    const context = yield* Layer.build(
      PeerTransport.layer({ clusterId, memberId: id }).pipe(
        Layer.provideMerge(portOf({ host: "127.0.0.1", port }))
      )
    )
    return {
      address: Context.get(context, PeerPort.PeerPort).addresses[0]!,
      transport: Context.get(context, Transport.Transport)
    }
  })
})

const directory = Effect.acquireRelease(
  Effect.sync(() => Fs.mkdtempSync(Path.join(Os.tmpdir(), "dkv-contract-"))),
  (path) => Effect.sync(() => Fs.rmSync(path, { recursive: true }))
)

/** Each member has a socket file. */
const fileSubject = Effect.map(directory, (path): Subject => {
  let made = 0
  const any = socketSubject(PeerPortTcp.layer)
  return {
    ...any,
    member: Effect.fnUntraced(function*({ at, clusterId, id }) {
      const host = at ?? `unix:${path}/${++made}`
      const context = yield* Layer.build(
        PeerTransport.layer({ clusterId, memberId: id }).pipe(Layer.provide(PeerPortTcp.layer({ host, port: 0 })))
      )
      return { address: host, transport: Context.get(context, Transport.Transport) }
    })
  }
})

/** All members have the same certificate. */
const tlsSubject = Effect.gen(function*() {
  const path = yield* directory
  const authority = yield* Certificate.makeAuthority({ name: "members" })
  const member = yield* Certificate.issue(authority, { name: "a", hosts: ["127.0.0.1"], use: "both" })
  const write = (name: string, text: string) => {
    Fs.writeFileSync(`${path}/${name}`, text)
    return `${path}/${name}`
  }
  const tls = {
    certFile: write("a.pem", member.certificate),
    keyFile: write("a.key", member.key),
    trustedCaFile: write("ca.pem", authority.certificate)
  }
  return socketSubject((at) => PeerPortTcp.layer({ ...at, tls }))
})

/** All members have the same key. */
const sshSubject = Effect.map(
  directory,
  (path) => socketSubject((at) => PeerPortSsh.layer({ ...at, directory: path, keyType: "ed25519" }))
)

describe("TransportMemory", () => {
  const subject = memorySubject((identity, address) => TransportMemory.layer({ ...identity, address }))
  for (const { name, run } of [...cases, announcing]) it.effect(name, () => quiet(Effect.flatMap(subject, run)))
})

describe("PeerTransport over PeerPortMemory", () => {
  const subject = memorySubject((identity, address) =>
    PeerTransport.layer(identity).pipe(Layer.provide(PeerPortMemory.layer({ address })))
  )
  for (const { name, run } of [...cases, announcing]) it.effect(name, () => quiet(Effect.flatMap(subject, run)))
})

describe.each([
  ["PeerPortTcp", Effect.succeed(socketSubject(PeerPortTcp.layer))],
  ["PeerPortTcp with socket files", fileSubject],
  ["PeerPortTcp with TLS", tlsSubject],
  ["PeerPortSsh", sshSubject]
])("PeerTransport over %s", (_, subject) => {
  for (const { name, run } of [...cases, announcing]) {
    it.live(name, () => quiet(Effect.scoped(Effect.flatMap(subject, run))))
  }
})
