/** Events for all runs of a filter, which may belong to several workflows: those that the runs wait for, and the check of one. */
import { ClientError } from "@dkv/client"
import { Cache, Effect } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import type { Store } from "@dkv/shards/storage/Store"
import * as Format from "@dkv/workflows/journal/Format"
import * as OpenSteps from "@dkv/workflows/journal/OpenSteps"
import * as EventChecks from "./EventChecks.ts"
import { AdminError } from "../admin/AdminError.ts"
import type { Failure } from "../admin/Application.ts"
import type { Page, Paging } from "../admin/Pages.ts"
import { isOpen } from "../admin/runs/Kills.ts"
import * as RunQueries from "../admin/runs/RunQueries.ts"
import * as RunRepairs from "../admin/runs/RunRepairs.ts"

/** The names of the events that a run waits for now, and of those that it has used as repeated events. */
export interface Known extends RunQueries.Execution {
  readonly awaited: ReadonlyArray<string>
  readonly repeated: ReadonlyArray<string>
}

/** One page of the runs of a filter, the newest first. It reads the journal of each. */
export const list = Effect.fnUntraced(
  function*(store: Store, filter: RunQueries.Filter, paging: Paging): Effect.fn.Return<Page<Known>, Failure> {
    const page = yield* RunQueries.list(store, filter, paging)
    const all = yield* Effect.forEach(
      page.items,
      (run) => Effect.catchIf(known(store, run), ({ reason }) => reason === "NotFound", () => Effect.undefined),
      { concurrency: Limits.readsMax }
    )
    return { ...page, items: all.filter((one) => one !== undefined) }
  }
)

const known = Effect.fnUntraced(function*(store: Store, { id, name }: RunQueries.Execution) {
  const journal = yield* RunQueries.load(store, { name, id })
  const entries = OpenSteps.entriesOf(journal)
  const waits = entries.filter((entry) => entry.kind === "event" && OpenSteps.has(journal, entry))
  const repeated = [...Format.repeatedOf(journal.head, entries), ...journal.unread.all.map(({ name }) => name)]
  return { name, id, awaited: waits.map(({ event, name }) => event ?? name), repeated: [...new Set(repeated)] }
})

/**
 * `RunRepairs.many`, with a check of an event for each workflow that has an open run in the filter. If one of them refuses the
 * value, no run gets it. If one lacks the event, only its own runs are refused.
 */
export const checkedMany = Effect.fnUntraced(function*(
  store: Store,
  filter: RunQueries.Filter,
  action: RunRepairs.Action,
  paging: Paging = {}
): Effect.fn.Return<RunRepairs.Repaired, Failure> {
  if (action.action !== "signal" || filter.name !== undefined) {
    return yield* RunRepairs.many(store, filter, yield* EventChecks.checked(store, filter, action), paging)
  }
  const lookup = (name: string): Effect.Effect<RunRepairs.Action | AdminError, Failure> =>
    Effect.catchTag(EventChecks.checked(store, { name }, action), "AdminError", (error) => verdictOf(name, error))
  const checks = yield* Cache.make({ lookup, capacity: Limits.listMax })
  for (const { name } of paging.after === undefined ? (yield* RunQueries.count(store, filter)).filter(isOpen) : []) {
    yield* Cache.get(checks, name)
  }
  return yield* RunRepairs.many(
    store,
    filter,
    action,
    paging,
    Effect.fnUntraced(function*(run) {
      const checked = isOpen(run) ? yield* Cache.get(checks, run.name) : action
      if (!(checked instanceof AdminError)) return checked
      return (yield* known(store, run)).awaited.includes(action.event) ? action : yield* checked
    })
  )
})

/** Returns the refusal for the runs of a workflow that lacks the event. Any other error ends the whole action. */
const verdictOf = (name: string, { message, reason }: AdminError): Effect.Effect<AdminError, Failure> => {
  if (message.startsWith(`${name} has no event`)) return Effect.succeed(AdminError.of("Refused", message))
  return Effect.fail(
    reason === "Invalid"
      ? AdminError.of(reason, `the workflow ${name} refuses the event: ${message}`)
      : new ClientError({ reason: "Unavailable", message })
  )
}
