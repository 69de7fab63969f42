/**
 * The file `authorized_keys` of OpenSSH (sshd(8), "AUTHORIZED_KEYS FILE FORMAT"): who may be a member. A key with
 * `from="PATTERNS"` counts only at the places that it names.
 */
import { Result } from "effect"
import { timingSafeEqual } from "node:crypto"
import * as HostPatterns from "./HostPatterns.ts"

export interface AuthorizedKey {
  /** The public key as SSH sends it. */
  readonly blob: Buffer
  readonly comment: string
  /** Undefined if every address may use the key. */
  readonly from: ReadonlyArray<HostPatterns.HostPattern> | undefined
  /** The key does not count from this time on. */
  readonly endsAtMillis: number
}

export interface Parsed {
  readonly keys: ReadonlyArray<AuthorizedKey>
  /** Lines that cannot be used, with the reason. */
  readonly faults: ReadonlyArray<string>
  /** It has lines, and all of them are faulty. A key with a command is no such line: it is excluded on purpose. */
  readonly isUnreadable: boolean
}

/** Options that restrict what a login may do. Members do nothing of that. */
const harmless = new Set([
  "agent-forwarding",
  "environment",
  "no-agent-forwarding",
  "no-port-forwarding",
  "no-pty",
  "no-user-rc",
  "no-x11-forwarding",
  "permitlisten",
  "permitopen",
  "port-forwarding",
  "pty",
  "restrict",
  "tunnel",
  "user-rc",
  "x11-forwarding"
])

/** sshd runs only the command for such a key, and no subsystem. So its owner was never meant to get more. */
const forcedCommand = "has the option command, so its key is no member: leave the option out if it is the key of one"

const keyType = /^(?:ssh-|ecdsa-|sk-)/

/** Returns the keys of a file, and its faulty lines. */
export const parse = (text: string): Parsed => {
  const keys: Array<AuthorizedKey> = []
  const faults: Array<string> = []
  for (const [at, line] of text.replace(/^\ufeff/, "").split(/\r?\n/).entries()) {
    const trimmed = line.trim()
    if (trimmed === "" || trimmed.startsWith("#")) continue
    const read = parseLine(trimmed)
    if (typeof read === "string") faults.push(`line ${at + 1} ${read}`)
    else keys.push(read)
  }
  const isUnreadable = keys.length === 0 && faults.length > 0 && !faults.some((fault) => fault.endsWith(forcedCommand))
  return { keys, faults, isUnreadable }
}

/** Returns the key, or what is wrong with the line. */
const parseLine = (line: string): AuthorizedKey | string => {
  // Blanks within double quotes belong to an option.
  const [first = "", ...rest] = line.match(/(?:[^\s"]|"(?:[^"\\]|\\.)*")+/g) ?? []
  const hasOptions = !keyType.test(first)
  const [type = "", encoded = "", ...comment] = hasOptions ? rest : [first, ...rest]
  if (!keyType.test(type)) return "has no key: write TYPE KEY, as in a file id_*.pub"
  const blob = Buffer.from(encoded, "base64")
  const length = blob.length < 4 ? 0 : blob.readUInt32BE(0)
  if (length === 0 || blob.toString("latin1", 4, 4 + length) !== type) return "has a damaged key: copy it again"
  const key = { blob, comment: comment.join(" ") }
  const options = hasOptions ? first.match(/(?:[^,"]|"(?:[^"\\]|\\.)*")+/g) ?? [] : []
  let from: AuthorizedKey["from"]
  let endsAtMillis = Infinity
  for (const option of options) {
    const at = option.indexOf("=")
    const name = (at < 0 ? option : option.slice(0, at)).toLowerCase()
    const value = at < 0 ? "" : option.slice(at + 1).replace(/^"(.*)"$/, "$1").replaceAll("\\\"", "\"")
    if (name === "from") {
      if (from !== undefined) return "has the option from twice: write one with all addresses, separated by commas"
      const patterns = HostPatterns.parse(value)
      if (Result.isFailure(patterns)) {
        return `has "${patterns.failure}" in from: write an address, a network such as 10.0.0.0/8, or a whole host name`
      }
      from = patterns.success
    } else if (name === "expiry-time") {
      const millis = timeOf(value)
      if (millis === undefined) return `has no time in expiry-time: write for example "20271231"`
      endsAtMillis = Math.min(endsAtMillis, millis)
    } else if (name === "command") return forcedCommand
    else if (!harmless.has(name)) return `has the option ${name}, which dkv does not support: leave it out`
  }
  return { ...key, from, endsAtMillis }
}

/** `YYYYMMDD[HHMM[SS]]` in the time of this machine, or with `Z` or `UTC` after it. */
const timeOf = (text: string): number | undefined => {
  const match = /^(\d{4})(\d\d)(\d\d)(?:(\d\d)(\d\d)(\d\d)?)?(Z|UTC)?$/i.exec(text)
  if (match === null) return undefined
  const [, year, month, day, hour = "00", minute = "00", second = "00", zone] = match
  const millis = Date.parse(`${year}-${month}-${day}T${hour}:${minute}:${second}${zone === undefined ? "" : "Z"}`)
  return Number.isNaN(millis) ? undefined : millis
}

/** The host names in `from` of all keys. Their addresses are needed to use the keys. */
export const names = (keys: ReadonlyArray<AuthorizedKey>): ReadonlySet<string> =>
  new Set(keys.flatMap(({ from = [] }) => from.flatMap(({ name }) => name === undefined ? [] : [name])))

/** The keys that count at a place. */
export const usable = (
  keys: ReadonlyArray<AuthorizedKey>,
  place: HostPatterns.Place,
  nowMillis: number
): ReadonlyArray<AuthorizedKey> =>
  keys.filter(({ endsAtMillis, from }) =>
    nowMillis < endsAtMillis && (from === undefined || HostPatterns.include(from, place))
  )

/** Whether a key is authorised at a place. It is compared with each key in constant time. */
export const isAllowed = (
  keys: ReadonlyArray<AuthorizedKey>,
  blob: Uint8Array,
  place: HostPatterns.Place,
  nowMillis: number
): boolean => {
  const same = keys.filter((key) => key.blob.length === blob.length && timingSafeEqual(key.blob, blob))
  return usable(same, place, nowMillis).length > 0
}
