/** Members that share a bucket in memory, in virtual time. */
import { Client } from "@dkv/client"
import { type Disk, makeFaultyDisk } from "@dkv/fixtures/Disks"
import { inVirtualTime, listOf, makeWorld, type StartOptions } from "@dkv/fixtures/Members"
import { it } from "@effect/vitest"
import { Cause, Effect, Exit, Fiber, Layer, Schedule, type Scope, Stream } from "effect"
import * as Archive from "../../src/archive/Archive.ts"
import * as ArchiveRestore from "../../src/backup/ArchiveRestore.ts"
import { type Bucket, BucketError } from "../../src/archive/Bucket.ts"
import * as MemoryBucket from "../../src/archive/buckets/MemoryBucket.ts"
import * as Records from "../../src/archive/Records.ts"
import type * as Replay from "../../src/archive/Replay.ts"
import * as MemberOptions from "../../src/config/MemberOptions.ts"

export interface Options extends StartOptions, Archive.Options {
  /** Default: only itself. */
  readonly names?: ReadonlyArray<string>
  readonly bucket?: Bucket
}

export const until = <A, E>(effect: Effect.Effect<A, E>, isMet: (value: A) => boolean): Effect.Effect<A, E> =>
  Effect.repeat(effect, { until: isMet, schedule: Schedule.spaced(200) })

/** It shares no network with others. */
export const newWorld = Effect.provideServiceEffect(makeWorld, Layer.CurrentMemoMap, Layer.makeMemoMap)

const make = Effect.gen(function*() {
  const objects: MemoryBucket.Objects = new Map()
  const sound = MemoryBucket.make(objects)

  /** Starts a member in a network of its own, unless it gets the `world` of others. */
  const start = Effect.fnUntraced(
    function*(name: string, options: Options = {}, world?: Effect.Success<typeof makeWorld>) {
      const { bucket = sound, disk = yield* makeFaultyDisk, key, names = [name], windowMillis, ...others } = options
      const line = { isCut: false }
      const parts = { archive: Archive.make(through(bucket, line), { key, windowMillis }) }
      const member = yield* (world ?? (yield* newWorld)).start(name, listOf(names), {
        listensFirst: false,
        ...others,
        disk,
        parts
      })
      yield* Effect.addFinalizer(() => member.stop)
      const client = Effect.map(member.ready, ({ client }) => client)
      return {
        ...member,
        disk,
        /** Its way to the bucket. */
        line,
        put: (key: string, value = key) => Effect.flatMap(client, (own) => own.put(key, value)),
        /** The texts of its keys. */
        keys: Effect.flatMap(
          client,
          (own) => Stream.runCollect(Stream.map(own.stream({ prefix: "" }), ({ key }) => Client.text(key)))
        ),
        isUp: Effect.sync(() => member.fiber.pollUnsafe()?._tag === "Success"),
        /** It ends without a last upload. */
        crash: Effect.andThen(Effect.sync(() => line.isCut = true), member.stop),
        /** Why it has not started, or why it has stopped. */
        whyStopped: Fiber.join(member.fiber).pipe(
          Effect.andThen(Effect.flatMap(member.ready, ({ dkv }) => dkv.stopped)),
          Effect.exit,
          Effect.map(textOf)
        )
      }
    }
  )

  /** Does what `dkv restore` does. */
  const restore = Effect.fnUntraced(function*(target: Replay.Target = {}, { key, names = ["a"] }: Options = {}) {
    const disk: Disk = yield* makeFaultyDisk
    const options = yield* Effect.fromResult(MemberOptions.fill({ name: names[0]!, initialCluster: listOf(names) }))
    const data = { log: disk.parts.log!, state: disk.parts.state! }
    const restored = yield* Effect.provide(
      ArchiveRestore.run(data, options, Archive.make(sound, { key }), target),
      disk.parts.record!
    )
    return { ...restored, disk }
  })

  /** Restores a copy, and starts it without the bucket. */
  const copy = Effect.fnUntraced(function*(target: Replay.Target = {}, options: Options = {}) {
    return yield* start("a", { disk: (yield* restore(target, options)).disk, bucket: MemoryBucket.make() })
  })

  const keysAt = (target: Replay.Target = {}, options: Options = {}) =>
    Effect.scoped(Effect.flatMap(copy(target, options), ({ keys }) => keys))

  return {
    objects,
    bucket: sound,
    start,
    restore,
    copy,
    keysAt,
    end: Effect.map(Records.end(Archive.make(sound)), (end) => end!)
  }
})

export type Site = Effect.Success<typeof make>

export const textOf = (exit: Exit.Exit<unknown, unknown>): string =>
  Exit.isSuccess(exit) ? "success" : (Cause.squash(exit.cause) as Error).message

const through = (bucket: Bucket, line: { readonly isCut: boolean }): Bucket => {
  const unlessCut = <A>(request: Effect.Effect<A, BucketError>) =>
    Effect.suspend(() => line.isCut ? Effect.fail(new BucketError({ message: "no answer" })) : request)
  return {
    url: bucket.url,
    create: (name, bytes) => unlessCut(bucket.create(name, bytes)),
    get: (name) => unlessCut(bucket.get(name)),
    list: (range) => unlessCut(bucket.list(range)),
    remove: (name) => unlessCut(bucket.remove(name))
  }
}

export const test = (
  name: string,
  body: (site: Site) => Effect.fn.Return<void, unknown, Scope.Scope>,
  secondsMax = 1200
): void => it.effect(name, () => inVirtualTime(Effect.flatMap(make, Effect.fnUntraced(body)), secondsMax))
