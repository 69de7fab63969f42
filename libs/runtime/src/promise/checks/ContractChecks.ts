/**
 * Checks the contract of an async body (`docs/guides/workflows/workflows.md`), and names the line that breaks it. It reports only
 * facts.
 */
import { Context } from "effect"
import * as MistakeWarnings from "../../base/MistakeWarnings.ts"
import * as CallSites from "../../base/CallSites.ts"

/** A library may be far below the line that has called it. */
const depth = 40

/** One request starts dozens of resources. */
const looksMax = 64

/**
 * A stack costs more than the rest of a step. So only so many operations of a workflow note their lines, and as many again after
 * each mistake that had none. `placesLeft` has the rest, by the names of the workflows.
 */
const placesMax = 1000
const placesLeft = new Map<string, number>()

/** A step, a sleep or a wait that no code has used yet. */
interface Begun {
  readonly title: string
  readonly promise: { readonly isHandled: boolean }
}

/** That of one execution of a body, or of a compensation. Mutable. */
export class ContractChecks {
  /** Whether the function has gone as far as it can with its results. */
  isAtRest = false
  private readonly owner: { readonly name: string; readonly id: string }
  private readonly context: () => Context.Context<never>
  private readonly begun: Array<Begun> = []
  private places: WeakMap<object, CallSites.Place> | undefined
  private looks = 0
  private hasNamedWork = false

  constructor(owner: ContractChecks["owner"], context: ContractChecks["context"]) {
    this.owner = owner
    this.context = context
  }

  /** `callee` is the function that the resource has called. */
  onOutsideWork(callee: Function): void {
    // Node makes a resource also for `gzipSync` and `randomUUID`. Their asynchronous siblings lead to an ask at rest.
    const line = this.directLine(callee, /^node:(?:internal\/(?:console|crypto)\/|zlib)/)
    if (line === undefined) return
    this.hasNamedWork = true
    this.report(
      "outside-work",
      line,
      "starts a timer or I/O, which each replay repeats: use run.step, run.sleep or run.log"
    )
  }

  /** The function reads the clock or draws a random value, by calling `callee`. */
  onReading(kind: "clock" | "chance", callee: Function): void {
    const line = this.directLine(callee, /^node:internal\/console\//)
    if (line !== undefined) this.report(kind, line, readings[kind])
  }

  /** The function asks for an operation. Only a foreign promise can have woken it from a rest. */
  onAsk(): void {
    if (!this.isAtRest || this.hasNamedWork) return
    this.isAtRest = false
    this.report(
      "foreign-promise",
      CallSites.lineOf(CallSites.capture(this.onAsk, depth)),
      "has awaited a promise that does not come from run, before this call. A replay may go another way: move that into run.step"
    )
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
      if (!promise.isHandled) {
        this.report("missing-await", this.lineOf(promise), `has ended, and has never used ${title}: await it`)
      }
    }
  }

  /** The end of the body cuts off work that another branch awaits. The log has that for each run. */
  onLeft(promise: object, text: string): void {
    const { id, name } = this.owner
    MistakeWarnings.notify(
      this.context(),
      [this.lineOf(promise) ?? [], `the workflow ${name} "${id}" ${text}`].flat().join(": ")
    )
  }

  report(kind: MistakeWarnings.Kind, line: string | undefined, text: string): void {
    const { id, name } = this.owner
    MistakeWarnings.report(this.context(), { kind, line, type: name, text: `the workflow ${name} "${id}" ${text}` })
  }

  private lineOf(promise: object): string | undefined {
    const place = this.places?.get(promise)
    if (place === undefined) placesLeft.delete(this.owner.name)
    return CallSites.lineOf(place ?? {})
  }

  /** The line of the program, unless dkv or one of the `harmless` files has made the call for it. */
  private directLine(callee: Function, harmless: RegExp): string | undefined {
    if (this.looks++ >= looksMax) return undefined
    return CallSites.lineOf(CallSites.capture(callee, depth), (file) => CallSites.isOfDkv(file) || harmless.test(file))
  }
}

const readings = {
  clock: "reads the clock, so each replay gets another time: use await run.now(). For a line of the log, use run.log",
  chance: "draws a random value, so each replay gets another one: use await run.random() or await run.uuid()"
} as const
