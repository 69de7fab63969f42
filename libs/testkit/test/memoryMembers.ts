/** Complete members in this process, and clients whose connections a test can count, refuse and cut. */
import { Client, Connector } from "@dkv/client"
import { Kv } from "@dkv/kv"
import { Dkv, MemoryParts } from "@dkv/member"
import { Hello, Loopback } from "@dkv/protocol"
import type { Admin } from "@dkv/protocol"
import { ClientPort, Logins } from "@dkv/server"
import { MemoryNetwork } from "@dkv/transport"
import { Context, Deferred, Effect, Exit, Fiber, Layer, Logger, Queue, Random, Scope } from "effect"
import { Socket } from "effect/socket"
import { TestClock } from "effect/testing"

export type Service = Client.Client["Service"]

interface Member {
  readonly client: Service
  readonly kv: Kv.Kv["Service"]
}

export const world = Layer.mergeAll(MemoryNetwork.MemoryNetwork.layer, Loopback.Loopback.layer, Logger.layer([]))

/** Starts a member of a cluster of `names`, without data. Its name is its address for clients, unless it has a `port` of TCP. */
export const start = Effect.fnUntraced(function*(name: string, names: ReadonlyArray<string> = [name], port?: number) {
  const addresses = { clientAddress: name, peerAddress: `${name}:2380` }
  const initialCluster = names.map((name) => ({ name, peerAddress: `${name}:2380` }))
  const layer = Dkv.layer(
    { name, initialCluster, ...addresses },
    {
      ...MemoryParts.make(addresses),
      ...port !== undefined && { clientPort: Layer.orDie(ClientPort.layer({ address: `127.0.0.1:${port}` })) },
      opensWhileWaiting: true
    }
  )
  const scope = yield* Scope.fork(yield* Effect.scope)
  const fiber = yield* Effect.forkIn(Layer.buildWithScope(Layer.fresh(layer), scope), scope)
  const ready = Effect.map(Fiber.join(fiber), (context) => ({
    client: Context.get(context, Client.Client),
    dkv: Context.get(context, Dkv.Dkv),
    kv: Context.get(context, Kv.Kv)
  }))
  return { ready, stop: Scope.close(scope, Exit.void) }
})

export interface Line {
  readonly endpoint: string
  readonly kind: Hello.Kind
  isOpen: boolean
  /** What the member sends is held back. */
  isDeaf: boolean
  readonly cut: () => void
}

/** A client in a scope of its own. `lines` has all its connections; `refused` the kinds that cannot be opened now;
 * new connections to the endpoints in `deaf` are deaf. Answers take `delayMillis`, and the members in `older` get a hello of protocol version 2. */
export const connect = Effect.fnUntraced(function*(
  options: Client.Options,
  { delayMillis = 0, older = [] }: { readonly delayMillis?: number; readonly older?: ReadonlyArray<string> } = {}
) {
  const loopback = yield* Loopback.Loopback
  const lines: Array<Line> = []
  const refused = new Set<Hello.Kind>()
  const deaf = new Set<string>()
  const broken = new Socket.SocketError({ reason: new Socket.SocketCloseError({ code: 1006 }) })
  const watched = (endpoint: string): Socket.Socket => {
    const socket = loopback.connect(endpoint)
    const cut = Deferred.makeUnsafe<never, Socket.SocketError>()
    let line: Line | undefined
    const mayPass = (chunk: unknown): boolean => {
      if (line !== undefined) return true
      const kind = Hello.sniff(chunk as Uint8Array) as Hello.Kind
      if (refused.has(kind)) return false
      if (older.includes(endpoint)) (chunk as Uint8Array)[5] = 2
      const isDeaf = deaf.has(endpoint)
      lines.push(
        line = { endpoint, kind, isOpen: true, isDeaf, cut: () => Deferred.doneUnsafe(cut, Exit.fail(broken)) }
      )
      return true
    }
    return Socket.make({
      reader: Effect.gen(function*() {
        const reader = yield* socket.reader
        yield* Effect.addFinalizer(() => Effect.sync(() => line && (line.isOpen = false)))
        const arrived = yield* Queue.unbounded<Effect.Success<typeof reader.pull>, Socket.SocketError>()
        const delayed = Effect.flatMap(
          reader.pull,
          (chunks) => Effect.forkChild(Effect.delay(Queue.offer(arrived, chunks), delayMillis))
        )
        if (delayMillis > 0) {
          yield* Effect.forkScoped(Effect.catch(Effect.forever(delayed), (error) => Queue.fail(arrived, error)))
        }
        const heard = Effect.whileLoop({ while: () => line?.isDeaf === true, body: () => Effect.sleep(100), step() {} })
        const pull = Effect.tap(delayMillis > 0 ? Queue.take(arrived) : reader.pull, heard)
        return { ...reader, pull: Effect.raceFirst(Deferred.await(cut), pull) }
      }),
      writer: Effect.map(socket.writer, (writer) => ({
        ...writer,
        write: (chunk) => mayPass(chunk) ? writer.write(chunk) : Effect.fail(broken)
      }))
    })
  }
  const connector = Layer.succeed(Connector, { connect: (endpoint) => Effect.sync(() => watched(endpoint)) })
  const scope = yield* Scope.fork(yield* Effect.scope)
  const context = yield* Layer.buildWithScope(Layer.provide(Client.layerConnector(options), connector), scope)
  const open = (kind?: Hello.Kind) => lines.filter((line) => line.isOpen && (kind ?? line.kind) === line.kind)
  const client = Context.get(context, Client.Client)
  return { client, close: Scope.close(scope, Exit.void), deaf, lines, open, refused }
})

/** Runs a test in virtual time, which passes by itself. */
export const inVirtualTime = <A, E>(
  test: Effect.Effect<A, E, Scope.Scope | Layer.Success<typeof world>>,
  secondsMax = 600
): Effect.Effect<A, E> =>
  Effect.gen(function*() {
    const fiber = yield* Effect.forkChild(Random.withSeed(Effect.provide(Effect.scoped(test), world), 1))
    for (let millis = 0; fiber.pollUnsafe() === undefined; millis += 25) {
      if (millis > secondsMax * 1000) return yield* Effect.die(`the test has not ended within ${secondsMax} s`)
      yield* TestClock.adjust(25)
      for (let turn = 0; turn < 20; turn++) yield* Effect.yieldNow
    }
    return yield* Fiber.join(fiber)
  })

export const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)

export const everything: Admin.Permission = { kind: "readwrite", key: Uint8Array.of(0), end: Uint8Array.of(0) }

/** Turns authorization on. The user `ann` has the role `all`, and a token. */
export const secure = Effect.fnUntraced(function*(member: Member) {
  const changes: ReadonlyArray<Admin.AccessChange> = [
    { _tag: "AddUser", user: "root", password: "" },
    { _tag: "GrantRole", user: "root", role: "root" },
    { _tag: "AddUser", user: "ann", password: "" },
    { _tag: "AddRole", role: "all" },
    { _tag: "GrantPermission", role: "all", permission: everything },
    { _tag: "GrantRole", user: "ann", role: "all" },
    { _tag: "Enable" }
  ]
  for (const change of changes) yield* member.client.changeAccess(change)
  return yield* tokenOfAnn(member, 1)
})

export const tokenOfAnn = Effect.fnUntraced(function*({ kv }: Member, byte: number) {
  const token = new Uint8Array(32).fill(byte)
  const login = { _tag: "Login", user: "ann", digest: Logins.digestOf(token), hash: "", ttlMillis: 3_600_000 } as const
  yield* kv.accounts!.change(login, { timeoutMillis: 5000 })
  return { token }
})
