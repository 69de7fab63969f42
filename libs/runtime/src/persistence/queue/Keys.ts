/** The keys of queues, and the value of an element. `docs/reference/effect-store-keys.md` describes them. */
import type { Client } from "@dkv/client"
import { Schema } from "effect"
import { part, timePart } from "@dkv/shards/storage/Layout"
import * as Entries from "../Entries.ts"

/** One queue in one cluster. */
export interface Queue {
  readonly client: Client.Client["Service"]
  readonly keys: Keys
}

/** The place of an unfinished element in its queue. It is all in the key, so the search for work reads no value. */
export interface Place {
  readonly dueAt: number
  /** Orders the offers of one process within a millisecond. */
  readonly sequence: number
  /** The attempts that have ended. */
  readonly attempts: number
  /** As it is in keys. */
  readonly id: string
}

const endings = ["completed", "failed"] as const

export type Ending = typeof endings[number]

export interface Element {
  readonly id: string
  readonly isCustomId: boolean
  /** A completed element has none. */
  readonly value?: unknown
  readonly end?: End | undefined
}

export interface End {
  readonly state: Ending
  readonly at: number
  readonly attempts: number
  readonly failure?: string | undefined
}

export const decodeElement: Entries.Decode<Element> = Entries.decoder(Schema.Struct({
  id: Schema.String,
  isCustomId: Schema.Boolean,
  value: Schema.optional(Schema.Unknown),
  end: Schema.optional(Schema.Struct({
    state: Schema.Literals(endings),
    at: Schema.Finite,
    attempts: Schema.Int,
    failure: Schema.optional(Schema.String)
  }))
}))

export class Keys {
  readonly name: string
  readonly allWaiting: string
  readonly workers: string
  private readonly prefix: string
  private readonly own: string

  constructor(prefix: string, name: string) {
    this.name = name
    this.prefix = prefix
    this.own = `${prefix}queue/${part(name)}/`
    this.allWaiting = `${this.own}waiting/`
    this.workers = `${this.own}worker/`
  }

  element(id: string): string {
    return `${this.own}element/${id}`
  }

  waiting(place: Place): string {
    return this.allWaiting + textOf(place)
  }

  allTaken(lease: number): string {
    return `${this.own}taken/${lease}/`
  }

  taken(lease: number, place: Place): string {
    return this.allTaken(lease) + textOf(place)
  }

  /** It stays until the elements of its worker have returned. */
  worker(lease: number): string {
    return this.workers + lease
  }

  /** It is on the lease. */
  alive(lease: number): string {
    return `${this.worker(lease)}/alive`
  }

  ended(id: string, { at, state }: End): string {
    return `${allEnded(this.prefix, state)}${timePart(at)}/${part(this.name)}/${id}`
  }
}

/** The elements of all queues that have ended in this way, in the order of their ends. */
export const allEnded = (prefix: string, state: Ending): string => `${prefix}${state}/`

/** The key of the element that a key of `allEnded` lists. */
export const elementOfEnded = (prefix: string, key: string): string => {
  const [name, id] = key.split("/").slice(-2)
  return `${prefix}queue/${name}/element/${id}`
}

/** The start of a place in a key. Positions compare as strings. */
export const positionOf = ({ dueAt, sequence }: Place): string => `${timePart(dueAt)}/${timePart(sequence)}`

/** The positions before and after all others. Times are digits, and ":" follows them. */
export const [first, last] = ["0", ":"]

export const timeOf = (position: string): number => position === last ? Infinity : Number.parseInt(position)

const textOf = (place: Place): string => `${positionOf(place)}/${place.attempts}/${place.id}`

/** The place in a key, after its prefix. Undefined for a key of another program. */
export const placeOf = (text: string): Place | undefined => {
  const [dueAt, sequence, attempts, id = ""] = text.split("/")
  const place = { dueAt: Number(dueAt), sequence: Number(sequence), attempts: Number(attempts), id }
  return Number.isInteger(place.dueAt + place.sequence + place.attempts) && textOf(place) === text ? place : undefined
}
