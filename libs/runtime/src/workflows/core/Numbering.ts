/** Steps with one kind and name get numbers, in the order in which the body asks for them. */
import * as Format from "../journal/Format.ts"
import type { Journal } from "../journal/Journal.ts"

export const nameOf = (name: string, number: number): string =>
  number === 1 && !/#\d+$/.test(name) ? name : `${name}#${number}`

type Name = Pick<Format.Entry, "kind" | "name">

/** Mutable. */
export class Numbering {
  private readonly journal: Journal
  private readonly counts = new Map<string, number>()
  /** The numbers that skipped steps have used, the highest ones first. */
  private readonly skipped = new Map<string, Array<Format.Range>>()
  /** The keys of the steps that have got their numbers out of turn. */
  private readonly early = new Set<string>()
  /** The required steps by `groupOf`, the highest numbers first. Only a replay with another payload needs them. */
  private groups: Map<string, Array<Format.Entry>> | undefined

  constructor(journal: Journal) {
    this.journal = journal
  }

  /**
   * The number of the next step with this name. Parallel calls have no fixed order, so one with a `digest` finds its own record:
   *
   *     journal:  all(book("tea"), book("cup"))
   *     code:     a promise or an added step holds up the first branch, and `book("cup")` comes first.
   */
  next(step: Name, digest?: string): number {
    const number = this.advance(step, (number) => this.early.size > 0 && this.early.has(keyOf(step, number)))
    const own = digest === undefined ? undefined : this.takeParallel(step, number, digest)
    if (own !== undefined) this.counts.set(Format.keyOf(step), number - 1)
    return own ?? number
  }

  /** The number of the next `known` record with this digest, or else one that no such record has. See `Matching.ts`. */
  byPayload(step: Name, digest: string, known: ReadonlySet<string>): number {
    const group = this.recordsOf(step, digest)
    if (group.length > 0 && known.has(Format.keyOf(group.at(-1)!))) return numberOf(group.pop()!)
    return this.advance(step, (number) => {
      const key = keyOf(step, number)
      return known.has(key) && hasPayload(this.journal.entries.get(key))
    })
  }

  /** The body skips the steps with these numbers, so no other step gets them. */
  skip(key: string, ranges: ReadonlyArray<Format.Range>): void {
    this.skipped.set(key, [...this.skipped.get(key) ?? [], ...ranges].sort(([one], [other]) => other - one))
  }

  private advance(step: Name, isTaken: (number: number) => boolean): number {
    const key = Format.keyOf(step)
    const skipped = this.skipped.get(key) ?? []
    let number = this.counts.get(key) ?? 0
    do {
      number++
      while (skipped.length > 0 && skipped.at(-1)![0] <= number) number = Math.max(number, skipped.pop()![1] + 1)
    } while (isTaken(number))
    this.counts.set(key, number)
    return number
  }

  /** A later number with this digest, if its step had begun before the result of the one that is due. */
  private takeParallel(step: Name, number: number, digest: string): number | undefined {
    const due = this.journal.entries.get(keyOf(step, number))
    if (due?.digest === undefined || due.digest === digest) return undefined
    const group = this.recordsOf(step, digest)
    while (group.length > 0 && numberOf(group.at(-1)!) < number) group.pop()
    const own = group.at(-1)
    if (own === undefined || Format.askedAfterOf(own) >= (due.position ?? Infinity)) return undefined
    this.early.add(Format.keyOf(group.pop()!))
    return numberOf(own)
  }

  private recordsOf(step: Name, digest: string): Array<Format.Entry> {
    this.groups ??= Map.groupBy(
      [...this.journal.entries.values()].filter(hasPayload).sort((one, other) => numberOf(other) - numberOf(one)),
      groupOf
    )
    return this.groups.get(groupOf({ kind: step.kind, name: nameOf(step.name, 1), digest })) ?? []
  }
}

const hasPayload = (entry: Format.Entry | undefined): boolean => entry?.digest !== undefined && !entry.isOptional

const keyOf = ({ kind, name }: Name, number: number): string => Format.keyOf({ kind, name: nameOf(name, number) })

/** The same for all steps with one target and one payload. */
export const groupOf = ({ digest, kind, name }: Pick<Format.Entry, "digest" | "kind" | "name">): string =>
  `${digest} ${kind}/${name.replace(/#\d+$/, "")}`

/** The key of the step with the same name whose number is `by` higher. */
export const keyBeside = (step: Name, by: number): string =>
  keyOf({ kind: step.kind, name: step.name.replace(/#\d+$/, "") }, numberOf(step) + by)

export const numberOf = ({ name }: Name): number => Number(/#(\d+)$/.exec(name)?.[1] ?? 1)
