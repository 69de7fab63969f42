/** Computes figures and ratios from the measurements of the cluster row, and formats them as tables. */
import { generatorCoresMax } from "../../Limits.ts"
import type { Measurement } from "../../load/Protocol.ts"
import type { Operation } from "../../load/Workload.ts"
import type { Cell, Ratio, Row } from "../../Report.ts"
import * as Statistics from "../../Statistics.ts"
import * as Table from "../../Table.ts"

export type System = Cell["system"]

/** One measurement with its system, operation, number of callers and round. */
export interface Sample {
  readonly system: System
  readonly operation: Operation
  readonly callers: number
  readonly connections: number
  readonly round: number
  readonly measurement: Measurement
  readonly peakRssBytes: ReadonlyArray<number | null>
}

/** Returns one cell for each system, operation and number of callers, in the order of their first measurement. */
export const cells = (samples: ReadonlyArray<Sample>): ReadonlyArray<Cell> => {
  const grouped = new Map<string, Array<Sample>>()
  for (const sample of samples) {
    const key = `${sample.operation} ${sample.callers} ${sample.system}`
    const group = grouped.get(key)
    if (group === undefined) grouped.set(key, [sample])
    else group.push(sample)
  }
  return [...grouped.values()].map((group) => {
    const { callers, connections, operation, system } = group[0]!
    return {
      system,
      operation,
      callers,
      connections,
      rounds: group.map((sample) => sample.round),
      measurements: group.map((sample) => sample.measurement),
      peakRssBytes: group.map((sample) => sample.peakRssBytes)
    }
  })
}

const find = (all: ReadonlyArray<Cell>, system: System, operation: Operation, callers: number): Cell | undefined =>
  all.find((cell) => cell.system === system && cell.operation === operation && cell.callers === callers)

const measures: Record<Ratio["measure"], { readonly name: string; readonly of: (one: Measurement) => number | null }> =
  {
    perSecond: { name: "per second", of: ({ perSecond }) => perSecond },
    p99Millis: { name: "p99", of: ({ p99Millis }) => p99Millis },
    cpuPerCall: {
      name: "members' CPU for a call",
      of: ({ calls, cpuSeconds }) =>
        calls === 0 || cpuSeconds.includes(null) ? null : cpuSeconds.reduce<number>((sum, cpu) => sum + cpu!, 0) / calls
    }
  }

/** Returns the values of the rounds that both cells have, in the same order. */
const paired = (
  cell: Cell,
  over: Cell,
  measure: Ratio["measure"]
): Statistics.Spread => {
  const rounds = cell.rounds.filter((round) => over.rounds.includes(round))
  const of = (from: Cell): Array<number | null> =>
    rounds.map((round) => measures[measure].of(from.measurements[from.rounds.indexOf(round)]!))
  return Statistics.ratios(of(cell), of(over))
}

/** Whether the generator for etcd was so busy that it may have limited etcd. */
export const isGeneratorAtFault = ({ measurements, system }: Cell): boolean => {
  const cores = Statistics.spread(measurements.map(generatorCores)).median
  return system === "etcd" && cores !== null && cores > generatorCoresMax
}

const generatorCores = ({ generatorCpuSeconds, seconds }: Measurement): number | null =>
  generatorCpuSeconds === null ? null : generatorCpuSeconds / seconds

/**
 * Returns the ratios of dkv to each other system that was measured. There is no ratio to etcd for a load at which its
 * generator was too busy.
 */
export const ratios = (all: ReadonlyArray<Cell>): ReadonlyArray<Ratio> => {
  const others: ReadonlyArray<Ratio["over"]> = ["etcd", "ceiling", "baseline"]
  return all.filter((cell) => cell.system === "dkv").flatMap((cell) =>
    others.flatMap((over) => {
      const other = find(all, over, cell.operation, cell.callers)
      if (other === undefined || isGeneratorAtFault(other)) return []
      const { callers, operation } = cell
      return (["perSecond", "p99Millis", "cpuPerCall"] as const).map((measure) => ({
        over,
        measure,
        operation,
        callers,
        ratio: paired(cell, other, measure)
      }))
    })
  )
}

const mean = (values: ReadonlyArray<number | null>): number | null => {
  const known = values.filter((value) => value !== null)
  return known.length === 0 ? null : known.reduce((sum, value) => sum + value, 0) / known.length
}

const processorText = (cell: Cell): string => {
  const shares = cell.measurements.map((measurement) =>
    measurement.cpuSeconds.map((cpu) => cpu === null ? null : cpu / measurement.seconds)
  )
  const members = shares[0]?.map((_, member) => mean(shares.map((round) => round[member] ?? null))) ?? []
  return members.map((share) => share === null ? "–" : share.toFixed(2)).join(" ")
}

const peakText = (cell: Cell): string => {
  const peaks = cell.peakRssBytes.flat().filter((peak) => peak !== null)
  return peaks.length === 0 ? "–" : Table.mebibytes(Math.max(...peaks))
}

const cellRow = (cell: Cell): ReadonlyArray<string> => {
  const of = (pick: (measurement: Cell["measurements"][number]) => number | null): Statistics.Spread =>
    Statistics.spread(cell.measurements.map(pick))
  return [
    `${cell.system} ${cell.operation}`,
    String(cell.callers),
    Table.spread(of((measurement) => measurement.perSecond)),
    Table.figure(of((measurement) => measurement.p50Millis).median),
    Table.spread(of((measurement) => measurement.p99Millis)),
    Table.figure(of((measurement) => measurement.p999Millis).median),
    processorText(cell),
    Table.figure(
      mean(cell.measurements.map(generatorCores))
    ),
    peakText(cell)
  ]
}

const ratioRow = (ratio: Ratio): ReadonlyArray<string> => [
  `${ratio.operation}, ${measures[ratio.measure].name}, over ${ratio.over}`,
  String(ratio.callers),
  Table.spread(ratio.ratio)
]

/** Returns the cores that other programs and the host used during the measurements. */
const otherCores = (all: ReadonlyArray<Cell>): number | null =>
  mean(
    all.flatMap((cell) =>
      cell.measurements.map((measurement) =>
        measurement.otherCpuSeconds === null ? null : measurement.otherCpuSeconds / measurement.seconds
      )
    )
  )

/** Formats the tables of the row. */
export const render = (row: Extract<Row, { readonly _tag: "Cluster" }>): string =>
  [
    "Medians of the rounds, with minimum and maximum in brackets. Latencies are in milliseconds. CPU time is in cores, the leader first.",
    Table.render(
      ["system", "callers", "per second", "p50", "p99", "p99.9", "member cores", "client cores", "peak memory"],
      row.cells.map(cellRow)
    ),
    ...(row.ratios.length === 0
      ? []
      : [Table.render(["dkv over another", "callers", "ratio"], row.ratios.map(ratioRow))]),
    `Other programs on the machine used ${Table.figure(otherCores(row.cells))} cores during the measurements.`,
    ...row.remarks
  ].join("\n\n")
