/** The figures of a member at one moment, from the text of `/metrics`. */
import * as Statistics from "../Statistics.ts"

/** The value of each series, by its name with its labels. */
export type Scrape = ReadonlyMap<string, number>

export const parse = (text: string): Scrape =>
  new Map(
    text.split("\n").filter((line) => line !== "" && !line.startsWith("#")).map((line) => {
      const space = line.lastIndexOf(" ")
      return [line.slice(0, space), Number(line.slice(space + 1))]
    })
  )

const select = (scrape: Scrape, name: string, label = ""): ReadonlyArray<readonly [string, number]> =>
  [...scrape].filter(([series]) => (series === name || series.startsWith(`${name}{`)) && series.includes(label))

/** NaN if the member has none of these series. */
const sum = (scrape: Scrape, ...names: ReadonlyArray<string>): number => {
  const found = names.flatMap((name) => select(scrape, name))
  return found.length === 0 ? NaN : found.reduce((total, [, value]) => total + value, 0)
}

const mebibytes = (...names: ReadonlyArray<string>) => (now: Scrape): number => sum(now, ...names) / 2 ** 20

/** The bound of the bucket that has the 99th percentile since the scrape before. NaN if nothing was counted. */
const p99Millis = (name: string, label?: string) => (now: Scrape, before: Scrape): number => {
  const buckets = select(now, `${name}_bucket`, label).map(([series, count]) => ({
    seconds: Number(/le="([^"]*)"/.exec(series)![1]),
    count: count - (before.get(series) ?? 0)
  }))
  const all = buckets.at(-1)?.count ?? 0
  return all > 0 ? 1000 * buckets.find(({ count }) => count >= 0.99 * all)!.seconds : NaN
}

export const figures = {
  memory: { title: "Resident memory, MiB", of: mebibytes("process_resident_memory_bytes") },
  heap: { title: "JavaScript heap, MiB", of: mebibytes("dkv_heap_total_bytes") },
  external: { title: "Buffers, MiB", of: mebibytes("dkv_external_bytes") },
  rocksDb: {
    title: "RocksDB memtables and indexes, MiB",
    of: mebibytes("dkv_rocksdb_memtable_bytes", "dkv_rocksdb_index_bytes")
  },
  files: { title: "Open files", of: (now: Scrape) => sum(now, "process_open_fds") },
  disk: { title: "Disk, MiB", of: mebibytes("dkv_disk_used_bytes") },
  write: { title: "Writes, 99th percentile, ms", of: p99Millis("dkv_call_duration_seconds", "kind=\"write\"") },
  delay: { title: "Event-loop delay, 99th percentile, ms", of: p99Millis("dkv_event_loop_delay_seconds") }
} as const

export type Figure = keyof typeof figures

/** A figure that is not known is NaN. */
export type Sample = { readonly minute: number } & Readonly<Record<Figure, number>>

/** `before` is the last scrape of this member. It is ignored if it is from another process. */
export const make = (minute: number, now: Scrape, before: Scrape): Sample => {
  const start = "process_start_time_seconds"
  const since = now.get(start) === before.get(start) ? before : new Map<string, number>()
  const values = Object.entries(figures).map(([name, { of }]) => [name, of(now, since)])
  return { minute, ...Object.fromEntries(values) as Record<Figure, number> }
}

/** The median of a figure in a quarter of the run, from 1 to 4. */
export const inQuarter = (samples: ReadonlyArray<Sample>, figure: Figure, quarter: number, minutes: number): number =>
  Statistics.spread(
    samples.filter(({ minute }) => Math.ceil(4 * minute / minutes) === quarter).map((sample) => sample[figure])
  ).median ?? NaN
