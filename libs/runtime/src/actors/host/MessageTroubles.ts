/** The reports of sent messages for the hook of the program. */
import { Cause } from "effect"
import { reasonOf } from "@dkv/shards/base/errors/Causes"
import * as Stacks from "@dkv/shards/base/errors/Stacks"
import type { Sender } from "@dkv/shards/delivery/outbox/Sender"
import * as Troubles from "@dkv/shards/delivery/outbox/Troubles"
import type { Changes } from "@dkv/shards/storage/Changes"
import type * as Records from "@dkv/shards/storage/Records"
import { timeOf } from "@dkv/workflows/journal/Format"

export interface Stop extends Pick<Troubles.Trouble, "isDeclared" | "status"> {
  /** That of its call. */
  readonly name: string
  readonly error: unknown
}

/** A message that an operator has retried may stop again, so each report has a key of its own. But each owner reports the same block. */
export const report = (
  sender: Sender,
  changes: Changes,
  { envelope: { address, requestId } }: Records.Request,
  { error, isDeclared, name, status }: Stop
): void => {
  if (!sender.troubles.hasHook) return
  const id = sender.nextId()
  const end = { paused: "has paused its inbox", blocked: "blocks its inbox", failed: "has failed" }[status]
  Troubles.report(sender, changes, address, {
    key: status === "blocked" ? requestId : id,
    kind: "message",
    status,
    name: address.entityType,
    id: address.entityId,
    message: requestId,
    title: `the message ${name} for ${address.entityType} ${JSON.stringify(address.entityId)} ${end}`,
    error: reasonOf(Cause.die(error)),
    stack: Stacks.of(error),
    isDeclared,
    sinceMillis: timeOf(id)
  })
}
