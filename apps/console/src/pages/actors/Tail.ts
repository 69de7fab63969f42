/** The newest entries of a stream, as text. Their number and their length are bounded. */
import type { Answer } from "../../api/Types.ts"
import * as Limits from "../../Limits.ts"
import * as Data from "../../text/Data.ts"

export type Page = Answer<"actors", "entries">

export interface Entry extends Omit<Page["items"][number], "value"> {
  readonly text: string
  /** A text from a step, which goes on in the next entry. */
  readonly isToken: boolean
}

export interface Tail {
  readonly position: string
  readonly entries: ReadonlyArray<Entry>
}

/** The output of one attempt of a step, or entries in a row that no step has appended. */
export interface Part {
  readonly key: string
  readonly step: string | undefined
  /** A later attempt of its step has appended. */
  readonly hasFailed: boolean
  readonly entries: ReadonlyArray<Entry>
}

/** A tail has no gap. So it begins again after missed entries, and when its owner has begun a new stream. */
export const extended = (tail: Tail | undefined, { items, position }: Page): Tail => {
  if (tail?.position === position) return tail
  const isSame = tail !== undefined && tail.position.split("-")[0] === position.split("-")[0]
  const all = [...isSame ? tail.entries : [], ...items.map(entryOf)].slice(-Limits.tailEntries)
  let length = 0
  const fitting = 1 + all.findLastIndex(({ text }) => (length += text.length) > Limits.shownLength)
  return { position, entries: all.slice(Math.max(fitting, all.findLastIndex(({ missed }) => missed !== undefined))) }
}

/** Steps that work at the same time get a part each. */
export const partsOf = ({ entries }: Tail): ReadonlyArray<Part> => {
  const lastAttempts = new Map(entries.map(({ attempt, step }) => [step, attempt]))
  const seen = new Set<string>()
  const groups = Map.groupBy(entries, ({ attempt }) => {
    if (attempt !== undefined) seen.add(attempt)
    return attempt ?? `after ${seen.size}`
  })
  return Array.from(groups, ([key, entries]) => {
    const { attempt, step } = entries[0]!
    return { key, step: step?.replace(/@[^@]*$/, ""), hasFailed: lastAttempts.get(step) !== attempt, entries }
  })
}

/** Each entry has a line, except for tokens that are joined. */
export const textOf = ({ entries }: Part, isJoined: boolean): string =>
  entries.map(({ isToken, text }, at) =>
    at === 0 || (isJoined && isToken && entries[at - 1]!.isToken) ? text : `\n${text}`
  ).join("")

const entryOf = ({ value, ...entry }: Page["items"][number]): Entry => {
  const text = typeof value === "string" ? value : Data.line(value)
  return {
    ...entry,
    // Without the copy, a slice would keep the whole text in memory.
    text: text.length <= Limits.entryLength
      ? text
      : `${structuredClone(text.slice(0, Limits.entryLength))}… (shortened)`,
    isToken: typeof value === "string" && entry.step !== undefined
  }
}
