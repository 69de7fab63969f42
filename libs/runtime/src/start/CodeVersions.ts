/**
 * Tells new code from a call of `serve` that only repeats an earlier one. For example, a timer of a replaced module may still call
 * `getApp = () => serve({ actors: [Cart] })`. That must not bring the old `Cart` back.
 */
import type { Program } from "../promise/App.ts"

/** The definitions of a program, by their kind and name. */
export const definitionsOf = (
  { actors = [], layer, schedules = [], workflows = [] }: Program
): ReadonlyMap<string, object> =>
  new Map<string, object>([
    ...actors.map((one) => [`actor ${one.effect.name}`, one] as const),
    ...workflows.map((one) => [`workflow ${one.effect._tag}`, one] as const),
    ...schedules.map((one) => [`schedule ${one.name}`, one] as const),
    ...layer === undefined ? [] : [["layer", layer] as const]
  ])

/** Mutable. It keeps no old code in memory. */
export class CodeVersions {
  current: ReadonlyMap<string, object> = new Map()
  private currentText = ""
  private readonly ids = new WeakMap<object, number>()
  private idCount = 0
  /** The last program that each definition was part of. */
  private readonly lastTexts = new WeakMap<object, string>()

  add(program: Program): void {
    this.current = definitionsOf(program)
    this.currentText = this.textOf(program)
    for (const one of this.current.values()) this.lastTexts.set(one, this.currentText)
  }

  isRepeat(program: Program): boolean {
    const text = this.textOf(program)
    return text === this.currentText ||
      [...definitionsOf(program)].some(([name, one]) => this.current.has(name) && this.lastTexts.get(one) === text)
  }

  private textOf(program: Program): string {
    return JSON.stringify(
      [Array.from(definitionsOf(program).values(), (one) => this.idOf(one)), program.expose],
      (_, value: unknown) => typeof value === "object" && value !== null && "effect" in value ? this.idOf(value) : value
    )
  }

  private idOf(definition: object): number {
    if (!this.ids.has(definition)) this.ids.set(definition, this.idCount++)
    return this.ids.get(definition)!
  }
}
