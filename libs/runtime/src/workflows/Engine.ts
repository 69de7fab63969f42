/**
 * Effect's workflow engine. It tells a caller that a suspended workflow has ended only on the runner that owns it. Callers
 * elsewhere would ask again, with pauses of up to 30 s. So the engine gets a view in which every caller can wait for the reply.
 *
 * The engine tries some reads only four times, and then stores their failure as the result of the workflow. In its view, the reads of
 * a handler outlast an outage.
 */
import { Context, Effect, Equal, Fiber, Layer } from "effect"
import { ClusterWorkflowEngine, Entity, MessageStorage, Sharding } from "effect/cluster"
import { WorkflowEngine } from "effect/workflow"
import type { Subscribe } from "../messages/Waiting.ts"
import { persistently } from "../Retries.ts"
import * as Abandon from "../store/Abandon.ts"
import type { Commits, Fences } from "../store/Commits.ts"
import * as Layout from "../store/Layout.ts"
import * as Workflows from "../messages/Workflows.ts"
import * as Compensation from "./Compensation.ts"
import * as Waits from "./Waits.ts"

export const layer = (
  sharding: Sharding.Sharding["Service"],
  storage: MessageStorage.MessageStorage["Service"],
  subscribe: Subscribe,
  { whileOwner }: Commits,
  fences: Fences
): Layer.Layer<WorkflowEngine.WorkflowEngine> => {
  const untilEnded = Effect.fnUntraced(
    function*(requestId: string) {
      const { next, read } = yield* subscribe(requestId)
      yield* read
      yield* Effect.repeat(next, { until: Workflows.hasEnded })
    },
    Effect.scoped,
    persistently("wait for a workflow")
  )

  /**
   * The engine waits for the reply of its own run where it cannot be interrupted. Without the lock, that reply never comes, and this
   * runner could never take the shard again.
   */
  const abandonWithLock = Effect.fnUntraced(function*(shard: string) {
    const lock = fences.held(shard)
    if (lock !== undefined) {
      yield* Effect.acquireUseRelease(Effect.forkIn(Effect.never, lock.scope), Fiber.await, Fiber.interrupt)
    }
    return yield* Abandon.afterLoss
  })

  const registerReplyHandler: typeof storage.registerReplyHandler = (message) =>
    Effect.withFiber(({ context }) => {
      const { address, requestId } = message.envelope
      const isInside = Equal.equals(Context.getOrUndefined(context, Entity.CurrentAddress), address)
      return isInside
        ? Effect.raceFirst(storage.registerReplyHandler(message), abandonWithLock(Layout.shardOf(address)))
        : untilEnded(String(requestId))
    })

  /**
   * `Sharding.reset` also turns the interrupt of a fenced handler into `false`. The engine would repeat the reset for ever, where it
   * cannot be interrupted, and this runner could never take the shard again.
   */
  const reset: typeof sharding.reset = (requestId, options) =>
    Effect.isSuccess(storage.clearReplies(requestId, options))

  const ownership = Effect.withFiber(({ context }) => {
    const shard = Layout.shardOf(Context.getUnsafe(context, Entity.CurrentAddress))
    return Effect.succeed(() => fences.held(shard) !== undefined)
  })

  const engine = Layer.provide(
    Layer.effect(
      WorkflowEngine.WorkflowEngine,
      Effect.map(WorkflowEngine.WorkflowEngine, (own) => Compensation.ensure(Waits.hideEnded(own), ownership))
    ),
    ClusterWorkflowEngine.layer
  )
  return Layer.provide(engine, [
    Layer.succeed(Sharding.Sharding, { ...sharding, hasShardId: () => true, reset }),
    Layer.succeed(MessageStorage.MessageStorage, {
      ...storage,
      registerReplyHandler,
      requestIdForPrimaryKey: (key) => whileOwner(storage.requestIdForPrimaryKey(key)),
      requestsForAddress: (options) => whileOwner(storage.requestsForAddress(options)),
      repliesForUnfiltered: (ids) => whileOwner(storage.repliesForUnfiltered(ids)),
      unprocessedMessagesById: (ids) => whileOwner(storage.unprocessedMessagesById(ids))
    })
  ])
}
