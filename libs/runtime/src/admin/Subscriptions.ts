/** Subscriptions to the progress of a run, and to the streams of an actor or a run. That needs only the store, so it outlasts a runner. */
import { type Client, ClientError } from "@dkv/client"
import { Cause, Effect, Option, Schedule, type Scope, Stream } from "effect"
import { Actors } from "../actors/ActorsService.ts"
import { isOutage, pauseAfter, untilAnswered } from "@dkv/shards/base/Retries"
import type { Problem } from "@dkv/shards/delivery/relay/Problem"
import type { Target } from "@dkv/shards/delivery/relay/Target"
import * as Records from "@dkv/shards/storage/Records"
import { indexKeyOf } from "@dkv/shards/streams/Format"
import { type Entry, mistakeOf, Reader, type ReadOptions } from "@dkv/shards/streams/Reader"
import * as Format from "@dkv/workflows/journal/Format"
import * as Labels from "@dkv/workflows/journal/Labels"
import * as RunRequests from "@dkv/workflows/requests/RunRequests"
import { AdminError } from "./AdminError.ts"
import type { Failure } from "./Application.ts"
import * as RunQueries from "./runs/RunQueries.ts"

export type Source = Pick<Target, "follow" | "store">

export interface Progress {
  readonly key: string
  readonly status: Format.Status
  readonly labels: Labels.Values
}

/**
 * The status and the labels of a run: now, and after each change. A slow reader gets only the newest. It ends with the run, and is
 * interrupted when the layer of `Actors` closes.
 */
export const changes = (
  workflow: string | { readonly _tag: string },
  key: string
): Stream.Stream<Progress, AdminError | ClientError, Actors> =>
  throughOutages(
    Actors.use(({ exposed }) =>
      progress(exposed, { name: typeof workflow === "string" ? workflow : workflow._tag, id: key })
    )
  )

/** Opens a stream again while the cluster does not answer. */
export const throughOutages = <A, R>(
  open: Effect.Effect<Stream.Stream<A, Failure>, Failure, R>
): Stream.Stream<A, Failure, Exclude<R, Scope.Scope>> =>
  Stream.retry(
    Stream.unwrap(open),
    Schedule.while(Schedule.forever, ({ input }) => isOutage(input) && Effect.as(pauseAfter(input), true))
  )

/** Fails at once if there is no such run. */
export const progress = Effect.fnUntraced(
  function*(
    source: Source,
    which: RunQueries.Lookup
  ): Effect.fn.Return<Stream.Stream<Progress, Failure>, Failure, Scope.Scope> {
    const { store, store: { layout } } = source
    const { start } = yield* RunQueries.findNext(store, which)
    const { envelope: { address }, ownKey: key = which.id } = start
    const changed = yield* Effect.forEach(
      [layout.keyed(address, "head", ""), ...RunRequests.keysOfResult(layout, start)],
      (key) => watch(source, key)
    )
    const next = Effect.andThen(Effect.raceAllFirst(changed), untilAnswered(RunQueries.findAgain(store, which, start)))
    return Stream.fromEffectRepeat(next).pipe(
      Stream.takeUntil(({ result }) => result?._tag === "Complete"),
      Stream.map(({ head, result }) => ({
        key,
        status: Format.statusOf(result, head),
        labels: Labels.own(head?.labels?.values, {})
      })),
      Stream.changesWith((one, other) => JSON.stringify(one) === JSON.stringify(other))
    )
  }
)

export interface AllAttempts {
  /** With true, it also gets the entries of attempts that were retried before it began. Default false. */
  readonly allAttempts?: boolean | undefined
}

export interface Wanted extends ReadOptions, AllAttempts, Pick<RunQueries.Lookup, "by"> {
  readonly kind: "actor" | "workflow"
  readonly type: string
  /** The id of the actor, or the key of the run. */
  readonly id: string
  readonly name: string
}

export interface Opened {
  /** That before the first entry. */
  readonly position: string
  /** No entry is left, and none will come. */
  readonly isOver: boolean
  readonly entries: Stream.Stream<Entry, Failure>
}

