/** Random choices, from a source of numbers in [0, 1). */

export type Chance = () => number

/** Six bytes, never 0. */
export const id = (random: Chance): number =>
  Math.floor(random() * 2 ** 24) * 2 ** 24 + Math.floor(random() * 2 ** 24) || 1

/** Up to `count` different items, in random order. */
export const sample = <A>(random: Chance, items: ReadonlyArray<A>, count: number): Array<A> => {
  const rest = [...items]
  const chosen: Array<A> = []
  while (chosen.length < count && rest.length > 0) {
    const at = Math.floor(random() * rest.length)
    chosen.push(rest[at]!)
    rest[at] = rest.at(-1)!
    rest.pop()
  }
  return chosen
}
