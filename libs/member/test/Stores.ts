/** Three members with their stores, under virtual time. A member can be killed, and start again. */
import { Client, Store } from "@dkv/client"
import type { StoreError } from "@dkv/client"
import { Loopback } from "@dkv/protocol"
import { Context, Effect, Exit, Layer, Queue, Scope, Stream } from "effect"
import type { Options } from "../src/Dkv.ts"
import { listOf, makeDisk, names, passing, peers, services, world } from "./Members.ts"
import type { Disk } from "./Members.ts"

export type Service = Store.Store["Service"]

/** Runs a test, and closes its scope, while virtual time passes. */
export const virtual = <A, E>(test: Effect.Effect<A, E, Scope.Scope>): Effect.Effect<A, E> =>
  passing(Effect.scoped(test), 1000)

export const storeOf = (client: Client.Client["Service"]): Effect.Effect<Service, never, Scope.Scope> =>
  Effect.provideService(Store.make, Client.Client, client)

export const three = Effect.fnUntraced(
  function*(
    disks: ReadonlyArray<Disk> = names.map(makeDisk),
    options: Pick<Options, "heartbeatInterval" | "electionTimeout" | "logMaxBytes" | "logRetainEntries"> = {}
  ) {
    const { loopback, network, start } = yield* world
    const open = Effect.fnUntraced(function*(at: number) {
      const member = yield* start(names[at]!, listOf(names), { ...options, disk: disks[at]! })
      const stop = Scope.close(member.scope, Exit.void)
      yield* Effect.addFinalizer(() => stop)
      const all = yield* services(member)
      return { ...all, stop, store: yield* storeOf(all.client) }
    })
    const members = yield* Effect.forEach([0, 1, 2], open, { concurrency: 3 })
    const down = new Set<number>()
    const isolate = (at: number) => network.partition([peers[at]!], peers)

    /** Waits for a leader, and returns its position. */
    const leader = Effect.gen(function*() {
      while (true) {
        for (const [at, { dkv }] of members.entries()) {
          if (!down.has(at) && (yield* dkv.status).role === "Leader") return at
        }
        yield* Effect.sleep(50)
      }
    })
    /** Cuts a member off before it stops, so that it cannot hand leadership over. */
    const kill = Effect.fnUntraced(function*(at: number) {
      down.add(at)
      yield* isolate(at)
      yield* members[at]!.stop
    })
    const restart = Effect.fnUntraced(function*(at: number) {
      yield* network.heal
      members[at] = yield* open(at)
      down.delete(at)
    })

    yield* leader
    const context = yield* Layer.build(Client.layerLoopback({ endpoints: names.map((name) => `${name}:3000`) })).pipe(
      Effect.provideService(Loopback.Loopback, loopback)
    )
    const remote = yield* storeOf(Context.get(context, Client.Client))
    return { members, remote, network, leader, isolate, kill, restart }
  }
)

/** The reason of the failure, or "Success". */
export const outcomeOf = <A, R>(call: Effect.Effect<A, StoreError, R>): Effect.Effect<string, never, R> =>
  Effect.match(call, { onSuccess: () => "Success", onFailure: ({ reason }) => reason })

export const valueOf = ({ value }: Store.Pair): string => Client.text(value)

export const keysOf = (pairs: ReadonlyArray<Store.Pair>): string => pairs.map(({ key }) => key).join(" ")

/** Starts a stream. `next` takes its next element. */
export const reading = <A, E>(
  stream: Stream.Stream<A, E>
): Effect.Effect<{ readonly next: Effect.Effect<A> }, never, Scope.Scope> =>
  Effect.map(Stream.toQueue(stream, { capacity: 1000 }), (queue) => ({ next: Effect.orDie(Queue.take(queue)) }))
