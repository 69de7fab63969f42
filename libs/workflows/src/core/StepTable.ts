/** The table of the open steps of one pass, by their state. */
import type { Step, StepState } from "./Step.ts"

/** Mutable, owned by the core. */
export class StepTable {
  /** All that are not done, by their keys. */
  readonly open: Map<string, Step> = new Map()
  readonly in: Readonly<Record<Exclude<StepState, "done" | "ready">, Set<Step>>> = {
    new: new Set(),
    working: new Set(),
    storing: new Set(),
    waiting: new Set(),
    paused: new Set(),
    parked: new Set()
  }
  /** The recorded results in their order, and then the others by their times. */
  readonly ready: Array<Step> = []
  /** The attempts that are cut off, and have not ended. See `inner/Cleanup.ts`. */
  readonly inCleanup: Set<Step> = new Set()
  private readonly topics = new Map<string, Set<Step>>()

  get isWorking(): boolean {
    if (this.in.storing.size > 0) return true
    for (const step of this.in.working) if (step.isWorking) return true
    return false
  }

  /** Whether the body waits for a step. */
  get isAwaited(): boolean {
    for (const step of this.open.values()) if (step.isAwaited && step.parent === undefined) return true
    return false
  }

  move(step: Step, state: StepState): void {
    if (step.state === "ready") this.ready.splice(this.ready.indexOf(step), 1)
    else if (step.state !== "done") this.in[step.state].delete(step)
    else this.add(step)
    step.state = state
    if (state === "done") return this.remove(step)
    if (state !== "ready") return void this.in[state].add(step)
    this.ready.splice(this.ready.findLastIndex((other) => !isBefore(step, other)) + 1, 0, step)
  }

  /** From now on, messages with this topic wake the step. */
  listen(step: Step, topic: string | undefined): void {
    const others = step.topic === undefined ? undefined : this.topics.get(step.topic)
    if (others?.delete(step) === true && others.size === 0) this.topics.delete(step.topic!)
    step.topic = topic
    if (topic !== undefined) this.topics.set(topic, (this.topics.get(topic) ?? new Set()).add(step))
  }

  listening(topic: string): ReadonlyArray<Step> {
    return [...this.topics.get(topic) ?? []]
  }

  private add(step: Step): void {
    this.open.set(step.key, step)
    if (step.parent !== undefined) (step.parent.inner ??= new Set()).add(step)
    this.listen(step, step.request.topic)
  }

  private remove(step: Step): void {
    this.open.delete(step.key)
    step.parent?.inner?.delete(step)
    this.listen(step, undefined)
  }
}

const isBefore = (one: Step, other: Step): boolean => {
  const [first, second] = [one.entry.position ?? Infinity, other.entry.position ?? Infinity]
  if (first !== second) return first < second
  return one.readyAt === other.readyAt ? one.heldMillis > other.heldMillis : one.readyAt < other.readyAt
}
