/** Warns of an operation that a body has never used, and knows the lines of its operations. */
import { Context } from "effect"
import * as MistakeWarnings from "@dkv/shards/base/MistakeWarnings"
import * as CallSites from "@dkv/shards/base/CallSites"

/**
 * A stack costs more than the rest of a step. So only so many operations of a workflow note their lines, and as many again after
 * each mistake that had none. `placesLeft` has the rest, by the names of the workflows.
 */
const placesMax = 1000
const placesLeft = new Map<string, number>()

/** A step, a sleep or a wait that no code has used yet. */
interface Begun {
  readonly title: string
  readonly promise: { readonly isHandled: boolean; readonly isSettled?: boolean; readonly kind?: string }
}

/** That of one execution of a body, or of a compensation. Mutable. */
export class MissingAwaits {
  private readonly owner: { readonly name: string; readonly id: string }
  private readonly context: () => Context.Context<never>
  private readonly begun: Array<Begun> = []
  private places: WeakMap<object, CallSites.Place> | undefined

  constructor(owner: MissingAwaits["owner"], context: MissingAwaits["context"]) {
    this.owner = owner
    this.context = context
  }

  /** The program has called a method of its run, and that has called `callee`. */
  onBegin(title: string, callee: Function, promise: Begun["promise"]): void {
    const { begun, owner: { name } } = this
    while (begun.at(-1)?.promise.isHandled === true) begun.pop()
    begun.push({ title, promise })
    const left = placesLeft.get(name) ?? placesMax
    if (left > 0) placesLeft.set(name, left - 1)
    else if (Context.get(this.context(), MistakeWarnings.Listener) === undefined) return
    ;(this.places ??= new WeakMap()).set(promise, CallSites.capture(callee, 3))
  }

  /** The body returns or continues. */
  onEnd(): void {
    for (const { promise, title } of this.begun.splice(0)) {
      // The run pauses at a step that has no result.
      if (promise.isHandled || (promise.kind === "work" && promise.isSettled === false)) continue
      const { id, name } = this.owner
      const text = `the workflow ${name} "${id}" has ended, and has never used ${title}: await it`
      MistakeWarnings.report(this.context(), { kind: "missing-await", line: this.lineOf(promise), type: name, text })
    }
  }

  lineOf(promise: object): string | undefined {
    const place = this.places?.get(promise)
    if (place === undefined) placesLeft.delete(this.owner.name)
    return CallSites.lineOf(place ?? {})
  }
}
