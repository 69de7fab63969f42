/** The states, payloads and results of programs. They read as JSON, and what JSON lacks as in JavaScript, such as `12n` or `Set {"a"}`. */
import * as Limits from "../Limits.ts"

export const line = (json: unknown): string => textOf(json, 0, false)

export const indented = (json: unknown): string => textOf(json, 0, true)

/** The text of an error or a defect, if it has one. */
export const messageOf = (json: unknown): string | undefined => {
  const { _tag, message } = Object(json)
  return [json, message, _tag].find((text) => typeof text === "string" && text !== "")
}

/** An error with its tag in front, such as `SoldOut {"left": 0}`, and without the mark by which dkv stores it. */
export const ofError = (json: unknown): string => {
  const { $error: _, _tag, ...fields } = Object(json)
  if (typeof _tag !== "string") return indented(json)
  return Object.keys(fields).length === 0 ? _tag : `${_tag} ${indented(fields)}`
}

/** The fields of an error that `messageOf` leaves out, if it has any. */
export const detailsOf = (json: unknown): string | undefined => {
  if (json === undefined || typeof json === "string") return undefined
  if (messageOf(json) === undefined) return line(json)
  const { $error: _1, _tag, message: _2, ...fields } = Object(json)
  const given = Object.entries(fields).filter(([name, value]) => value !== null && !(name === "name" && value === _tag))
  return given.map(([name, value]) => `${name} ${line(value)}`).join(", ") || undefined
}

/** The first frame of a stack without its folders, such as `at addUp (order.ts:4:38)`. */
export const placeOf = (stack: string): string | undefined => {
  const [, before, path] = /\n +(at (?:async )?(?:[^(\n]* \()?)(.*)/.exec(stack) ?? []
  return before && before + path!.split(/[\\/]/).at(-1)
}

const textOf = (json: unknown, depth: number, hasLines: boolean): string => {
  if (typeof json !== "object" || json === null) return JSON.stringify(json) ?? ""
  if (depth > Limits.depthMax) return "…"
  const inner = (each: unknown): string => textOf(each, depth + 1, hasLines)
  const block = (open: string, parts: ReadonlyArray<string>, close: string): string => {
    const start = `\n${"  ".repeat(depth)}`
    return open +
      (hasLines && parts.length > 0 ? parts.map((part) => `${start}  ${part}`).join(",") + start : parts.join(", ")) +
      close
  }
  if (Array.isArray(json)) return block("[", json.map(inner), "]")
  const entries = Object.entries(json)
  // An `async` program stores what JSON lacks as an object with one such key.
  const [tag, content] = entries.length === 1 ? entries[0]! : []
  if (typeof content === "string") {
    if (tag === "$date") return `Date(${content.replace(".000Z", "Z")})`
    if (tag === "$bigint") return `${content}n`
    if (tag === "$bytes") return `Base64(${content})`
    if (tag === "$number" && /^(NaN|-?Infinity)$/.test(content)) return content
  }
  if (tag === "$date" && content === null) return "Date(invalid)"
  if ((tag === "$null" || tag === "$undefined") && content === true) return tag.slice(1)
  if (tag === "$set" && Array.isArray(content)) return block("Set {", content.map(inner), "}")
  if (tag === "$map" && isPairs(content)) {
    return block("Map {", content.map((pair) => pair.map(inner).join(" => ")), "}")
  }
  const fields = tag === "$object" && isPairs(content) ? content : entries
  return block("{", fields.map(([name, each]) => `${JSON.stringify(name)}: ${inner(each)}`), "}")
}

const isPairs = (json: unknown): json is Array<[unknown, unknown]> =>
  Array.isArray(json) && json.every((pair) => Array.isArray(pair) && pair.length === 2)
