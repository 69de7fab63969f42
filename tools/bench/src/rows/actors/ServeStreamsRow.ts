/** Measures streams on three replicas: the bytes to a reader, the tokens a second, and the delay of one token. */
import type { Application } from "@dkv/hosting/promise"
import { Effect } from "effect"
import { randomUUID } from "node:crypto"
import { setTimeout } from "node:timers/promises"
import * as Answers from "../../serve/Answers.ts"
import { Go, ready, Ticks, Tokens } from "../../serve/Features.ts"
import { Counter } from "../../serve/Program.ts"
import * as Statistics from "../../Statistics.ts"
import * as Http from "../../calls/Http.ts"
import { rate } from "../../calls/Load.ts"
import * as Limits from "../../Limits.ts"
import { type Options, scaled } from "../../Options.ts"
import type { Row } from "../../Report.ts"
import * as Replicas from "../../serve/Replicas.ts"
import * as Rounds from "../Rounds.ts"
import { usual } from "./ServeRows.ts"

export const run = Effect.fnUntraced(function*(options: Options) {
  const { app, endpoints, measure } = yield* Replicas.startWithFeatures(options)
  const calls = (millis: number) => measure({ ...usual, millis })
  const tokens = (millis: number) =>
    Http.attempt(async () => Limits.streamTokens * await rate({ ...usual, millis }, () => Answers.read(app)))
  const bytesAfter = (kilobytes: number) => Http.attempt(() => Answers.readOverHttp(app, endpoints[0]!, kilobytes))
  for (const load of [calls, tokens]) yield* load(scaled(options, Limits.actorWarmupMillis / 2))
  const series = [
    ...yield* Rounds.pair(options, "B", {
      first: { name: "1000 tokens to a reader, after 1 MB of history", measure: bytesAfter(Limits.historyKilobytes) },
      second: { name: "the same after none", measure: bytesAfter(0) }
    }),
    ...yield* Rounds.pair(options, "1/s", {
      first: { name: "tokens from 100 steps to 100 readers", measure: tokens(1000 * options.seconds) },
      second: { name: "calls of actors from 100 callers", measure: calls(1000 * options.seconds) }
    }),
    ...yield* Rounds.pair(options, "ms", {
      first: { name: "from an append to its reader", measure: Http.attempt(() => tokenMillis(app)) },
      second: { name: "one call", measure: Http.attempt(() => callMillis(app)) }
    })
  ]
  return { _tag: "Series", row: "serve-streams", series } satisfies Row
}, Effect.scoped)

const tokenMillis = async (app: Application): Promise<number> => {
  const id = randomUUID()
  const times: Array<number> = []
  await app.start(Ticks, { id })
  for await (const { value } of app.read(Ticks, id, Tokens)) {
    if (value === ready) await app.emit(Ticks, id, Go)
    else times.push(Number(process.hrtime.bigint() - BigInt(value)) / 1e6)
  }
  return Statistics.spread(times).median ?? Number.NaN
}

const callMillis = async (app: Application): Promise<number> => {
  const counter = app.call(Counter, randomUUID())
  const times: Array<number> = []
  while (times.length < Limits.timedTokens) {
    await setTimeout(Limits.tokenPauseMillis)
    const begun = performance.now()
    await counter.add()
    times.push(performance.now() - begun)
  }
  return Statistics.spread(times).median ?? Number.NaN
}
