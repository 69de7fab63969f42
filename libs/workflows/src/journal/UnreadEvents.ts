/** The repeated events of one run that no wait has taken. Those of each name are in the order of their commits. */
import type { Reference } from "../large/Values.ts"
import * as Limits from "@dkv/shards/base/Limits"
import type * as Format from "./Format.ts"

export class UnreadEvents {
  size = 0
  /** About their size in memory. */
  weight = 0
  /** Their large values. */
  readonly large: Set<Reference> = new Set()
  private readonly byName = new Map<string, Array<Format.Queued>>()
  /** A read has shown all events up to this revision. */
  private readonly revision: number
  /** The ids of the later ones. A message and a watch may both bring one. */
  private readonly received = new Set<string>()

  constructor(revision: number) {
    this.revision = revision
  }

  get all(): Array<Format.Queued> {
    return [...this.byName.values()].flat().sort(inOrder)
  }

  /** Whether the next round of `continueWith` should take it over. A read of a long backlog for each event would be quadratic. */
  get isWorthKeeping(): boolean {
    return this.size > Limits.readsMax && this.received.size < Limits.journalStepsMax
  }

  first(name: string, matches: (event: Format.Queued) => boolean = () => true): Format.Queued | undefined {
    return this.byName.get(name)?.find(matches)
  }

  /** Adds one from the read of the journal. */
  add(given: Format.Queued, revision: number): void {
    const event = { revision, ...given }
    const others = this.byName.get(event.name) ?? []
    others.splice(others.findLastIndex((other) => inOrder(other, event) < 0) + 1, 0, event)
    this.byName.set(event.name, others)
    this.size++
    if (event.exit.large !== undefined) this.large.add(event.exit.large)
    this.weight += weightOf(event)
  }

  /** Adds one that may be known already. */
  receive(event: Format.Queued, revision: number): void {
    if (revision <= this.revision || this.received.has(event.id)) return
    this.received.add(event.id)
    this.add(event, revision)
  }

  take(event: Format.Queued): Format.Queued {
    const all = this.byName.get(event.name)!
    all.splice(all.indexOf(event), 1)
    if (all.length === 0) this.byName.delete(event.name)
    this.size--
    if (event.exit.large !== undefined) this.large.delete(event.exit.large)
    this.weight -= weightOf(event)
    return event
  }
}

export const inOrder = (one: Format.Queued, other: Format.Queued): number =>
  one.revision! - other.revision! || Number(BigInt(one.id) - BigInt(other.id))

const weightOf = ({ bytes }: Format.Queued): number => 512 + 2 * bytes
