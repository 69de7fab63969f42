/** The options `match` and `drop` of a wait. */
import { type Context, Effect, Exit, Predicate } from "effect"
import * as MistakeWarnings from "@dkv/shards/base/MistakeWarnings"
import * as CallSites from "@dkv/shards/base/CallSites"
import type { Body } from "../body/Body.ts"
import * as Exits from "../journal/Exits.ts"
import * as Format from "../journal/Format.ts"

interface Wait {
  readonly body: Body
  readonly awaited: Exits.Schemas & { readonly name: string }
  readonly place: CallSites.Place
}

type Sent = Pick<Format.Event, "exit">

/** It asks `match` once for each event. One that cannot be judged may belong to another wait, so it stays unread. */
export const matcher = (
  wait: Wait & { readonly context: Context.Context<never> },
  match: (value: never) => unknown
): (event: Sent) => boolean => {
  const { awaited, context } = wait
  const answers = new WeakMap<Sent, boolean>()
  const judge = ({ exit }: Sent): boolean => {
    const judged = Effect.runSyncExitWith(context)(Effect.map(Exits.decode(awaited, exit), (decoded) => {
      const answer = Exit.isSuccess(decoded) && match(decoded.value as never)
      if (!Predicate.isPromiseLike(answer) && !Effect.isEffect(answer)) return Boolean(answer)
      throw new Error("it has returned a promise or an effect")
    }))
    if (Exit.isSuccess(judged)) return judged.value
    const why = Exits.reasonOf(judged.cause)
    report(
      wait,
      context,
      "failed-match",
      `leaves an event "${awaited.name}" unread, because match or the schema has failed: ${why}`
    )
    return false
  }
  return (event) => {
    if (!answers.has(event)) answers.set(event, judge(event))
    return answers.get(event)!
  }
}

/** The names of the events for which a wait with `drop` is open, once for each wait. */
const dropping = new WeakMap<Body, Array<string>>()

/** Two such waits drop each other's events. */
export const whileDropping = <A>(wait: Wait, effect: Effect.Effect<A>): Effect.Effect<A> =>
  Effect.withFiber(({ context }) => {
    const { awaited: { name }, body } = wait
    const open = dropping.get(body) ?? []
    dropping.set(body, open)
    if (open.includes(name)) {
      report(
        wait,
        context,
        "parallel-drops",
        `has two open waits with drop for "${name}", and each drops the event of the other: use match`
      )
    }
    open.push(name)
    return Effect.ensuring(effect, Effect.sync(() => open.splice(open.indexOf(name), 1)))
  })

const report = (
  { body, place }: Wait,
  context: Context.Context<never>,
  kind: MistakeWarnings.Kind,
  text: string
): void => {
  const title = Format.titleOf(body.state.journal.start!)
  MistakeWarnings.report(context, {
    kind,
    type: body.instance.workflow._tag,
    line: CallSites.lineOf(place),
    text: `${title} ${text}`
  })
}
