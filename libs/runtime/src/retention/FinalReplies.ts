/** The writes that end a stored request with a reply. */
import { type Reply, Snowflake } from "effect/cluster"
import type { Changes } from "@dkv/shards/storage/Changes"
import type { Kind, Layout } from "@dkv/shards/storage/Layout"
import * as Records from "@dkv/shards/storage/Records"
import * as Format from "@dkv/workflows/journal/Format"

/** The defect of a message that an operator has cancelled. 0.3.0 has no other mark. */
export const cancelled = "an operator has cancelled the message"

/** Such a message is no failure. It can be retried by its id until this retention is over. */
export const cancelledKind: Kind = "idempotencyKeys"

export const isCancelled = ({ exit }: Reply.WithExitEncoded): boolean =>
  exit._tag === "Failure" && exit.cause.some((one) => one._tag === "Die" && Object(one.defect).message === cancelled)

/** Takes the request out of its inbox, stores its replies, and lists it for retention. */
export const write = (
  layout: Layout,
  changes: Changes,
  record: Records.Request,
  reply: Reply.WithExitEncoded,
  chunks: ReadonlyArray<Reply.Encoded> = []
): void => {
  const name = Records.nameOf(record)
  const key = layout.replies(reply.requestId)
  changes.writes
    .set(key, Records.encode({ ...name, replies: [...chunks, reply] } satisfies Records.Replies))
    .set(layout.pending(name), undefined)
  const kind = kindOf(record, reply)
  if (kind === undefined) return
  const keys = [key.slice(layout.prefix.length), layout.request(name).slice(layout.prefix.length)] as const
  changes.writes.set(listingOf(layout, kind, reply), Records.encode({ keys } satisfies Records.Finished))
}

/** The key that lists a request after this final reply. */
export const listingOf = (
  layout: Layout,
  kind: Kind,
  { id, requestId }: Pick<Reply.WithExitEncoded, "id" | "requestId">
): string => layout.finished(kind, Snowflake.timestamp(Snowflake.Snowflake(id)), requestId)

/** The same as `write` for a defect. It also stores the request, which may have been only in its inbox, so that it can be retried. */
export const fail = (layout: Layout, changes: Changes, record: Records.Request, reply: Reply.WithExitEncoded): void => {
  const { deliverAt, envelope, key } = record
  write(layout, changes, record, reply)
  changes.writes.set(
    layout.request(Records.nameOf(record)),
    Records.encode({ envelope, key, deliverAt } satisfies Records.Request)
  )
}

/** Which retention applies. The steps of a workflow have none: they are removed with their workflow. */
const kindOf = ({ envelope, key }: Records.Request, reply: Reply.WithExitEncoded): Kind | undefined => {
  if (Format.isPart(envelope.address)) {
    return Format.isStart(envelope) && Format.resultOf({ ...envelope, replies: [reply] })?._tag !== "Suspended"
      ? "workflows"
      : undefined
  }
  const { exit } = reply
  if (isCancelled(reply)) return cancelledKind
  if (exit._tag === "Failure" && exit.cause.some(({ _tag }) => _tag === "Die")) return "failed"
  return key === undefined ? "replies" : "idempotencyKeys"
}
