/**
 * The JSON of a large value, as it was at one moment.
 *
 * Most large values are a few long strings, such as a report or the base64 of a file. A string cannot change, so it needs no copy. Its
 * JSON is made part by part, and is never parsed. So such a value takes its size only once, and holds up the event loop only briefly.
 */
import * as Limits from "@dkv/shards/base/Limits"

export interface Text {
  /** The JSON before, between and after `strings`, with their quotes. */
  readonly outline: ReadonlyArray<Buffer>
  readonly strings: ReadonlyArray<string>
  /** Stands for one of `strings`. The outline does not have it. */
  readonly mark: string
}

const isLong = (text: string): boolean => text.length > Limits.longStringLength

/** The length of the long strings in a value of JSON. Its text has at least so many bytes. */
export const longLengthOf = (value: unknown): number => {
  if (typeof value === "string") return isLong(value) ? value.length : 0
  if (typeof value !== "object" || value === null) return 0
  let length = 0
  for (const part of Array.isArray(value) ? value : Object.values(value)) length += longLengthOf(part)
  return length
}

export const ofJson = (json: string): Text => ({ outline: [Buffer.from(json)], strings: [], mark: "" })

export const of = (value: unknown, mark: string = "<long>"): Text => {
  const strings: Array<string> = []
  const marked = mapStrings(value, (text) => isLong(text) ? (strings.push(text), mark) : text)
  const outline = JSON.stringify(marked).split(mark)
  // The value itself has the mark.
  if (outline.length > strings.length + 1) return of(value, mark + mark)
  return { outline: outline.map((json) => Buffer.from(json)), strings, mark }
}

export const parse = ({ mark, outline, strings }: Text): unknown => {
  const marked: unknown = JSON.parse(outline.join(mark))
  const rest = strings.values()
  return strings.length === 0 ? marked : mapStrings(marked, (text) => text === mark ? rest.next().value! : text)
}

/** Its bytes. Each part but the last has `Limits.partBytes`, so all writers of a value write the same parts. */
export function* parts(text: Text): Generator<Buffer> {
  const { partBytes } = Limits
  let rest: Buffer = Buffer.alloc(0)
  for (const piece of pieces(text)) {
    rest = rest.length === 0 ? piece : Buffer.concat([rest, piece])
    for (; rest.length >= partBytes; rest = rest.subarray(partBytes)) yield rest.subarray(0, partBytes)
  }
  if (rest.length > 0) yield rest
}

function* pieces({ outline, strings }: Text): Generator<Buffer> {
  for (const [at, text] of strings.entries()) {
    yield outline[at]!
    let start = 0
    while (start < text.length) {
      let end = start + Limits.partBytes
      // JSON would escape the halves of a surrogate pair.
      if (text.codePointAt(end - 1)! > 0xffff) end++
      yield Buffer.from(JSON.stringify(text.slice(start, end))).subarray(1, -1)
      start = end
    }
  }
  yield outline.at(-1)!
}

/** It visits them in the order of their JSON. */
const mapStrings = (value: unknown, map: (text: string) => string): unknown => {
  if (typeof value === "string") return map(value)
  if (typeof value !== "object" || value === null || typeof (value as Date).toJSON === "function") return value
  return Array.isArray(value)
    ? value.map((part) => mapStrings(part, map))
    : Object.fromEntries(Object.entries(value).map(([name, part]) => [name, mapStrings(part, map)]))
}
