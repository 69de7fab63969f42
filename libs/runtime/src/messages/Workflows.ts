/** How Effect's `ClusterWorkflowEngine` stores a workflow, as far as this library depends on that. */
import type { ClientError } from "@dkv/client"
import { Effect, Option, Stream } from "effect"
import type { ClusterError, Reply } from "effect/cluster"
import * as Stored from "./Stored.ts"
import type { Commits } from "../store/Commits.ts"
import type { Entity, Name } from "../store/Layout.ts"
import * as Records from "../store/Records.ts"
import type { Store } from "../store/Store.ts"

export const typePrefix = "Workflow/"
export const clockType = "Workflow/-/DurableClock"
/** The name of the deferred that interrupts a workflow. */
export const interruptSignal = "Workflow/InterruptSignal"
const parentField = "~effect/cluster/ClusterWorkflowEngine/payloadParentKey"

interface Parent {
  readonly workflowName: string
  readonly executionId: string
}

/** Whether an entity is a workflow, or has its sleeps. */
export const isPart = ({ entityType }: Entity): boolean => entityType.startsWith(typePrefix)

export const isWorkflow = (entity: Entity): boolean => isPart(entity) && entity.entityType !== clockType

export const isRun = ({ address, tag }: Pick<Name, "address" | "tag">): boolean => tag === "run" && isWorkflow(address)

export const isSuspended = ({ exit }: Reply.WithExitEncoded): boolean =>
  exit._tag === "Success" && (exit.value as { readonly _tag?: unknown } | null)?._tag === "Suspended"

export const hasEnded = (replies: Records.Replies): boolean => {
  const exit = Records.exitOf(replies)
  return exit !== undefined && !isSuspended(exit)
}

export const hasRunningParent = Effect.fnUntraced(function*(
  store: Store,
  { envelope: { address, payload } }: Records.Request
): Effect.fn.Return<boolean, ClientError> {
  const first = (payload as { readonly [parentField]?: Parent | null })[parentField]
  const others = yield* Stream.runCollect(Stored.requests(store, address, "parent"))
  for (const parent of [...first ? [first] : [], ...others.map(({ envelope }) => envelope.payload as Parent)]) {
    const entity = { entityType: typePrefix + parent.workflowName, entityId: parent.executionId }
    const run = yield* Stored.request(store, entity, "run", "")
    if (Option.isNone(run) || (yield* Stored.replies(store, [run.value.envelope.requestId])).some(hasEnded)) continue
    // The parent may have been removed between the two reads.
    if (Option.isSome(yield* Stored.request(store, entity, "run", ""))) return true
  }
  return false
})

/**
 * The request `run` goes last, so a removal that was interrupted is repeated. Another process may have removed this run meanwhile.
 * A new run with the same execution id then stays.
 */
export const remove = (
  store: Store,
  commits: Commits,
  { envelope: { address, requestId } }: Records.Request
): Effect.Effect<void, ClusterError.PersistenceError> => {
  const isSameRun = Effect.map(
    Stored.request(store, address, "run", ""),
    Option.exists(({ envelope }) => envelope.requestId === requestId)
  )
  return Effect.andThen(
    Stored.clear(store, commits, { entityType: clockType, entityId: address.entityId }, isSameRun),
    Stored.clear(store, commits, address, isSameRun)
  )
}
