/** The services and the span of a pass. A round has one span, until its first rest. Later passes put their new work below that. */
import { Context, Effect, Fiber, Option, Tracer } from "effect"
import { Entity, EntityAddress, EntityId, EntityType, ShardId } from "effect/cluster"
import * as Spans from "@dkv/shards/base/Spans"
import { traceOf } from "@dkv/shards/storage/encoding/Message"
import { Current, type Definition } from "../body/Body.ts"
import { Within } from "../body/Task.ts"
import type { Loaded } from "./PassOutcomes.ts"
import * as AsyncContexts from "@dkv/shards/base/AsyncContexts"

export const traced = <A>({ context }: Definition, run: Loaded, pass: Effect.Effect<A>): Effect.Effect<A> => {
  const { entityId, entityType, shardId } = run.journal.start!.envelope.address
  const current = EntityAddress.make({
    entityType: EntityType.make(entityType),
    entityId: EntityId.make(entityId),
    shardId: ShardId.make(shardId.group, shardId.id)
  })
  return Effect.setContext(
    Spans.hasTracer(context)
      ? exported(run, pass, Context.get(context, Tracer.Tracer))
      : Spans.isNeeded(context)
      ? inSpan(run, pass)
      : pass,
    Context.add(context, Entity.CurrentAddress, current)
  )
}

const inSpan = <A>({ journal }: Loaded, pass: Effect.Effect<A>): Effect.Effect<A> => {
  const { envelope, envelope: { address }, ownKey } = journal.start!
  const trace = traceOf(envelope)
  return Effect.withSpan(pass, `${address.entityType}/run`, {
    kind: "server",
    captureStackTrace: false,
    attributes: { "effect.cluster.entity.id": address.entityId, "dkv.workflow.key": ownKey },
    parent: trace && Spans.ofTrace(trace),
    root: trace === undefined
  })
}

const exported = <A>(run: Loaded, given: Effect.Effect<A>, tracer: Tracer.Tracer): Effect.Effect<A> => {
  const { generation, span: stored } = run.journal.head ?? {}
  const pass = Effect.withTracer(given, withoutReplays(tracer))
  if (stored !== undefined && stored.generation === generation) {
    return Effect.withParentSpan(pass, Spans.ofTrace(stored))
  }
  return inSpan(
    run,
    Effect.withFiber(({ context }) => {
      const span = { ...Spans.traceOf(Context.getUnsafe(context, Tracer.ParentSpan)), generation }
      // A trace that is not sampled shows no second span.
      if (span.sampled) run.writer.add({ fill: (changes) => run.rows.putHead(changes, { span }) })
      return pass
    })
  )
}

const withoutReplays = (tracer: Tracer.Tracer): Tracer.Tracer =>
  Tracer.make({
    context: tracer.context?.bind(tracer),
    span: (options) => {
      const fiber = Fiber.getCurrent()
      const body = fiber?.getRef(Within) === undefined ? fiber?.getRef(Current) : undefined
      if (body === undefined) return tracer.span(options)
      if (body.state.turn.kind !== "new") return new Replayed(options)
      // A tracer is no part of the body, so it may draw its ids, and export them with `fetch`.
      const span = AsyncContexts.as(AsyncContexts.other, () => tracer.span(options))
      const end = span.end.bind(span)
      span.end = (...given) => AsyncContexts.as(AsyncContexts.other, () => end(...given))
      return span
    }
  })

/** It is not exported, and its children go to its parent. */
class Replayed extends Tracer.NativeSpan {
  override get spanId(): string {
    return Option.getOrUndefined(this.parent)?.spanId ?? super.spanId
  }
}
