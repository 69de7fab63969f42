/**
 * Calls and messages have no names of their own, so those with one target are numbered. New code can shift these numbers:
 *
 *     journal:  add(5)
 *     code:     add(7), add(5)
 *
 * `add(7)` gets the recorded result and is never sent, and `add(5)` is sent twice. The sign of that is a recorded payload under another
 * number. It is no proof: a deploy that makes a countdown begin at 7 gives the same. So the run goes on, with an error in the log. Before a
 * deploy, `checkStored` returns it, because the receiver would get one payload twice in both cases.
 */
import { hash } from "node:crypto"
import { isDeepStrictEqual } from "node:util"
import type * as Format from "../journal/Format.ts"
import type { Request } from "./Step.ts"

/** What two passes have done differently with one payload for one target. */
interface Difference {
  /** The recorded steps with it that the body has taken with another payload. */
  readonly displaced: Array<Format.Entry>
  /** How often the body has given it to an earlier record. In a swap, that makes up for the record that is displaced afterwards. */
  moves: number
}

/** Mutable. */
export class Payloads {
  /** The first step that shows a shift. */
  shifted: Pick<Request, "kind" | "name"> | undefined
  private readonly differences = new Map<string, Difference>()

  /** The body asks for a step, whose entry may be `recorded`. Returns true if that is the first to show a shift. */
  compare(request: Request, recorded: Format.Entry | undefined): boolean {
    const { digest, kind, name } = request
    if (digest === undefined || this.shifted !== undefined) return false
    if (recorded !== undefined && (recorded.digest ?? digest) === digest) return false
    const target = `${kind} "${name.replace(/#\d+$/, "")}"`
    const original = this.differences.get(`${digest} ${target}`)?.displaced.shift()
    if (recorded !== undefined) {
      if (original === undefined) this.differenceOf(`${digest} ${target}`).moves++
      const difference = this.differenceOf(`${recorded.digest} ${target}`)
      if (difference.moves > 0) difference.moves--
      else difference.displaced.push(recorded)
    }
    // Two steps that have both ended alike may change places.
    if (original === undefined || (recorded?.exit !== undefined && isDeepStrictEqual(original.exit, recorded.exit))) {
      return false
    }
    this.shifted = request
    return true
  }

  private differenceOf(key: string): Difference {
    if (!this.differences.has(key)) this.differences.set(key, { displaced: [], moves: 0 })
    return this.differences.get(key)!
  }
}

export const warning =
  "has the payload of another recorded one. If new code has added or moved one, then one is lost and another repeated, " +
  "or they get each other's results: guard such a change with since()"

/** Undefined for a payload that has no JSON. Equal digests of different payloads only hide a shift. */
export const digestOf = (payload: unknown): string | undefined => {
  let json: string | undefined
  try {
    json = JSON.stringify(payload, plain)
  } catch {
    // The schema of the payload decides whether it can be sent.
    return undefined
  }
  return json === undefined ? undefined : hash("sha256", json, "base64url").slice(0, 8)
}

const plain = (_: string, value: unknown): unknown =>
  typeof value === "bigint" ? String(value) : value instanceof Map || value instanceof Set ? [...value] : value
