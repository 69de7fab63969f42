/** The options `match` and `drop` of a wait. */
import { type Context, Effect, Exit, Predicate } from "effect"
import * as CallSites from "@dkv/shards/base/CallSites"
import type { Body } from "../body/Body.ts"
import * as Exits from "../journal/Exits.ts"
import type * as Format from "../journal/Format.ts"

interface Wait {
  readonly body: Body
  readonly awaited: Exits.Schemas & { readonly name: string }
  readonly place: CallSites.Place
}

type Sent = Pick<Format.Event, "exit">

/**
 * It asks `match` once for each event. One that cannot be judged may be the awaited one, so no later event and no timeout may overtake it.
 * It ends the wait, and `check` pauses the run in that turn. A turn that pauses takes nothing.
 */
export const matcher = (
  wait: Wait & { readonly context: Context.Context<never> },
  match: (value: never) => unknown
): { readonly matches: (event: Sent) => boolean; readonly check: Effect.Effect<void> } => {
  const { awaited, body, context } = wait
  let failure: string | undefined
  const answers = new WeakMap<Sent, boolean>()
  const judge = ({ exit }: Sent): boolean => {
    const judged = Effect.runSyncExitWith(context)(Effect.map(Exits.decode(awaited, exit), (decoded) => {
      const answer = Exit.isSuccess(decoded) && match(decoded.value as never)
      if (!Predicate.isPromiseLike(answer) && !Effect.isEffect(answer)) return Boolean(answer)
      throw new Error("it has returned a promise or an effect")
    }))
    if (Exit.isSuccess(judged)) return judged.value
    if (body.state.phase._tag === "Stopping") return false
    failure ??= Exits.reasonOf(judged.cause)
    return true
  }
  return {
    matches: (event) => {
      if (!answers.has(event)) answers.set(event, judge(event))
      return answers.get(event)!
    },
    check: Effect.sync(() => {
      if (failure === undefined) return
      const line = CallSites.lineOf(wait.place)
      body.pauseAtDoubt(
        `has a match for "${awaited.name}"${line === undefined ? "" : ` at ${line}`} that has failed: ${failure}. ` +
          "Let it return true or false for each value"
      )
    })
  }
}

/** The names of the events for which a wait with `drop` is open, once for each wait. */
const dropping = new WeakMap<Body, Array<string>>()

/** Two such waits drop each other's events. */
export const whileDropping = <A>(wait: Wait, effect: Effect.Effect<A>): Effect.Effect<A> =>
  Effect.suspend(() => {
    const { awaited: { name }, body } = wait
    const open = dropping.get(body) ?? []
    dropping.set(body, open)
    if (open.includes(name)) {
      body.pauseAtDoubt(`has two open waits with drop for "${name}", and each drops the event of the other: use match`)
    }
    open.push(name)
    return Effect.ensuring(effect, Effect.sync(() => open.splice(open.indexOf(name), 1)))
  })
