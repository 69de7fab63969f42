/**
 * The retentions that workflows have of their own. They are stored, because the runner that removes runs may lack their code. Without
 * them, it would remove those runs too early.
 */
import { Client, type ClientError } from "@dkv/client"
import { Monotonic } from "@dkv/protocol"
import { Context, type Duration, Effect, Option, Result, type Schema, type Scope, Stream } from "effect"
import type { Workflow } from "effect/workflow"
import { retentionMillisOf } from "@dkv/shards/base/time/Durations"
import * as Limits from "@dkv/shards/base/Limits"
import { persistently } from "@dkv/shards/base/Retries"
import { part } from "@dkv/shards/storage/Layout"
import type { Store } from "@dkv/shards/storage/Store"

/** Sets how long the finished runs of one workflow are kept. */
export const withRetention = <
  Name extends string,
  Payload extends Workflow.AnyStructSchema,
  Success extends Schema.Top,
  Error extends Schema.Top
>(
  workflow: Workflow.Workflow<Name, Payload, Success, Error>,
  time: Duration.Input | undefined
): Workflow.Workflow<Name, Payload, Success, Error> => {
  const annotated = workflow.annotate(Retention, time)
  const type = part(workflow._tag)
  const millis = Result.getOrElse(millisIn(annotated), () => Infinity)
  if (millis !== undefined) defined.set(type, Math.max(millis, defined.get(type) ?? 0))
  return annotated
}

const Retention = Context.Reference<Duration.Input | undefined>("@dkv/actors/Retention", {
  defaultValue: () => undefined
})

/** The longest time of each type anywhere in this process. On a full store, the layers that would register it are never built. */
const defined = new Map<string, number>()

/** The workflows that a program names before its runner starts. A full store lets no runner start, but removes runs by their times. */
export const Declared: Context.Reference<ReadonlyArray<Workflow.Any>> = Context.Reference<ReadonlyArray<Workflow.Any>>(
  "@dkv/actors/Declared",
  { defaultValue: () => [] }
)

/** The times in milliseconds. A type is the name of a workflow as a key has it. */
export interface Kept {
  readonly own: ReadonlyMap<string, number>
  /**
   * Whether the program may still register this type. Until then, its runs must not go by the default:
   *
   *     One deploy shortens the default to a day, and gives invoices ten years. Their layer waits for a database.
   */
  readonly isAwaited: (type: string) => boolean
  /** The time that the program has defined for such a type, or 0. A full store cannot wait, and keeps its runs at least so long. */
  readonly leastMillis: (type: string) => number
}

export interface WorkflowRetentions {
  readonly read: Effect.Effect<Kept, ClientError>
  /** The retention of one workflow. Infinity while that is not known. */
  readonly millisOf: (name: string, defaultMillis: number) => Effect.Effect<number, ClientError>
  /** Stores the retention that the code gives a type. */
  readonly announce: (workflow: Workflow.Any, defaultMillis: number) => Effect.Effect<void, never, Scope.Scope>
}

export const make = Effect.fnUntraced(function*(store: Store): Effect.fn.Return<WorkflowRetentions> {
  const { client, layout } = store
  const now = yield* Monotonic.reader
  const startedAt = now()
  const inCode = new Map<string, number | undefined>()
  // A wrong time fails the start later, and must remove nothing until then.
  for (const one of yield* Declared) inCode.set(part(one._tag), Result.getOrElse(millisIn(one), () => Infinity))

  const read = Effect.map(Stream.runCollect(client.stream({ prefix: layout.retentions })), (all): Kept => {
    const own = new Map(
      all.map(({ key, value }) => [Client.keyText(key).slice(layout.retentions.length), Number(Client.text(value))])
    )
    // The store may lack the time of this code, or have that of newer code.
    for (const [type, millis] of inCode) if (millis !== undefined) own.set(type, Math.max(millis, own.get(type) ?? 0))
    const known = new Set(inCode.keys())
    const isStarting = now() - startedAt < Limits.registerMillis
    const isAwaited = (type: string): boolean => isStarting && !known.has(type)
    return { own, isAwaited, leastMillis: (type) => isAwaited(type) ? defined.get(type) ?? 0 : 0 }
  })

  const announce: WorkflowRetentions["announce"] = (workflow, defaultMillis) =>
    Effect.suspend(() => {
      const { _tag } = workflow
      const millis = Result.getOrThrow(millisIn(workflow))
      inCode.set(part(_tag), millis)
      const stored = write(store, layout.retention(_tag), millis, defaultMillis)
      return Effect.asVoid(Effect.forkScoped(persistently(`store the retention of ${_tag}`)(stored)))
    })

  const millisOf: WorkflowRetentions["millisOf"] = (name, defaultMillis) =>
    Effect.map(read, ({ isAwaited, own }) => isAwaited(part(name)) ? Infinity : own.get(part(name)) ?? defaultMillis)

  return { read, millisOf, announce }
})

const millisIn = ({ _tag, annotations }: Workflow.Any): Result.Result<number | undefined, Error> => {
  const given = Context.get(annotations, Retention)
  return given === undefined ? Result.succeed(undefined) : retentionMillisOf(`the retention of ${_tag}`, given)
}

/**
 * Code without a time never shortens the stored one, because a removal is final:
 *
 *     A release keeps its invoices for ten years. Its rollback must not remove those that are older than a week.
 */
const write = Effect.fnUntraced(
  function*({ client }: Store, key: string, millis: number | undefined, defaultMillis: number) {
    const stored = Option.getOrUndefined(Option.map(yield* client.get(key), ({ value }) => Number(Client.text(value))))
    if (millis !== undefined && millis !== stored) yield* client.put(key, String(millis))
    else if (millis === undefined && stored !== undefined && stored <= defaultMillis) yield* client.delete(key)
  }
)
