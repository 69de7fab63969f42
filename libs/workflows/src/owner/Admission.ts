/**
 * The limits of a whole run. Its body begins only when it has all its places, so a run in a queue takes no memory. It keeps them
 * until it finishes. The ticket is in an entry, where a runner of layout 2 finds and releases it too.
 */
import { Clock, Context, Effect } from "effect"
import { isDeepStrictEqual } from "node:util"
import type { Definition } from "../body/Body.ts"
import * as Exits from "../journal/Exits.ts"
import * as Format from "../journal/Format.ts"
import type { Journal } from "../journal/Journal.ts"
import * as Labels from "../journal/Labels.ts"
import * as LimitRules from "../limits/LimitRules.ts"
import type { Loaded } from "./PassOutcomes.ts"
import { validLabels } from "../steps/LabelsAndLog.ts"

/** What a workflow makes of a payload. */
export interface Terms {
  readonly rules: ReadonlyArray<LimitRules.Rule>
  readonly labels: () => Labels.Given
}

/** An annotation of a workflow. The function throws at a mistake. */
export const TermsOf: Context.Reference<((payload: unknown) => Terms) | undefined> = Context.Reference<
  ((payload: unknown) => Terms) | undefined
>("@dkv/actors/Terms", { defaultValue: () => undefined })

export type Verdict =
  | { readonly _tag: "Admitted" }
  | { readonly _tag: "Queued"; readonly entry: Format.Entry }
  | { readonly _tag: "Blocked"; readonly reason: string }

const admitted: Verdict = { _tag: "Admitted" }
const key = Format.keyOf(Format.limitStep)

/** A run that has begun and is ending needs no place. One that is interrupted before that ends without its body if it gets none. */
export const isNeeded = ({ journal }: Loaded, { workflow }: Definition): boolean =>
  (Context.get(workflow.annotations, TermsOf) !== undefined || journal.entries.has(key)) && !journal.isUndoing &&
  (!journal.isInterrupted || journal.entries.values().every(({ exit, kind }) => kind === "limit" && exit === undefined))

/** The limit in whose queue the run is. */
export const waitsFor = ({ entries }: Journal): string | undefined => entries.get(key)?.waitsFor

export const admit = Effect.fnUntraced(
  function*(run: Loaded, { context, workflow }: Definition): Effect.fn.Return<Verdict> {
    const { journal, rows, writer } = run
    const terms = yield* Exits.codecOf(workflow.payloadSchema).decode(Format.payloadOf(journal.start!)).pipe(
      Effect.map((payload) => Context.get(workflow.annotations, TermsOf)?.(payload)),
      Effect.provideContext(context),
      Effect.exit
    )
    if (terms._tag === "Failure") {
      return { _tag: "Blocked", reason: `its payload gives no valid limit: ${Exits.reasonOf(terms.cause)}` }
    }
    const { labels: given, rules = [] } = terms.value ?? {}
    const labels = given === undefined ? {} : Labels.edited({}, validLabels(journal, context, {}, given))
    if (journal.head?.labels === undefined && Object.keys(labels).length > 0) {
      journal.labels = labels
      writer.add({ fill: (changes) => rows.label(changes, labels) })
    }
    // A deploy, or the payload of a new round, may give other keys.
    const { ticket } = journal.entries.get(key) ?? {}
    const keysOf = (all: ReadonlyArray<{ readonly key: string }>): Array<string> => all.map(({ key }) => key)
    if (ticket !== undefined && !isDeepStrictEqual(keysOf([...ticket.before ?? [], ticket]), keysOf(rules))) {
      yield* leave(run)
    }
    return rules.length === 0 || journal.entries.get(key)?.exit !== undefined ? admitted : yield* queue(run, rules)
  }
)

/** Gives the places up, so that the run queues again. An entry that is open at a crash asks for them again too. */
export const leave = Effect.fnUntraced(function*({ journal, lock, rows, shared, writer }: Loaded) {
  const entry = journal.entries.get(key)
  if (entry === undefined) return
  yield* writer.commit((changes) => rows.putEntry(changes, { ...entry, exit: undefined }))
  yield* shared.limiter.release(lock, entry.ticket!)
  journal.entries.delete(key)
  yield* writer.commit((changes) => {
    rows.removeEntry(changes, entry)
    rows.unqueue(changes)
  })
})

/** A run whose body begins waits for no limit. That includes one that is interrupted in a queue, and has steps to undo. */
export const unqueue = ({ journal, rows, writer }: Loaded): void => {
  if (journal.head?.labels?.values[Labels.limit] !== undefined) writer.add({ fill: (changes) => rows.unqueue(changes) })
}

const queue = Effect.fnUntraced(
  function*(run: Loaded, rules: ReadonlyArray<LimitRules.Rule>): Effect.fn.Return<Verdict> {
    const { journal, lock, rows, shared, writer } = run
    const { address, requestId } = journal.start!.envelope
    const put = (entry: Format.Entry): void => {
      journal.entries.set(key, entry)
      writer.add({ fill: (changes) => rows.putEntry(changes, entry) })
    }
    const startedAt = yield* Clock.currentTimeMillis
    if (!journal.entries.has(key)) {
      // The ticket is in the journal before it is in the queue, so the run gives it up however it ends.
      const ticket = LimitRules.ticketOf(rules, `${Format.timeOf(requestId)}-${requestId}`)
      put({ ...Format.limitStep, startedAt, isOptional: true, ticket })
      yield* writer.flush()
    }
    const entry = journal.entries.get(key)!
    const { dueAt = 0, turns = 0 } = entry
    if (startedAt < dueAt) return { _tag: "Queued", entry }
    const needsTurn = LimitRules.needsTurn(rules, entry, startedAt)
    const { at, isReserved, waitsFor } = yield* shared.limiter.enter(lock, entry.ticket!, rules, address, needsTurn)
    const now = yield* Clock.currentTimeMillis
    // A deploy may have changed the rule. A place that the run has from the old one ends only with a new turn.
    const isRateOnly = rules.at(-1)!.concurrent === undefined ? needsTurn || entry.ticket!.isRateOnly : undefined
    const entered = { ...entry, ticket: { ...entry.ticket!, isRateOnly } }
    if (!isReserved || at! > now) {
      return { _tag: "Queued", entry: { ...entered, waitsFor, dueAt: at, turns: isReserved ? turns + 1 : undefined } }
    }
    put({ ...entered, waitsFor: undefined, dueAt: undefined, turns: undefined, endedAt: now, exit: Exits.success() })
    return admitted
  }
)
