/** Reads the lists of runs: that below `run/`, or those of the labels of a filter. All have the same folders, by status and name. */
import type { ClientError } from "@dkv/client"
import { Effect, Option } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import { folders } from "@dkv/shards/storage/Folders"
import { part, textOf, timePart, workflowTypes } from "@dkv/shards/storage/Layout"
import type { Store } from "@dkv/shards/storage/Store"
import * as Failing from "@dkv/workflows/journal/Failing"
import { type Status, statuses } from "@dkv/workflows/journal/Format"
import * as Pages from "../Pages.ts"
import { type Filter, hasStatus, labelsOf } from "./RunFilters.ts"
import * as ShortRunLists from "./ShortRunLists.ts"

export interface Group {
  readonly status: Status
  readonly name: string
  /** Without the prefix of its list. */
  readonly folder: string
  /** Its runs that have no key there. */
  readonly short?: ShortRunLists.List | undefined
}

/** The folders that a filter covers. Finding a name takes one read. */
export const groupsOf = (store: Store, filter: Filter): Effect.Effect<Array<Group>, ClientError> => {
  const [list] = listsOf(store, filter)
  const ofStatus = Effect.fnUntraced(function*(status: Status) {
    const short = list === store.layout.runs ? yield* ShortRunLists.of(store, status) : undefined
    const types = filter.name === undefined
      ? new Set([...yield* folders(store, `${list}${status}/`), ...short?.types ?? []])
      : [part(workflowTypes + filter.name)]
    return Array.from(types, (type) => ({
      status,
      name: textOf(type).slice(workflowTypes.length),
      folder: `${status}/${type}/`,
      short: short?.types.includes(type) === true ? short.listOf(type) : undefined
    }))
  })
  const wanted = (filter.failing === true ? Failing.statuses : statuses).filter((one) => hasStatus(filter, one))
  return Effect.map(
    Effect.forEach(wanted, ofStatus, { concurrency: "unbounded" }),
    (all) => all.flat()
  )
}

/**
 * The runs of these groups, the newest first, by their keys below `run/`. With several labels, their lists take turns: each gives a
 * page, whose runs are looked up in the others. So the cost follows the rarest label.
 */
export const sourceOf = (store: Store, filter: Filter, groups: ReadonlyArray<Group>): Pages.Source => {
  const lists = listsOf(store, filter)
  const [since, until] = boundsOf(filter).map((time) => Buffer.from(time))
  let turn = 0
  return Effect.fnUntraced(function*(after, limit) {
    for (let position = after ?? until;;) {
      const list = lists[turn++ % lists.length]!
      const own = Pages.merged(store, groups.map(({ folder }) => list + folder), true, since)
      const read = Pages.newestOf([
        own,
        ...groups.flatMap(({ short }) => short?.sourceOf(filter.sinceMillis ?? 0) ?? [])
      ])
      const page = yield* read(position, lists.length > 1 ? Limits.pageMax : limit)
      let { rows } = page
      for (const other of lists.filter((other) => other !== list)) {
        const { kvs } = yield* store.client.getMany(rows.map(({ key }) => other + key.slice(list.length)))
        rows = rows.filter((_, at) => Option.isSome(kvs[at]!))
      }
      if (rows.length > 0 || !page.more) {
        const first = rows.slice(0, limit).map(({ key, position }) => ({
          key: store.layout.runs + key.slice(list.length),
          position
        }))
        return { rows: first, more: page.more || rows.length > limit }
      }
      position = page.rows.at(-1)!.position
    }
  })
}

export const count = Effect.fnUntraced(
  function*(store: Store, filter: Filter, group: Group): Effect.fn.Return<number, ClientError> {
    const [list, ...others] = listsOf(store, filter)
    const [from, to] = boundsOf(filter).map((time) => list + group.folder + time)
    if (from! >= to!) return 0
    if (others.length === 0) {
      const own = yield* store.client.count({ from, to, timeout: Limits.scanMillis })
      // A run with a label has a key in the list of that label. The group may be that of a wider filter.
      if (group.short === undefined || list !== store.layout.runs) return own
      return own + (yield* group.short.count([filter.sinceMillis ?? 0, filter.untilMillis ?? Infinity]))
    }
    const source = sourceOf(store, filter, [group])
    let page = yield* source(undefined, Limits.pageMax)
    let sum = page.rows.length
    while (page.more) {
      page = yield* source(page.rows.at(-1)!.position, Limits.pageMax)
      sum += page.rows.length
    }
    return sum
  }
)

/** The runs of all workflows with this status. */
export const countAll = (store: Store, status: Status): Effect.Effect<number, ClientError> =>
  Effect.zipWith(
    store.client.count({ prefix: `${store.layout.runs}${status}/`, timeout: Limits.scanMillis }),
    ShortRunLists.countAll(store, status),
    (own, short) => own + short
  )

const listsOf = ({ layout }: Store, filter: Filter): Array<string> => {
  const labelled = labelsOf(filter).map(([name, value]) => layout.labelled(name, value))
  return labelled.length > 0 ? labelled : [layout.runs]
}

const boundsOf = ({ sinceMillis = 0, untilMillis = Infinity }: Filter): Array<string> =>
  [sinceMillis, untilMillis].map(timePart)
