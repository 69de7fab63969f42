/** Numbers, times and sizes. */
import { Phrases } from "@dkv/protocol/internal"

export const size: (bytes: number) => string = Phrases.size
export const list: (names: ReadonlyArray<string>) => string = Phrases.list

const numbers = new Intl.NumberFormat("en", { maximumSignificantDigits: 3 })

/** With three digits. */
export const rounded = (value: number): string => numbers.format(value)

const units = [["d", 86_400_000], ["h", 3_600_000], ["min", 60_000], ["s", 1000]] as const

/** A length of time. From a minute on it has two units, and is rounded down. */
export const span = (millis: number): string => {
  if (millis < 1000) return `${Math.round(millis)} ms`
  if (millis < 10_000) return `${Math.floor(millis / 100) / 10} s`
  const at = units.findIndex(([, each]) => millis >= each)
  const [[large, largeMillis], [small, smallMillis] = ["", Infinity]] = [units[at]!, units[at + 1]]
  const rest = Math.floor(millis % largeMillis / smallMillis)
  return `${Math.floor(millis / largeMillis)} ${large}${rest === 0 ? "" : ` ${rest} ${small}`}`
}

export const count = (value: number, one: string, many = `${one}s`): string =>
  `${value.toLocaleString("en")} ${value === 1 ? one : many}`

/** The time of day, in the zone of the browser. */
export const clock = (millis: number): string => new Date(millis).toLocaleTimeString("en-GB")

/** The Swedish form is that of ISO 8601. */
export const moment = (millis: number): string => new Date(millis).toLocaleString("sv")
