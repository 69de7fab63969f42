/**
 * Kills the runs of a filter, so that none of them undoes a step. Either order of single kills would do that:
 *
 *     A killed parent interrupts its child, which then undoes. A killed child can fail its parent, which then undoes.
 *
 * So a parent is killed first, with a list of the children that it must not interrupt. The same request then kills those.
 */
import { Effect } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import type { Store } from "@dkv/shards/storage/Store"
import * as Exits from "@dkv/workflows/journal/Exits"
import * as Format from "@dkv/workflows/journal/Format"
import * as RunRequests from "@dkv/workflows/requests/RunRequests"
import { change, type Failure } from "../Application.ts"
import { type Execution, type Filter, load, select } from "./RunQueries.ts"

/** A run to kill. Its relatives are those that the filter selects too. */
interface Target extends Execution {
  readonly parents: ReadonlyArray<Execution>
  readonly children: ReadonlyArray<Execution>
}

/** Kills these runs, and their relatives in the filter. Returns their execution ids, without those that were killed before. */
export const withRelatives = Effect.fnUntraced(function*(
  store: Store,
  nextId: () => string,
  filter: Filter,
  runs: ReadonlyArray<Execution>
): Effect.fn.Return<Array<string>, Failure> {
  const kill = ({ children, id, name }: Target) => {
    const value: Format.Kill = { spared: children.map((child) => child.id) }
    const event = { name: Format.control.kill, exit: Exits.success(value) }
    const entity = Format.entityOf({ workflowName: name, executionId: id })
    return change(store, (commits) => RunRequests.signal({ store, commits, nextId }, entity, event))
  }
  const left = yield* targetsOf(store, filter, runs)
  const ids: Array<string> = []
  while (left.size > 0) {
    const all = [...left.values()]
    const roots = all.filter(({ parents }) => !parents.some((parent) => left.has(keyOf(parent))))
    // Runs may await each other.
    const next = roots.length > 0 ? roots : all
    const areNew = yield* Effect.forEach(next, kill, { concurrency: Limits.batchMax })
    for (const [at, one] of next.entries()) {
      left.delete(keyOf(one))
      if (areNew[at]) ids.push(one.id)
    }
  }
  return ids
})

const targetsOf = Effect.fnUntraced(function*(store: Store, filter: Filter, runs: ReadonlyArray<Execution>) {
  const targets = new Map<string, Target>()
  const seen = new Set(runs.map(keyOf))
  for (let next = runs; next.length > 0;) {
    const read = yield* Effect.forEach(next, (run) => targetOf(store, filter, run), { concurrency: Limits.batchMax })
    const found = read.filter((one) => one !== undefined)
    for (const one of found) targets.set(keyOf(one), one)
    const relatives = found.flatMap(({ children, parents }) => [...parents, ...children])
    next = relatives.filter((one) => seen.size < seen.add(keyOf(one)).size)
  }
  return targets
})

const targetOf = Effect.fnUntraced(
  function*(store: Store, filter: Filter, { id, name }: Execution): Effect.fn.Return<Target | undefined, Failure> {
    const journal = yield* load(store, { name, id })
    if (journal.result?._tag === "Complete" || journal.events.has(Format.control.kill)) return undefined
    const selected = (all: ReadonlyArray<Format.Reference | undefined>) =>
      Effect.forEach(all.filter((one) => one !== undefined), (one) => select(store, filter, Format.entityOf(one)), {
        concurrency: Limits.readsMax
      }).pipe(Effect.map((views) => views.filter((view) => view !== undefined).filter(isOpen)))
    return {
      name,
      id,
      parents: yield* selected([Format.firstParentOf(journal.start!), ...journal.parents]),
      children: yield* selected(journal.inOrder.map(({ child }) => child))
    }
  },
  Effect.catchIf(({ reason }) => reason === "NotFound", () => Effect.undefined)
)

export const isOpen = ({ status }: { readonly status: Format.Status }): boolean =>
  status !== "completed" && status !== "failed"

const keyOf = ({ id, name }: Execution): string => `${name}/${id}`
