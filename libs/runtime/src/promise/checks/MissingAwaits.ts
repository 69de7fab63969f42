/** Finds the operations that a body has never used, and knows the lines of its operations. */
import { Context } from "effect"
import * as MistakeWarnings from "@dkv/shards/base/MistakeWarnings"
import * as CallSites from "@dkv/shards/base/CallSites"
import type { Doubt } from "@dkv/workflows/core/State"
import { textOf } from "@dkv/workflows/turns/Surroundings"

/**
 * A stack costs more than the rest of a step. So only so many operations of a workflow note their lines, and as many again after
 * each mistake that had none. `placesLeft` has the rest, by the names of the workflows.
 */
const placesMax = 1000
const placesLeft = new Map<string, number>()

/** The frames of dkv between the program and its operation. */
const depth = 14

/** A step, a sleep or a wait that no code has used yet. */
interface Begun {
  readonly title: string
  readonly promise: { readonly isHandled: boolean; readonly isSettled?: boolean; readonly kind?: string }
  /** The steps, calls, messages and children that the body had asked for by then. */
  readonly works: number
}

/** That of one execution of a body, or of a compensation. Mutable. */
export class MissingAwaits {
  /** A wait that nothing has used has held up none of the steps after it. */
  readonly doubts: Array<Doubt> = []
  private readonly owner: { readonly name: string; readonly id: string }
  private readonly context: () => Context.Context<never>
  private readonly begun: Array<Begun> = []
  private works = 0
  private places: WeakMap<object, CallSites.Place> | undefined

  constructor(owner: MissingAwaits["owner"], context: MissingAwaits["context"]) {
    this.owner = owner
    this.context = context
  }

  /** The program has asked for a step, a sleep or a wait. */
  onBegin(title: string, promise: Begun["promise"]): void {
    const { begun, works } = this
    while (begun.at(-1)?.promise.isHandled === true) begun.pop()
    begun.push({ title, promise, works })
    if (promise.kind !== "work") this.notePlace(promise)
  }

  /** It asks for anything but a sleep or a wait. */
  onWork(promise: object): void {
    this.works++
    this.notePlace(promise)
  }

  /** The body returns or continues. With `mayBeCutOff`, the code that would have used an operation may still be on its way. */
  onEnd(mayBeCutOff: (promise: object) => boolean): void {
    for (const { promise, title, works } of this.begun.splice(0)) {
      // The run pauses at a step that has no result.
      if (promise.isHandled || (promise.kind === "work" && promise.isSettled === false)) continue
      const { id, name } = this.owner
      const line = this.lineOf(promise)
      if (promise.kind === "work" || works === this.works || mayBeCutOff(promise)) {
        const text = `the workflow ${name} "${id}" has ended, and has never used ${title}: await it`
        MistakeWarnings.report(this.context(), { kind: "missing-await", line, type: name, text })
      } else if (this.doubts.length === 0) {
        const text =
          `has never used ${title}, so the steps after that have not waited. Await it, or begin it only where it is needed`
        this.doubts.push({ key: title, text: textOf(line, text) })
      }
    }
  }

  lineOf(promise: object): string | undefined {
    const place = this.places?.get(promise)
    if (place === undefined) placesLeft.delete(this.owner.name)
    return CallSites.lineOf(place ?? {})
  }

  private notePlace(promise: object): void {
    const { name } = this.owner
    const left = placesLeft.get(name) ?? placesMax
    if (left > 0) placesLeft.set(name, left - 1)
    else if (Context.get(this.context(), MistakeWarnings.Listener) === undefined) return
    ;(this.places ??= new WeakMap()).set(promise, CallSites.capture(undefined, depth))
  }
}
