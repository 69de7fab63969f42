/** Steps with one kind and name get numbers, in the order in which the body asks for them. */
import * as Format from "../journal/Format.ts"

export const nameOf = (name: string, number: number): string =>
  number === 1 && !/#\d+$/.test(name) ? name : `${name}#${number}`

export type Name = Pick<Format.Entry, "kind" | "name">

export class Numbering {
  private readonly counts = new Map<string, number>()
  /** The numbers that skipped steps have used, the highest ones first. */
  private skipped: Map<string, Array<Format.Range>> | undefined

  /** The number of the next step with this name. */
  next(step: Name): number {
    const key = Format.keyOf(step)
    const skipped = this.skipped?.get(key) ?? []
    let number = (this.counts.get(key) ?? 0) + 1
    while (skipped.length > 0 && skipped.at(-1)![0] <= number) number = Math.max(number, skipped.pop()![1] + 1)
    this.counts.set(key, number)
    return number
  }

  /** The body skips the steps with these numbers, so no other step gets them. */
  skip(key: string, ranges: ReadonlyArray<Format.Range>): void {
    this.skipped ??= new Map()
    this.skipped.set(key, [...this.skipped.get(key) ?? [], ...ranges].sort(([one], [other]) => other - one))
  }
}

export const keyOf = ({ kind, name }: Name, number: number): string =>
  Format.keyOf({ kind, name: nameOf(name, number) })

export const withoutNumber = (name: string): string => name.replace(/#\d+$/, "")

/** The key of the step with the same name whose number is `by` higher. */
export const keyBeside = (step: Name, by: number): string =>
  keyOf({ kind: step.kind, name: withoutNumber(step.name) }, numberOf(step) + by)

export const numberOf = ({ name }: Name): number => Number(/#(\d+)$/.exec(name)?.[1] ?? 1)
