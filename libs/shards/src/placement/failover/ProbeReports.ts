/** The reports that runners store about those that they cannot reach, and which runners watch each other. */
import { Client } from "@dkv/client"
import * as Limits from "../../base/Limits.ts"
import type { Layout } from "../../storage/Layout.ts"
import type * as PrefixCache from "../PrefixCache.ts"

export interface Known {
  readonly layout: Layout
  readonly runners: PrefixCache.Keys
  readonly reports: PrefixCache.Keys
}

export interface Report {
  readonly watcherKey: string
  /** Empty if the watcher has stored none. */
  readonly cause: string
}

export const keyOf = (layout: Layout, { lease }: Client.KeyValue, watcherKey: string): string =>
  `${layout.unreachable}${lease}/${watcherKey.slice(layout.runners.length)}`

/** The entries of the runners that this one watches. */
export const watchedBy = (ownKey: string, runners: PrefixCache.Keys): Array<Client.KeyValue> =>
  ringAfter(ownKey, runners).slice(0, Limits.watchedRunners).map((key) => runners.get(key)!)

/** The report of a runner that has ended, or watches others by now, does not count. */
export const about = ({ layout, reports, runners }: Known, key: string): Array<Report> =>
  watchersOf(key, runners).flatMap((watcherKey) => {
    const report = reports.get(keyOf(layout, runners.get(key)!, watcherKey))
    return report === undefined ? [] : [{ watcherKey, cause: Client.text(report.value) }]
  })

/** Whether a listed runner has watchers, and all have reported it. */
export const isCutOff = (known: Known, key: string): boolean => {
  const count = about(known, key).length
  return count > 0 && count === watchersOf(key, known.runners).length
}

const watchersOf = (key: string, runners: PrefixCache.Keys): Array<string> =>
  ringAfter(key, runners).slice(-Limits.watchedRunners)

const ringAfter = (ownKey: string, runners: PrefixCache.Keys): Array<string> => {
  const keys = [...runners.keys()].sort()
  return [...keys.filter((key) => key > ownKey), ...keys.filter((key) => key < ownKey)]
}
