/** The members and ports that tests call over HTTP. */
import { Kv } from "@dkv/kv"
import { Address } from "@dkv/protocol"
import { RaftNode } from "@dkv/raft"
import { Apis, ClientPort, Gateways, HttpGateway, Limits, MemberInfo } from "@dkv/server"
import type { PortSecurity } from "@dkv/server"
import { describe, it } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"
import * as Net from "node:net"
import { buffer } from "node:stream/consumers"
import { info, node } from "./Ports.ts"
import { served } from "@dkv/fixtures/TcpMember"
import { type Web, webOf } from "@dkv/testing/Web"

type Test = (name: string, body: (web: Web, address: string) => Promise<void>) => void

/** Defines tests that each get a member of their own, once for each version of HTTP. */
export const onBothVersions = (define: (test: Test) => void): void =>
  void describe.each(["1.1", "2"] as const)(
    "over HTTP/%s",
    (version) =>
      define((name, body) =>
        it.live(name, () =>
          Effect.gen(function*() {
            const address = yield* served
            const web = yield* webOf(address, version)
            yield* Effect.promise(() => body(web, address))
          }))
      )
  )

/** Sends the head of one request, and returns all that arrives until the connection ends, a character for each byte. */
export const exchange = async (address: string, head: string): Promise<string> => {
  const socket = Net.connect(Number(address.split(":")[1]), "127.0.0.1")
  socket.write(`${head}\r\n\r\n`)
  return (await buffer(socket)).toString("latin1")
}

/** A port with all HTTP interfaces, composed as in a member, over a store that the test controls. */
export const portOver = Effect.fnUntraced(function*(
  { connectionsMax = Limits.connectionsMax, kv, origins = [], tls }: {
    readonly kv: Partial<Kv.Kv["Service"]>
    readonly origins?: ReadonlyArray<string>
    readonly connectionsMax?: number
    readonly tls?: PortSecurity.Options
  }
) {
  const gateways = Layer.mergeAll(Apis.layer, HttpGateway.layer).pipe(
    Layer.provide([
      Layer.succeed(Kv.Kv, { write: () => Effect.never, read: () => Effect.never, ...kv }),
      Layer.succeed(RaftNode.RaftNode, node),
      Layer.succeed(MemberInfo.MemberInfo, info),
      Layer.succeed(Apis.AllowedOrigins, { origins, addresses: [] })
    ]),
    Layer.provideMerge(Gateways.Gateways.layer)
  )
  const layer = Layer.provide(ClientPort.layer({ address: "127.0.0.1:0", connectionsMax, tls }), gateways)
  const port = Context.get(yield* Layer.build(layer), ClientPort.ClientPort)
  return { port, address: Address.format(port.addresses[0]!) }
})

export const asJson = { "content-type": "application/json" }
