/**
 * Draws the calls per second of the `cluster` row as an SVG: a panel of bars for each operation. The image has its own
 * background, so it is legible on light and dark pages.
 */
import { type Operation, operations } from "./load/Workload.ts"
import { systems } from "./Options.ts"
import type { Cell } from "./Report.ts"
import * as Statistics from "./Statistics.ts"
import * as Table from "./Table.ts"

export interface Bar extends Pick<Cell, "operation" | "callers"> {
  readonly system: Exclude<Cell["system"], "baseline">
  readonly perSecond: number
}

/** Returns the median of each cell, rounded as the tables show it. */
export const barsOf = (cells: ReadonlyArray<Cell>): ReadonlyArray<Bar> =>
  cells.flatMap(({ callers, measurements, operation, system }) => {
    const median = Statistics.median(measurements.map(({ perSecond }) => perSecond))
    return median === null || system === "baseline"
      ? []
      : [{ system, operation, callers, perSecond: Math.round(median) }]
  })

const titles: Record<Operation, string> = { put: "Durable puts", get: "Linearizable reads", txn: "Transactions" }
const names: Record<Bar["system"], string> = { dkv: "dkv", etcd: "etcd", ceiling: "bare machine, without consensus" }

/** All sizes are in pixels. */
const margin = 16
const panelWidth = 284
const callersWidth = 52
const barWidthMax = 160
const barHeight = 15
const groupGap = 12
const legendStep = 72
const titleTop = 62
const barsTop = 96

const style = `<style>
text { font: 12px system-ui, sans-serif; fill: #1f2328 }
.title { font-size: 14px; font-weight: 600 }
.callers { text-anchor: end }
.page { fill: #ffffff }
.dkv { fill: #0969da }
.etcd { fill: #e08a1e }
.ceiling { fill: #afb8c1 }
@media (prefers-color-scheme: dark) {
  text { fill: #e6edf3 }
  .page { fill: #0d1117 }
  .dkv { fill: #4493f8 }
  .ceiling { fill: #57606a }
}
</style>`

/** Returns the text of the SVG file. Each panel has its own linear scale, which starts at zero. */
export const render = (bars: ReadonlyArray<Bar>): string => {
  const shownSystems = systems.filter((system) => bars.some((bar) => bar.system === system))
  const shownOperations = operations.filter((operation) => bars.some((bar) => bar.operation === operation))
  const loads = [...new Set(bars.map(({ callers }) => callers))].sort((a, b) => a - b)
  const groupHeight = shownSystems.length * barHeight + groupGap
  // The legend needs the width of two panels.
  const width = 2 * margin + Math.max(2, shownOperations.length) * panelWidth
  const height = barsTop + loads.length * groupHeight

  const legend = shownSystems.flatMap((system, place) => {
    const left = margin + place * legendStep
    return [box(system, left, margin, barHeight), label(left + barHeight + 5, margin, names[system])]
  })

  const panel = (operation: Operation, place: number): ReadonlyArray<string> => {
    const left = margin + place * panelWidth
    const own = bars.filter((bar) => bar.operation === operation)
      .sort((a, b) => a.callers - b.callers || systems.indexOf(a.system) - systems.indexOf(b.system))
    const most = Math.max(1, ...own.map(({ perSecond }) => perSecond))
    const topOf = (callers: number): number => barsTop + loads.indexOf(callers) * groupHeight
    return [
      label(left, titleTop - barHeight, `${titles[operation]} per second`, "title"),
      label(left + callersWidth - 8, barsTop - barHeight - 6, "callers", "callers"),
      ...loads.map((callers) => label(left + callersWidth - 8, topOf(callers), String(callers), "callers")),
      ...own.flatMap(({ callers, perSecond, system }) => {
        const top = topOf(callers) + shownSystems.indexOf(system) * barHeight
        const length = Math.max(1, Math.round(barWidthMax * perSecond / most))
        return [
          box(system, left + callersWidth, top, length),
          label(left + callersWidth + length + 5, top, Table.figure(perSecond))
        ]
      })
    ]
  }

  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}" role="img">`,
    "<title>Calls per second of three members, by number of concurrent callers</title>",
    style,
    `<rect class="page" width="${width}" height="${height}" rx="6"/>`,
    ...legend,
    ...shownOperations.flatMap(panel),
    "</svg>\n"
  ].join("\n")
}

const box = (system: Bar["system"], left: number, top: number, width: number): string =>
  `<rect class="${system}" x="${left}" y="${top}" width="${width}" height="${barHeight - 2}"/>`

/** A line of text beside a bar that starts at `top`. */
const label = (x: number, top: number, text: string, kind?: "title" | "callers"): string =>
  `<text${kind === undefined ? "" : ` class="${kind}"`} x="${x}" y="${top + barHeight - 4}">${text}</text>`
