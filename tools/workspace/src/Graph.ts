/** Cycles in a directed graph. */

/** The successors of each node. */
export type Graph = ReadonlyMap<string, { keys(): Iterable<string> }>

/** Each node that lies on a cycle is in one of these. A cycle ends with its first node. */
export const cycles = (graph: Graph): ReadonlyArray<ReadonlyArray<string>> => {
  const found: Array<ReadonlyArray<string>> = []
  for (const node of graph.keys()) {
    const cycle = found.some((each) => each.includes(node)) ? undefined : cycleThrough(graph, node)
    if (cycle !== undefined) found.push(cycle)
  }
  return found
}

/** The shortest way from `start` back to it. */
const cycleThrough = (graph: Graph, start: string): ReadonlyArray<string> | undefined => {
  const ways = new Map<string, ReadonlyArray<string>>([[start, [start]]])
  for (const [name, way] of ways) {
    for (const next of graph.get(name)?.keys() ?? []) {
      if (next === start) return [...way, start]
      if (!ways.has(next)) ways.set(next, [...way, next])
    }
  }
  return undefined
}
