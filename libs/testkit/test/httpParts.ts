/** HTTP clients that send a path as it is written, and the ports that they call. */
import { Kv } from "@dkv/kv"
import { Address } from "@dkv/protocol"
import { RaftNode } from "@dkv/raft"
import { Apis, ClientPort, Gateways, HttpGateway, Limits, MemberInfo } from "@dkv/server"
import type { PortSecurity } from "@dkv/server"
import { describe, it } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"
import { execFile } from "node:child_process"
import { once } from "node:events"
import * as Http from "node:http"
import * as Http2 from "node:http2"
import * as Net from "node:net"
import { createInterface } from "node:readline"
import type { Readable } from "node:stream"
import { buffer } from "node:stream/consumers"
import { promisify } from "node:util"
import { info, node } from "./clientPortParts.ts"
import { served } from "../src/fixtures/TcpMember.ts"

export type Version = "1.1" | "2"
export type Web = Effect.Success<ReturnType<typeof webOf>>

export const webOf = Effect.fnUntraced(function*(address: string, version: Version = "1.1") {
  const agent = new Http.Agent({ keepAlive: true })
  let session: Http2.ClientHttp2Session | undefined
  yield* Effect.addFinalizer(() => Effect.sync(() => [agent.destroy(), session?.destroy()]))

  /** `line` is the method and the path. */
  const open = async (line: string, json?: unknown, more: Record<string, string> = {}) => {
    const [method, path] = line.split(" ")
    const sent = typeof json === "string" || json instanceof Uint8Array ? json : JSON.stringify(json) ?? ""
    const headers = { "content-length": Buffer.byteLength(sent), ...more }
    if (version === "1.1") {
      const [response] = await once(
        Http.request(`http://${address}`, { agent, method, path, headers }).end(sent),
        "response"
      )
      return { status: response.statusCode as number, headers: response.headers, body: response as Readable }
    }
    session ??= Http2.connect(`http://${address}`, { maxSessionMemory: 1000 })
    const { host = address, ...others } = headers as Http.OutgoingHttpHeaders
    const stream = session.request(
      { ":method": method, ":path": path, ":authority": host, ...others },
      { endStream: sent.length === 0 }
    )
    const [received] = await once(sent.length === 0 ? stream : stream.end(sent), "response")
    return { status: received[":status"] as number, headers: received, body: stream as Readable }
  }

  const ask = async (...request: Parameters<typeof open>) => {
    const { body, headers, status } = await open(...request)
    const bytes = await buffer(body)
    const isJson = bytes.length > 0 && headers["content-type"]?.includes("json")
    return { status, headers, bytes, json: isJson ? JSON.parse(String(bytes)) : undefined }
  }

  /** The JSON of a success. */
  const ok = async (...request: Parameters<typeof open>) => {
    const { bytes, json, status } = await ask(...request)
    if (status >= 300) throw new Error(`${request[0]}: ${status} ${bytes}`)
    return json
  }

  /** Returns a function that waits for the next server-sent event. After the end it returns undefined. */
  const watch = async (query: string, headers?: Record<string, string>) => {
    const { body } = await open(`GET /v1/watch?${query}`, undefined, headers)
    const lines = createInterface({ input: body }).on("error", () => {})[Symbol.asyncIterator]()
    return async (): Promise<any> => {
      const event: Record<string, string> = {}
      for (let line = await lines.next(); line.value; line = await lines.next()) {
        const [, name, value] = /^(\w+): (.*)$/.exec(line.value)!
        event[name!] = value!
      }
      return event.data && { event: event.event, id: event.id, ...JSON.parse(event.data) }
    }
  }

  return { ask, ok, open, watch, status: async (...request: Parameters<typeof open>) => (await ask(...request)).status }
})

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

/** The output of a program. */
export const run = async (program: string, ...args: ReadonlyArray<string>): Promise<string> =>
  (await promisify(execFile)(program, args, { env: { ...process.env, no_proxy: "*" } })).stdout
