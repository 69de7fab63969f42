/** One measure over time, with a line for each member. The legend has the newest values, or those below the pointer. */
import type { JSX } from "preact"
import { useLayoutEffect, useRef, useState } from "preact/hooks"
import UPlot from "uplot"
import * as Format from "../../text/Format.ts"
import { Card, Name, seriesOf } from "../../ui/Parts.tsx"
import type { Point, Sample } from "./Samples.ts"

interface Props {
  readonly title: string
  readonly measure: keyof Point
  readonly format: (value: number) => string
  readonly members: ReadonlyArray<{ readonly id: string; readonly name: string }>
  readonly samples: ReadonlyArray<Sample>
}

const height = 150

/** The axis of time begins with this length, and grows with the samples. */
const secondsMin = 30

/** Steps of an axis of bytes. */
const binarySteps = Array.from({ length: 50 }, (_, power) => 2 ** power)

export const Chart = ({ format, measure, members, samples, title }: Props): JSX.Element => {
  const box = useRef<HTMLDivElement>(null)
  const legend = useRef<HTMLUListElement>(null)
  const plot = useRef<UPlot>(null)
  const [pointed, point] = useState<number | null>(null)
  const valueOf = (sample: Sample | undefined, id: string): number | null => sample?.points.get(id)?.[measure] ?? null

  useLayoutEffect(() => {
    // A canvas has no CSS, so it takes the colors of elements. They follow the look.
    const style = (element: Element | null | undefined) => getComputedStyle(element ?? document.body)
    const axis: UPlot.Axis = {
      stroke: () => style(box.current).color,
      font: `11px ${style(box.current).fontFamily}`,
      grid: { stroke: () => style(box.current).borderTopColor, width: 1 },
      ticks: { show: false }
    }
    const made = plot.current = new UPlot(
      {
        width: box.current!.clientWidth,
        height,
        padding: [8, 24, 0, 0],
        legend: { show: false },
        cursor: { y: false, drag: { x: false, y: false } },
        hooks: { setCursor: [({ cursor }) => point(cursor.idx ?? null)] },
        scales: {
          x: {
            range: ({ data: [times] }) => [Math.min(times[0] ?? 0, (times.at(-1) ?? 0) - secondsMin), times.at(-1) ?? 0]
          },
          y: { range: (_, __, most) => [0, 1.15 * (most || 1)] }
        },
        axes: [
          {
            ...axis,
            size: 24,
            space: 70,
            incrs: [10, 30, 60],
            values: (_, times) => times.map((time) => Format.clock(1000 * time))
          },
          {
            ...axis,
            size: 56,
            space: 28,
            ...measure === "size" && { incrs: binarySteps },
            values: (_, values) => values.map((value) => format(value).replace(".0 ", " "))
          }
        ],
        series: [
          {},
          ...members.map((_, at): UPlot.Series => {
            const color = () => style(legend.current?.children[at]?.firstElementChild).backgroundColor
            // A value between two gaps has no line, so it gets a dot.
            const alone = ({ data }: UPlot, line: number) =>
              [...data[line]!.keys()].filter((i) =>
                data[line]![i] !== null && (data[line]![i - 1] ?? data[line]![i + 1] ?? null) === null
              )
            return { stroke: color, width: 1.5, points: { show: false, filter: alone, size: 4, fill: color } }
          })
        ]
      },
      undefined,
      box.current!
    )
    const observer = new ResizeObserver(([entry]) => made.setSize({ width: entry!.contentRect.width, height }))
    observer.observe(box.current!)
    return () => {
      observer.disconnect()
      made.destroy()
    }
  }, [members.map(({ id }) => id).join()])

  useLayoutEffect(() =>
    plot.current!.setData([
      samples.map(({ millis }) => millis / 1000),
      ...members.map(({ id }) => samples.map((sample) => valueOf(sample, id)))
    ]), [samples, members.map(({ id }) => id).join()])

  return (
    <Card title={title}>
      <div ref={box} class="chart" aria-hidden="true" />
      <ul ref={legend} class="legend">
        {members.map(({ id, name }, at) => {
          const value = valueOf(samples.at(pointed ?? -1), id)
          return (
            <li key={id}>
              <i class={seriesOf(at)} /> <Name text={name} /> <strong>{value === null ? "–" : format(value)}</strong>
            </li>
          )
        })}
      </ul>
    </Card>
  )
}
