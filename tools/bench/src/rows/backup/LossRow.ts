/** Kills a member under load, and measures the age of the first acknowledged write that its backup lacks. */
import { Effect, Fiber } from "effect"
import { randomBytes } from "node:crypto"
import { toBenchError } from "../../BenchError.ts"
import * as Limits from "../../Limits.ts"
import type { Options } from "../../Options.ts"
import type { Row } from "../../Report.ts"
import * as Rounds from "../Rounds.ts"
import * as Filling from "../size/Filling.ts"
import * as Site from "./Site.ts"

const lostMillis = Effect.fnUntraced(function*(options: Options) {
  const site = yield* Site.make(options)
  const member = yield* site.start(true)
  const value = randomBytes(Limits.valueBytes)
  const answers: Array<{ readonly revision: number; readonly at: number }> = []
  const put = Effect.suspend(() => site.client.put(Filling.keyOf(answers.length % Limits.keys), value)).pipe(
    Effect.map(({ revision }) => answers.push({ revision, at: performance.now() }))
  )
  const callers = Limits.actorCallers
  const load = yield* Effect.forkChild(Effect.replicateEffect(Effect.forever(put), callers, { concurrency: callers }))
  yield* Effect.raceFirst(Effect.sleep(1000 * (options.seconds + Math.random())), Fiber.join(load))
  const killedAt = performance.now()
  yield* Effect.all([member.kill, Fiber.interrupt(load), site.loseDisk])
  const restored = yield* site.restore()
  return killedAt - (answers.find(({ revision }) => revision > restored)?.at ?? killedAt)
}, Effect.scoped)

export const run = Effect.fnUntraced(function*(options: Options) {
  const { lost } = yield* Rounds.inTurns(options, "ms", {
    lost: { name: "the acknowledged writes that are lost with the disk", measure: lostMillis(options) }
  })
  return { _tag: "Series", row: "backup-loss", series: [lost] } satisfies Row
}, Effect.mapError(toBenchError))