/** Fails at once if there is no such run. After that, it waits through an outage. */
export const stream = Effect.fnUntraced(
  function*(source: Source, wanted: Wanted): Effect.fn.Return<Opened, Failure, Scope.Scope> {
    const { store, store: { client, layout } } = source
    const { by, follow = true, id, kind, name, type } = wanted
    const mistake = mistakeOf(wanted)
    if (mistake !== undefined) return yield* AdminError.of("Invalid", mistake)
    const run = kind === "workflow"
      ? yield* (follow ? RunQueries.findNext : RunQueries.find)(store, { name: type, id, by })
      : undefined
    const owner = run?.start.envelope.address ?? { entityType: type, entityId: id }
    const readIndex = Effect.map(client.get(indexKeyOf(layout, owner)), Option.getOrUndefined)
    const reader = new Reader(store, owner, name, yield* readIndex, wanted)
    yield* reader.check()
    if (wanted.allAttempts !== true) yield* reader.skipFailedAttempts()
    const { position } = reader
    // Only a read shows whether any entry is left.
    let first: Array<Entry> = []
    while (reader.maySkip && first.length === 0) first = yield* reader.read()
    let isFinal = !follow || run?.result?._tag === "Complete"
    let mayHaveEnded = false
    const news: Array<Effect.Effect<unknown, ClientError>> = []
    // An index with another id may be that of the next run with this key.
    const onIndex = (index: Client.KeyValue | undefined): unknown =>
      run === undefined || index === undefined || reader.knows(index) ? reader.see(index) : mayHaveEnded = true
    if (!isFinal) news.push(Effect.map(yield* watch(source, indexKeyOf(layout, owner)), onIndex))
    for (const key of isFinal || run === undefined ? [] : RunRequests.keysOfResult(layout, run.start)) {
      news.push(Effect.map(yield* watch(source, key), () => mayHaveEnded = true))
    }
    const lookAtRun = Effect.gen(function*() {
      const { requestId } = run!.start.envelope
      // One read has all three. The watch of the index may be later than that of the result.
      const keys = [layout.keyed(owner, "run", ""), layout.replies(requestId), indexKeyOf(layout, owner)]
      const [start, reply, index] = (yield* client.getMany(keys)).kvs.map(Option.getOrUndefined)
      const replies = reply && Records.decode<Format.Replaced>(reply)
      if (replies?.replaced !== undefined) {
        reader.see(replies.replaced.output && { ...reply!, value: Records.encode(replies.replaced) })
      } else if (RunRequests.idIn(start) === requestId) reader.see(index)
      else {
        return yield* AdminError.of(
          "NotFound",
          `the workflow ${type} "${id}" has finished, and was removed with its streams, or a restore has undone its start`
        )
      }
      const own = replies?.replaced === undefined ? Records.decode<Format.Row>(start!) : undefined
      isFinal = Format.endOf(own, replies).result?._tag === "Complete"
      mayHaveEnded = false
    })
    const next = Effect.gen(function*() {
      while (!reader.isBehind) {
        if (reader.isInDoubt) yield* untilAnswered(Effect.suspend(() => reader.check()))
        else if (isFinal) return yield* Cause.done()
        else yield* mayHaveEnded ? untilAnswered(lookAtRun) : Effect.raceAllFirst(news)
      }
      const before = reader.position
      const entries = yield* untilAnswered(reader.read())
      if (entries.length > 0 || reader.position !== before || !isFinal) return entries
      return yield* AdminError.of(
        "NotFound",
        `the rest of the stream ${name} of ${type} "${id}" was removed while it was read`
      )
    })
    return {
      position,
      isOver: isFinal && !reader.isBehind && first.length === 0,
      entries: Stream.concat(Stream.fromArray(first), Stream.flattenIterable(Stream.fromEffectRepeat(next)))
    }
  }
)

/** Its result returns the key now, and then after each change. */
const watch = (
  { follow }: Source,
  key: string
): Effect.Effect<Effect.Effect<Client.KeyValue | undefined, ClientError>, ClientError, Scope.Scope> =>
  Effect.mapBoth(follow(key), {
    onSuccess: Effect.mapError(errorOf),
    onFailure: ({ message }) => new ClientError({ reason: "Refused", message })
  })

const errorOf = ({ code, message }: Problem): ClientError =>
  new ClientError(
    code === "permission_denied"
      ? { reason: "Invalid", detail: "PermissionDenied", message }
      : { reason: "Unavailable", message }
  )
