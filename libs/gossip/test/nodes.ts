/** Members on memory layers, with the test clock and a wire that tests can watch and cut. */
import { MemoryStorage, Storage } from "@dkv/storage"
import { Context, Effect, Exit, Layer, Option, Queue, Scope, Stream } from "effect"
import { TestClock } from "effect/testing"
import * as GossipClient from "../src/client/GossipClient.ts"
import { Calls } from "../src/control/Calls.ts"
import * as LocalCalls from "../src/control/LocalCalls.ts"
import type { GossipError } from "../src/GossipError.ts"
import * as Signatures from "../src/grants/Signatures.ts"
import * as Value from "../src/grants/Value.ts"
import { Members } from "../src/members/Members.ts"
import * as AntiEntropy from "../src/sync/AntiEntropy.ts"
import * as Sessions from "../src/sync/Sessions.ts"
import * as Replica from "../src/tree/Replica.ts"
import { type Channel, type Peer, Wire, WireError } from "../src/wire/Wire.ts"
import { root, start } from "./signing.ts"

/** A name is also an address. Mutable. */
export class Wires {
  readonly packets: Array<{ from: string; to: string; type: number }> = []
  readonly dials: Array<string> = []
  readonly servers = new Map<string, (channel: Channel) => Effect.Effect<unknown>>()
  readonly receivers = new Map<string, (from: Peer, payload: Uint8Array) => void>()
  channelBytes = 0
  /** The speed of each channel. */
  bytesPerMilli = Infinity
  isCut = (): boolean => false

  of(name: string): Wire["Service"] {
    const self = { name, address: name }
    return {
      self,
      send: (to, _, payload) => {
        this.packets.push({ from: name, to, type: payload[0]! })
        if (!this.isCut()) this.receivers.get(to)?.(self, payload)
      },
      onPacket: (_, handle) => Effect.sync(() => void this.receivers.set(name, handle)),
      onChannel: (_, handle) =>
        Effect.sync(() => void this.servers.set(name, (channel) => Effect.ignore(handle(channel)))),
      dial: (to) =>
        Effect.gen({ self: this }, function*() {
          this.dials.push(to)
          const [there, back] = [yield* Queue.make<Uint8Array>(), yield* Queue.make<Uint8Array>()]
          yield* Effect.forkScoped(this.servers.get(to)?.(this.channel(name, back, there)) ?? Effect.void)
          return this.channel(to, there, back)
        })
    }
  }

  private channel(peer: string, out: Queue.Queue<Uint8Array>, into: Queue.Queue<Uint8Array>): Channel {
    return {
      peer,
      receive: Effect.tap(
        Queue.take(into),
        ({ length }) =>
          this.bytesPerMilli === Infinity ? Effect.void : Effect.sleep(Math.ceil(length / this.bytesPerMilli))
      ),
      send: (message) =>
        Effect.suspend(() => {
          this.channelBytes += message.length
          return this.isCut() ? new WireError({ message: "cut" }) : Effect.asVoid(Queue.offer(out, message))
        })
    }
  }
}

export interface Options {
  readonly name?: string
  readonly wires?: Wires
  /** Distances by name. With them, the member gossips. */
  readonly peers?: Readonly<Record<string, number>>
  readonly storage?: Storage.Storage["Service"]
  readonly signatures?: Layer.Layer<Signatures.Signatures>
}

export const memory = Effect.suspend(() => MemoryStorage.makeOf(MemoryStorage.makeMedium()))

export const node = Effect.fnUntraced(
  function*({ name = "a", peers, signatures, storage, wires = new Wires() }: Options = {}) {
    yield* Effect.clockWith((clock) => clock.currentTimeMillisUnsafe() === 0 ? TestClock.setTime(start) : Effect.void)
    const stored = storage ?? (yield* memory)
    const scope = yield* Scope.fork(yield* Effect.scope)
    const members = Layer.mock(Members, {
      peers: () => Object.keys(peers ?? {}).map((name) => ({ name, address: name })),
      distanceMillis: (name) => peers?.[name]
    })
    const context = yield* GossipClient.layerLocal(root.publicKey).pipe(
      Layer.provideMerge(LocalCalls.layer),
      Layer.provide(peers === undefined ? Layer.empty : Layer.provide(AntiEntropy.layer, members)),
      Layer.provideMerge(Sessions.layer),
      Layer.provideMerge(Replica.layer(root.publicKey)),
      Layer.provide([
        Layer.succeed(Wire, wires.of(name)),
        Layer.succeed(Storage.Storage, stored),
        signatures ?? Signatures.layerInline
      ]),
      Layer.fresh,
      Layer.buildWithScope(scope)
    )
    const client = Context.get(context, GossipClient.GossipClient)
    const calls = Context.get(context, Calls)
    const replica = Context.get(context, Replica.Replica)
    return {
      client,
      calls,
      replica,
      storage: stored,
      sessions: Context.get(context, Sessions.Sessions),
      stop: Scope.close(scope, Exit.void),
      put: (value: Parameters<typeof calls.putTransaction>[0]) => outcome(calls.putTransaction(value)),
      read: (key: string) => Effect.map(client.get(key), (found) => text(Option.getOrUndefined(found)?.value)),
      /** Unsigned values of the root, for a member with `trusting`. */
      fill: Effect.fnUntraced(function*(prefix: string, count: number, time: number = start) {
        for (let from = 0; from < count; from += 250) {
          const values = Array.from(
            { length: Math.min(250, count - from) },
            (_, at) =>
              Value.make(
                { key: `${prefix}/${from + at}`, value: Buffer.from("v"), time },
                root.publicKey.id,
                Buffer.alloc(64)
              )
          )
          yield* replica.offer({ sender: "test", origin: "client", rules: [], values })
        }
      })
    }
  }
)

/** For tests with very many values. */
export const trusting = Layer.succeed(Signatures.Signatures, {
  verify: (claims) => Effect.succeed(claims.map(() => true))
})

export const text = (bytes: Uint8Array | undefined): string | undefined => bytes && Buffer.from(bytes).toString()

export const outcome = <A>(call: Effect.Effect<A, GossipError>): Effect.Effect<GossipError["reason"] | "ok"> =>
  Effect.match(call, { onSuccess: () => "ok" as const, onFailure: ({ reason }) => reason })

/** Lets the other fibers run. */
export const settle = Effect.repeat(Effect.yieldNow, { times: 100 })

export const pass = (millis: number) =>
  Effect.andThen(settle, Effect.repeat(Effect.andThen(TestClock.adjust(100), settle), { times: millis / 100 - 1 }))

/** Reads a stream in the background. The result takes what has come since its last use. */
export const record = Effect.fnUntraced(function*<A, E>(stream: Stream.Stream<A, E>) {
  const items: Array<A> = []
  const fiber = yield* Effect.forkScoped(Stream.runForEach(stream, (item) => Effect.sync(() => items.push(item))))
  yield* settle
  return { fiber, next: Effect.map(settle, () => items.splice(0)) }
})
