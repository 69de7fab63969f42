/** Finds the first values of an unsorted collection in one pass, so that a page does not cost a sort of all of them. */

export interface Selection<A> {
  /** Only values above this one. */
  readonly after: A
  /** The result ends with the first value that takes it beyond this size. */
  readonly sizeMax: number
  readonly sizeOf: (value: A) => number
  readonly accepts: (value: A) => boolean
}

export const of = <A extends string | number>(
  values: Iterable<A>,
  { accepts, after, sizeMax, sizeOf }: Selection<A>
): ReadonlyArray<A> => {
  const first: Array<A> = []
  let size = 0
  let bound: A | undefined
  const trim = (): void => {
    first.sort((one, other) => one < other ? -1 : 1)
    let count = 0
    for (size = 0; count < first.length && size <= sizeMax; count++) size += sizeOf(first[count]!)
    first.length = count
    if (size > sizeMax) bound = first.at(-1)
  }
  for (const value of values) {
    if (value <= after || (bound !== undefined && value > bound) || !accepts(value)) continue
    first.push(value)
    size += sizeOf(value)
    if (size > 3 * sizeMax) trim()
  }
  trim()
  return first
}
