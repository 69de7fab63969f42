/**
 * Gaps may end in another order in each replay. So the first pass that undoes a run stores the order of its compensations:
 *
 *     Two branches pay, await a promise, and add a call that refunds. A swap after the first refund would repeat it, and skip the second.
 */

/** Each finalizer is known by the position of the result that has led to it. Those that the `order` lacks keep their places. */
export const restore = <A>(all: Array<A>, positions: ReadonlyMap<A, number>, order: ReadonlyArray<number>): void => {
  const unused = Map.groupBy(all, (one) => positions.get(one))
  const sorted = order.flatMap((position) => unused.get(position)?.splice(0, 1) ?? [])
  const known = new Set(sorted)
  let next = 0
  for (const [at, one] of all.entries()) if (known.has(one)) all[at] = sorted[next++]!
}
