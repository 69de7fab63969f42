/** Plain data as YAML, for people to read. */
import * as Limits from "../Limits.ts"
import * as Bytes from "./Bytes.ts"

export const of = (value: object): string => linesOf(value, 0).map(Bytes.printable).join("\n")

const linesOf = (parent: object, depth: number): ReadonlyArray<string> =>
  Object.entries(parent).flatMap(([name, value]: [string, unknown]) => {
    const start = Array.isArray(parent) ? "-" : `${scalarOf(name)}:`
    if (value === undefined) return []
    if (typeof value === "string" && value.includes("\n")) {
      const lines = value.replace(/\n$/, "").split("\n")
      return [`${start} ${value.endsWith("\n") ? "|" : "|-"}`, ...lines.map((line) => `  ${line}`)]
    }
    if (typeof value !== "object" || value === null || Object.keys(value).length === 0) {
      return [`${start} ${scalarOf(value)}`]
    }
    const lines = depth < Limits.depthMax ? linesOf(value, depth + 1) : ["…"]
    if (Array.isArray(parent)) return lines.map((line, at) => `${at === 0 ? "-" : " "} ${line}`)
    return [start, ...Array.isArray(value) ? lines : lines.map((line) => `  ${line}`)]
  })

const needsQuotes = /^(?![\w/(]|--\w)|[:\s]$|: | #|^(?:true|false|null|yes|no|on|off)$/i

const scalarOf = (value: unknown): string =>
  typeof value === "bigint" || (typeof value === "string" && !needsQuotes.test(value) && Number.isNaN(Number(value)))
    ? String(value)
    : JSON.stringify(value)
