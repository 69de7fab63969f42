/** Measures calls of actors over HTTP/1.1 beside Restate. All three sides have three nodes, and the same client. */
import { Effect } from "effect"
import * as Http from "../../calls/Http.ts"
import { type Load, rate } from "../../calls/Load.ts"
import * as Restate from "../../calls/Restate.ts"
import * as Runners from "../../calls/Runners.ts"
import * as Limits from "../../Limits.ts"
import { type Options, scaled } from "../../Options.ts"
import type { Row } from "../../Report.ts"
import * as Rounds from "../Rounds.ts"

const usual = { kind: "call", actors: Limits.actorEntities, callers: Limits.actorCallers } as const

const over = (addresses: ReadonlyArray<string>, basePath: string) => (load: Load) => {
  let turn = 0
  return Http.attempt(() =>
    rate(load, (id) => Http.post(`http://${addresses[turn++ % addresses.length]}${basePath}/call/Counter/${id}/Add`))
  )
}

export const run = Effect.fnUntraced(function*(options: Options) {
  const [restate, { endpoints, webAddresses }] = [yield* Restate.start(options), yield* Runners.start(options)]
  const [member, handler] = [over(endpoints, "/v1/actors"), over(webAddresses, "")]
  for (const system of [member, handler, restate]) {
    yield* system({ ...usual, millis: scaled(options, Limits.actorWarmupMillis) })
  }
  const load = { ...usual, millis: 1000 * options.seconds }
  const all = yield* Rounds.inTurns(options, "1/s", {
    member: { name: "calls at the members, 100 callers", measure: member(load) },
    handler: { name: "the same at the handlers of the runners", measure: handler(load) },
    restate: { name: `the same with Restate ${Restate.version}`, measure: restate(load) }
  })
  const series = [
    ...Object.values(all),
    Rounds.ratio("members over Restate", all.member, all.restate),
    Rounds.ratio("handlers over Restate", all.handler, all.restate)
  ]
  return { _tag: "Series", row: "actor-http", series } satisfies Row
}, Effect.scoped)
