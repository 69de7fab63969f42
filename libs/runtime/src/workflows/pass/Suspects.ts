/**
 * The trial of `core/Suspects.ts`. It replays the body with all results in their true order, the held ones too. But it _spares_
 * the fibers that those would interrupt, so each branch still gets its results.
 *
 * A step is astray if a race before it has another winner there, and the body does not ask for the step:
 *
 *     `bank` has failed before `card` succeeded. That decides `raceFirst(bank, card)`, but not `race(bank, card)`.
 */
import { Effect } from "effect"
import * as Limits from "../../base/Limits.ts"
import type { Body, Dependencies } from "../body/Body.ts"
import type { Overtaking } from "../body/Overtaking.ts"
import { type Node, type Observer, Tree } from "../body/Tree.ts"
import * as Exits from "../journal/Exits.ts"
import * as Format from "../journal/Format.ts"
import { Journal } from "../journal/Journal.ts"
import { Round } from "./Round.ts"
import { Samples } from "./Samples.ts"

/** Returns the keys of the steps that are astray. */
export const judge = Effect.fnUntraced(
  function*(dependencies: Dependencies, body: Body, patienceMillis: number): Effect.fn.Return<ReadonlySet<string>> {
    const { journal } = body.state
    const live = body.overtaking!
    const round = new Round<ReadonlySet<string>>(dependencies, inTrueOrder(journal, live), new Samples())
    const twins = new Twins(live)
    const { cursor } = round.state
    const verdict = (): ReadonlySet<string> => astray(journal, live, twins, cursor.taken)
    const decide = (): ReadonlySet<string> | undefined => {
      if (round.blocked !== undefined || round.end !== undefined) return verdict()
      return round.deliverNext(() => true) || !cursor.taken.has(Format.keyOf(live.cause)) ? undefined : verdict()
    }
    round.body.fibers.tree = new Tree(twins)
    // The trial may wait for a lock that the body holds.
    const giveUp = Effect.delay(Effect.sync(verdict), Limits.slowMillis)
    return yield* Effect.raceFirst(round.run(patienceMillis, decide, verdict), giveUp).pipe(
      Effect.ensuring(Effect.sync(() => twins.end()))
    )
  }
)

const astray = (
  { entries }: Journal,
  live: Overtaking,
  twins: Twins,
  asked: ReadonlySet<string>
): ReadonlySet<string> => {
  const unasked = [...live.askers].filter(([key]) => !asked.has(key))
  // Version 0.2.0 starts work that is astray. An uninterruptible part that has begun must come to its end.
  const begun = unasked.filter(([key]) => entries.has(key) && !entries.get(key)!.isUndo && !entries.get(key)!.isLate)
  const settled = new Set(begun.flatMap(([, node]) => [...live.losersBefore(node)]))
  const hasWon = (loser: Node): boolean => {
    const request = live.waits.get(loser)
    const isCause = request !== undefined && Format.keyOf(request) === Format.keyOf(live.cause)
    return !settled.has(loser) && (isCause || twins.hasWon(loser))
  }
  return new Set(unasked.flatMap(([key, node]) => live.losersBefore(node).values().some(hasWon) ? key : []))
}

/** A copy in which nothing is held. A run that stops takes no event, so those that have come follow the cause. */
const inTrueOrder = (journal: Journal, { cause, waits }: Overtaking): Journal => {
  const entries = new Map<string, Format.Entry>()
  for (const [key, entry] of journal.entries) {
    entries.set(key, { ...entry, failure: undefined, isHeld: undefined, stopsAfter: undefined })
  }
  const unread = Map.groupBy(journal.unread.all, ({ name }) => name)
  const arrival = { startedAt: cause.startedAt, position: cause.position! + 0.5, exit: Exits.success(true) }
  for (const { kind, name, topic } of waits.values()) {
    const key = Format.keyOf({ kind, name })
    if (kind !== "event" || entries.get(key)?.exit !== undefined) continue
    const taken = unread.get(topic!)?.shift()
    if (taken !== undefined || journal.events.has(topic!)) {
      entries.set(key, { ...arrival, kind, name, ...taken && { taken } })
    }
  }
  return Object.assign(new Journal(journal.revision), journal, { entries })
}

/** Mutable. Pairs each fiber of the trial with the one that has its place in the body. */
class Twins implements Observer {
  private readonly live: Overtaking
  /** In both directions. */
  private readonly twins = new Map<Node | undefined, Node>()
  /** With the interrupts that are put off. */
  private spared: Map<Node, () => void> | undefined = new Map()

  constructor(live: Overtaking) {
    this.live = live
  }

  onRun(node: Node, isNew: boolean): void {
    if (!isNew) return
    const [parent] = node.ancestors
    const twin = parent === undefined
      ? this.live.tree.root
      : this.twins.get(parent)?.children[parent.children.length - 1]
    if (twin !== undefined) this.twins.set(node, twin).set(twin, node)
  }

  onInterrupt(node: Node, interrupt: () => void): void {
    const twin = this.twins.get(node)
    if (this.spared === undefined || twin === undefined || this.live.interrupted.has(twin)) interrupt()
    else this.spared.set(node, interrupt)
  }

  /** A step that is astray takes a number, so counting would give other steps other names. No step of the body has number 0. */
  numberOf(node: Node, key: string): number {
    return this.twins.get(node)?.numbers.get(key)?.[node.numbers.get(key)?.length ?? 0] ?? 0
  }

  /** Whether this loser of the body has ended by itself here, and its race has interrupted the winner. */
  hasWon(loser: Node): boolean {
    const node = this.twins.get(loser)
    return node?.fiber.pollUnsafe() !== undefined && !node.isInterrupted &&
      node.ancestors[0]!.children.some((each) => this.spared!.has(each))
  }

  end(): void {
    const interrupts = this.spared!.values()
    this.spared = undefined
    for (const interrupt of interrupts) interrupt()
  }
}
