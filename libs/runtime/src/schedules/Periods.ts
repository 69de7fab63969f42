/** Sets of times, as sorted lists of periods that do not touch. Times are whole milliseconds since 1970. */

/** `from` belongs to it, and `until` does not. */
export type Period = readonly [from: number, until: number]

export const add = (all: ReadonlyArray<Period>, [from, until]: Period): ReadonlyArray<Period> => {
  const touched = all.filter((one) => one[1] >= from && one[0] <= until)
  return [
    ...all.filter((one) => one[1] < from),
    [Math.min(from, touched[0]?.[0] ?? from), Math.max(until, touched.at(-1)?.[1] ?? until)],
    ...all.filter((one) => one[0] > until)
  ]
}

export const remove = (all: ReadonlyArray<Period>, [from, until]: Period): ReadonlyArray<Period> =>
  all.flatMap((one): Array<Period> => [[one[0], Math.min(one[1], from)], [Math.max(one[0], until), one[1]]])
    .filter((one) => one[0] < one[1])

export const has = ([from, until]: Period, time: number): boolean => from <= time && time < until
