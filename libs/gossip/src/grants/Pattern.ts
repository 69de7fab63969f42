/**
 * Patterns for keys. `*`, `?`, `[a-z]`, `[!a-z]` and `{a,b}` match within a segment. `**` as a whole segment matches any
 * number of segments, also none. A backslash takes the next character as it is. A pattern must match the whole key.
 *
 * A pattern becomes an automaton whose states all advance together (Thompson, "Regular Expression Search Algorithm",
 * 1968). So the time is linear in the length of the key.
 */
import { Malformed } from "../Bytes.ts"
import * as Limits from "../Limits.ts"
import { checkPath } from "./Key.ts"

/** The work that matching may still do. When it is used up, nothing matches. Mutable. */
export interface Allowance {
  steps: number
}

/** Returns the pattern, or throws `Malformed`. */
export const check = (pattern: string): string => {
  automatonOf(pattern)
  return pattern
}

/** The pattern must have passed `check`. */
export const matches = (pattern: string, key: string, allowance: Allowance = { steps: Infinity }): boolean => {
  // This pays for building the automaton. It is the same with a cached one, so that all members agree.
  allowance.steps -= 64 + 8 * pattern.length
  if (allowance.steps < 0) return false
  const { start, subtree } = automatonOf(pattern)
  if (subtree === undefined) return run(start, key, allowance)
  return key.startsWith(subtree) && (key[subtree.length] ?? "/") === "/"
}

const run = (start: State, key: string, allowance: Allowance): boolean => {
  let current: Array<State> = []
  const enter = (state: State): void => {
    if (state.round === round) return
    state.round = round
    allowance.steps--
    if (state.accepts === undefined) state.next.forEach(enter)
    else current.push(state)
  }
  round++
  enter(start)
  for (let at = 0; at < key.length && current.length > 0; at++) {
    if (allowance.steps < 0) return false
    const point = key.codePointAt(at)!
    if (point > 0xffff) at++
    const before = current
    current = []
    round++
    for (const state of before) if (state.accepts!(point)) enter(state.next[0]!)
  }
  return current.includes(end)
}

/** A text with which all matching keys begin. */
export const prefixOf = (pattern: string): string => /^[^*?[{\\]*/.exec(pattern)![0].replace(/\/$/, "")

interface State {
  /** Without it, the state reads nothing and leads to all of `next`. */
  readonly accepts: ((point: number) => boolean) | undefined
  readonly next: Array<State>
  /** When it was last entered. */
  round: number
}

interface Automaton {
  readonly start: State
  /** Most patterns are a plain path and all below it. They need only a comparison with this path. */
  readonly subtree: string | undefined
}

/** A part of a pattern. It builds its states in front of those that follow. */
type Part = (next: State) => State

let round = 0
const slash = 0x2f
const end: State = { accepts: () => false, next: [], round }
const automata = new Map<string, Automaton>()

const one = (accepts: (point: number) => boolean): Part => (next) => ({ accepts, next: [next], round: 0 })
const literal = (wanted: number): Part => one((point) => point === wanted)
const sequence = (parts: ReadonlyArray<Part>): Part => (next) => parts.reduceRight((state, part) => part(state), next)
const fork = (next: Array<State>): State => ({ accepts: undefined, next, round: 0 })
const repeated = (part: Part): Part => (next) => {
  const loop = fork([next])
  loop.next.push(part(loop))
  return loop
}
const anyCharacter = one((point) => point !== slash)
const anySegments = repeated(sequence([literal(slash), repeated(anyCharacter)]))

const automatonOf = (pattern: string): Automaton => {
  const known = automata.get(pattern)
  if (known !== undefined) return known
  const segments = checkPath("pattern", pattern, Limits.patternBytesMax).split("/").slice(1)
  const start = sequence(segments.map((segment) => segment === "**" ? anySegments : segmentOf(segment, pattern)))(end)
  if (automata.size >= Limits.cachedPatternsMax) automata.clear()
  const prefix = prefixOf(pattern)
  const automaton = { start, subtree: pattern === `${prefix}/**` ? prefix : undefined }
  automata.set(pattern, automaton)
  return automaton
}

const segmentOf = (segment: string, pattern: string): Part => {
  const rest = Array.from(segment).reverse()
  const fail = (fault: string): never => {
    throw new Malformed(`the pattern ${JSON.stringify(pattern)} has ${fault}`)
  }
  const take = (character: string): boolean => rest.at(-1) === character && rest.pop() !== undefined
  const point = (): number => {
    const fault = take("\\") ? "a \\ at the end of a segment" : "a [ without a ] in the same segment"
    return (rest.pop() ?? fail(fault)).codePointAt(0)!
  }
  const characterClass = (): Part => {
    const isNegated = take("!") || take("^")
    const ranges: Array<readonly [number, number]> = []
    while (!take("]")) {
      const from = point()
      const to = rest.at(-2) !== "]" && take("-") ? point() : from
      ranges.push(to < from ? fail("a range that runs backward") : [from, to])
    }
    if (ranges.length === 0) fail("an empty []")
    return one((found) => found !== slash && isNegated !== ranges.some(([from, to]) => from <= found && found <= to))
  }
  const choice = (): Part => {
    const options = [parts(",}")]
    while (take(",")) options.push(parts(",}"))
    if (!take("}")) fail("a { without a } in the same segment")
    return (next) => fork(options.map((option) => option(next)))
  }
  const parts = (until: string): Part => {
    const found: Array<Part> = []
    while (rest.length > 0 && !until.includes(rest.at(-1)!)) {
      if (take("*")) found.push(repeated(anyCharacter))
      else if (take("?")) found.push(anyCharacter)
      else if (take("[")) found.push(characterClass())
      else if (take("{")) found.push(choice())
      else found.push(literal(point()))
    }
    return sequence(found)
  }
  return sequence([literal(slash), parts("")])
}
