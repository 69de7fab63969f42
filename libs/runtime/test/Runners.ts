/** Runners in this process on one member in memory, in virtual time. */
import { Client, type ClientError } from "@dkv/client"
import { Loopback } from "@dkv/protocol"
import { connect } from "@dkv/fixtures/Clients"
import { start } from "@dkv/fixtures/Members"
import { Context, Effect, Exit, Layer, Schedule, Scope, Stream } from "effect"
import type { Actors } from "../src/index.ts"
import { Options, Runtime, Transport } from "../src/internal.ts"

/** Faults of one process. */
export interface Faulty {
  /** Options of its client, such as fewer endpoints. */
  readonly client?: Client.Options
  /** It opens no links, as a runner of an earlier release. */
  readonly hasNoTunnels?: boolean
  /** The level that its cluster seems to have. */
  readonly level?: number
  /** Wraps each transaction. */
  readonly around?: <A>(commit: Effect.Effect<A, ClientError>, transaction: object) => Effect.Effect<A, ClientError>
  /** Holds up each delivery of a watch. */
  readonly watchDelay?: Effect.Effect<void>
  /** Holds up each read of a page. */
  readonly pageDelay?: Effect.Effect<void>
  /** Holds up each single delete. */
  readonly deleteDelay?: Effect.Effect<void>
  /** Holds up each change of the runners and locks that it sees. */
  readonly followDelay?: Effect.Effect<void>
  /** `followDelay` is only for this prefix. */
  readonly followed?: string
  readonly transport?: (sound: Transport.Transport) => Transport.Transport
}

export const make = Effect.gen(function*() {
  const { members } = yield* Setup
  const started = yield* Effect.forEach(members, (name) => start(name, members))
  const { client } = yield* started[0]!.ready
  const transport = Transport.ofLoopback(yield* Loopback.Loopback)
  let ports = 4000

  /** Starts a runner with these entities. Without any, it only calls. */
  const process = Effect.fnUntraced(function*<E>(
    entities?: Layer.Layer<never, E, Actors.Services>,
    options: Partial<Actors.Options> = {},
    faulty: Faulty = {}
  ) {
    const connected = yield* connect({ endpoints: members, ...faulty.client }, yield* Setup)
    const given = { address: `localhost:${ports++}`, ...options, sharding: { shardsPerGroup: 12, ...options.sharding } }
    const checked = yield* Effect.fromResult(Options.check(given, entities !== undefined))
    const scope = yield* Scope.fork(yield* Effect.scope)
    const layer = Layer.provideMerge(
      entities ?? Layer.empty,
      Layer.effectContext(Runtime.make(checked, faulty.transport?.(transport) ?? transport))
    )
    const { around = (commit) => commit, deleteDelay, followDelay, followed, level, pageDelay, watchDelay } = faulty
    const context = yield* Layer.buildWithMemoMap(layer, yield* Layer.makeMemoMap, scope).pipe(
      Effect.provideService(Client.Client, {
        ...faulty.hasNoTunnels === true
          ? Object.fromEntries(Object.entries(connected.client)) as unknown as Client.Service
          : connected.client,
        transact: (transaction, callOptions) =>
          around(connected.client.transact(transaction, callOptions), transaction),
        ...level && { status: Effect.map(connected.client.status, (status) => ({ ...status, level })) },
        ...pageDelay && { page: (range) => Effect.andThen(pageDelay, connected.client.page(range)) },
        ...deleteDelay && { delete: (key) => Effect.andThen(deleteDelay, connected.client.delete(key)) },
        ...followDelay && {
          follow: (range) =>
            followed === undefined || ("prefix" in range && range.prefix === followed)
              ? Stream.tap(connected.client.follow(range), () => followDelay)
              : connected.client.follow(range)
        },
        ...watchDelay && { watch: (watched) => Stream.tap(connected.client.watch(watched), () => watchDelay) }
      })
    )
    return {
      address: given.address,
      connections: connected.open,
      actors: Context.get(context, Runtime.Actors),
      run: <A, E2>(effect: Effect.Effect<A, E2, Actors.Services | Scope.Scope>) =>
        Effect.provideContext(Effect.scoped(effect), context),
      stop: Scope.close(scope, Exit.void),
      client: connected.client,
      closeClient: connected.close,
      /** From now on, no answer of a member reaches it. Its connections stay open. */
      deafen: Effect.sync(() => {
        for (const name of members) connected.deaf.add(name)
        for (const line of connected.open()) line.isDeaf = true
      }),
      /** From now on it reaches no member, or it does again. */
      setCut: (isCut: boolean) =>
        Effect.sync(() => {
          for (const kind of ["batch", "rpc", "watch"] as const) connected.refused[isCut ? "add" : "delete"](kind)
          if (isCut) { for (const line of connected.open()) line.cut() }
        })
    }
  })

  /** The keys below a prefix of the layout, without it. */
  const keys = (prefix: string) =>
    Stream.runCollect(
      Stream.map(
        client.stream({ prefix: `actors/${prefix}` }),
        ({ key }) => Client.text(key).slice(`actors/${prefix}`.length)
      )
    )

  /** The number of shards that each runner has, once all are taken. */
  const owners = Stream.runCollect(client.stream({ prefix: "actors/lock/" })).pipe(
    Effect.repeat({ until: (locks) => locks.length === 12, schedule: Schedule.spaced(50) }),
    Effect.map((locks) => new Set(locks.map(({ value }) => Client.text(value))))
  )

  return { client, process, keys, owners, members: started }
})

export const until = <A, E, R>(effect: Effect.Effect<A, E, R>, isMet: (value: A) => boolean): Effect.Effect<A, E, R> =>
  Effect.repeat(effect, { until: isMet, schedule: Schedule.spaced(50) })

/** The members of the cluster, and the time that their answers take to a process. */
export const Setup = Context.Reference<{ readonly members: ReadonlyArray<string>; readonly delayMillis?: number }>(
  "test/Setup",
  { defaultValue: () => ({ members: ["a"] }) }
)

export const withDelay = (delayMillis: number) => Effect.provideService(Setup, { members: ["a"], delayMillis })
