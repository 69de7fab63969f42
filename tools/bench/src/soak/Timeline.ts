/** Draws a long run as an SVG: a panel for each figure, a line for each member, and a mark at each fault. */
import * as Samples from "./Samples.ts"
import type { Result } from "./Soak.ts"

/** All sizes are in pixels. */
const columns = 2
const panelWidth = 480
const panelHeight = 190
const plot = { left: 56, top: 30, width: 404, height: 126 }
const legendHeight = 36
const legendStep = 150
const colours = ["#0969da", "#e08a1e", "#8c959f"]

const style = `<style>
text { font: 12px system-ui, sans-serif; fill: #1f2328 }
.title { font-size: 14px; font-weight: 600 }
.grid { stroke: #d8dee4 }
.fault { stroke: #cf222e; stroke-width: 2 }
polyline { fill: none; stroke-width: 1.3; stroke-linejoin: round }
</style>`

export const render = (result: Pick<Result, "minutes" | "members" | "faults">): string => {
  const figures = Object.keys(Samples.figures) as ReadonlyArray<Samples.Figure>
  const width = columns * panelWidth
  const height = legendHeight + Math.ceil(figures.length / columns) * panelHeight
  const entries = [
    ...result.members.map(({ isRestarted, name }, at) => ({
      text: isRestarted ? `${name}, restarted` : name,
      look: `stroke="${colours[at]}" stroke-width="3"`
    })),
    { text: "a fault", look: `class="fault"` }
  ]
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}" role="img">`,
    `<title>Three members during ${result.minutes} minutes of load and faults</title>`,
    style,
    `<rect fill="#ffffff" width="${width}" height="${height}" rx="6"/>`,
    ...entries.map(({ look, text }, at) => {
      const left = plot.left + at * legendStep
      return `<path ${look} d="M${left} 18h16"/><text x="${left + 22}" y="22">${text}</text>`
    }),
    ...figures.flatMap((figure, at) => [
      `<g transform="translate(${at % columns * panelWidth + plot.left} ${
        legendHeight + Math.floor(at / columns) * panelHeight + plot.top
      })">`,
      ...panel(result, figure),
      "</g>"
    ]),
    "</svg>\n"
  ].join("\n")
}

/** The vertical lines divide the run into its quarters. */
const panel = ({ faults, members, minutes }: Parameters<typeof render>[0], figure: Samples.Figure): Array<string> => {
  const known = members.map(({ samples }) => samples.filter((sample) => Number.isFinite(sample[figure])))
  const scale = figure === "write" || figure === "delay"
    ? latencies
    : linear(known.flat().map((sample) => sample[figure]))
  const x = (minute: number): string => (plot.width * minute / minutes).toFixed(1)
  const y = (share: number): string => (plot.height * (1 - share)).toFixed(1)
  return [
    `<text class="title" y="-12">${Samples.figures[figure].title}</text>`,
    ...[0, 0.25, 0.5, 0.75, 1].flatMap((share) => [
      `<path class="grid" d="M0 ${y(share)}h${plot.width}M${x(share * minutes)} 0v${plot.height}"/>`,
      `<text text-anchor="end" x="-6" y="${y(share)}" dy="4">${short(scale.valueAt(share))}</text>`,
      `<text text-anchor="middle" x="${x(share * minutes)}" y="${plot.height + 20}">${
        short(share * minutes)
      } min</text>`
    ]),
    ...faults.map(({ minute, name }) =>
      `<path class="fault" d="M${x(minute)} ${plot.height}v6"><title>${name}</title></path>`
    ),
    ...known.map((samples, at) =>
      `<polyline stroke="${colours[at]}" points="${
        samples.map((sample) => `${x(sample.minute)},${y(scale.shareOf(sample[figure]))}`).join(" ")
      }"/>`
    ).toReversed()
  ]
}

/** A share is a height in the plot, from 0 to 1. */
interface Scale {
  readonly shareOf: (value: number) => number
  readonly valueAt: (share: number) => number
}

const linear = (values: ReadonlyArray<number>): Scale => {
  const top = 4 * roundUp(Math.max(1, ...values) / 4)
  return { shareOf: (value) => value / top, valueAt: (share) => share * top }
}

/** Logarithmic, from 1 ms to 10 s, because a fault takes a thousand times as long as a call. */
const latencies: Scale = {
  shareOf: (millis) => Math.min(1, Math.log10(Math.max(1, millis)) / 4),
  valueAt: (share) => 10 ** (4 * share)
}

/** Rounds up to a number with one significant digit. */
const roundUp = (value: number): number => {
  const unit = 10 ** Math.floor(Math.log10(value))
  return Math.ceil(value / unit) * unit
}

const short = (value: number): number => Number(value.toPrecision(4))
