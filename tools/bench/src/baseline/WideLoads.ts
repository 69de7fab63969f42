/** The loads of the row serve-width: what else an application does, besides short runs and small calls. */
import { randomUUID } from "node:crypto"
import { fileURLToPath } from "node:url"
import * as Http from "../calls/Http.ts"
import * as Limits from "../Limits.ts"
import * as Answers from "../serve/Answers.ts"
import * as Operations from "../serve/Operations.ts"
import { Steps } from "../serve/Program.ts"
import { atOnce, type Load, lone, steady, times, type Turn, until } from "./Load.ts"
import * as Wide from "./WideProgram.ts"

const { EffectList, List } = Wide

type Measure = Load["measure"]

const one = { count: 1, program: fileURLToPath(new URL("wideReplica.ts", import.meta.url)) } as const
const three = { ...one, count: 3 } as const

const post = ({ endpoints }: Turn, route: string, body?: object) => Http.post(Operations.urlOf(endpoints, route), body)

/** The keys of all messages and timers. A member that has just restarted may still open a large store. */
const pending = ({ client }: Turn): Promise<number> =>
  client.count({ prefix: "actors/shard/", timeout: Limits.actorStartMillis })

const sleep = (sleeper: typeof Wide.Sleeper | typeof Wide.EffectSleeper): Measure =>
  atOnce(async ({ app, size }, dueAt) => {
    const results: Array<Promise<unknown>> = []
    await times(size, async () => {
      const payload = { id: randomUUID(), dueAt }
      await app.start(sleeper, payload)
      results.push(app.execute(sleeper, payload))
    })
    await until(
      "all runs sleep",
      async () => (await app.workflows.count({ status: "running" })).every(({ count }) => count === 0)
    )
    return () => Promise.all(results)
  })

const ring = (alarm: typeof Wide.Alarm | typeof Wide.EffectAlarm): Measure =>
  atOnce(async (turn, dueAt) => {
    await times(turn.size, () => turn.app.call(alarm, randomUUID()).set(dueAt))
    return () => until("all timers have fired", async () => await pending(turn) === 0)
  })

const onList =
  (list: typeof List | typeof EffectList, call: (turn: Turn, id: string) => Promise<unknown>): Measure =>
  async (turn) => {
    const id = randomUUID()
    await turn.app.call(list, id).fill(turn.size)
    return lone(turn, () => call(turn, id))
  }

const report =
  (execute: (turn: Turn, payload: { id: string; kilobytes: number }) => Promise<ReadonlyArray<unknown>>): Measure =>
  (turn) =>
    lone(turn, async () => {
      const { length } = await execute(turn, { id: randomUUID(), kilobytes: turn.size })
      if (length !== Wide.itemsPerKilobyte * turn.size) {
        throw new Error(`a result of ${turn.size} kB has ${length} items`)
      }
    })

const ballot = (emit: (turn: Turn, id: string) => Promise<unknown>): Measure => (turn) =>
  lone(turn, async () => {
    const payload = { id: randomUUID(), votes: turn.size }
    await turn.app.start(Wide.Ballot, payload)
    await times(turn.size, () => emit(turn, payload.id))
    await turn.app.execute(Wide.Ballot, payload)
  })

const state = { title: "a call on a state of N kB", sizes: [500], unit: "ms", replicas: one } as const
const results = { title: "a run whose step returns N kB", sizes: [500], unit: "ms", replicas: one } as const
const events = { title: "a run that takes N events", sizes: [1000], unit: "ms", replicas: one } as const
const streams = { title: "streams of 1000 tokens, N at a time", sizes: [100], replicas: one } as const
const timers = { title: "N timers of actors that end at once", sizes: [10_000], unit: "ms", replicas: one } as const
const sleeps = { title: "N sleeps that end at once", sizes: [1000], unit: "ms", replicas: one } as const

/** A name ends with its style, unless that is `async` functions. Only those have two sizes. */
export const loads: Readonly<Record<string, Load>> = {
  "state": { ...state, sizes: [50, 500], measure: onList(List, ({ app }, id) => app.call(List, id).edit()) },
  "state-read": { ...state, measure: onList(List, ({ app }, id) => app.call(List, id).count()) },
  "state-effect": { ...state, measure: onList(EffectList, ({ app }, id) => app.call(EffectList, id).edit()) },
  "state-http": { ...state, measure: onList(List, (turn, id) => post(turn, `call/List/${id}/edit`)) },
  "results": { ...results, sizes: [50, 500], measure: report(({ app }, payload) => app.execute(Wide.Report, payload)) },
  "results-effect": { ...results, measure: report(({ app }, payload) => app.execute(Wide.EffectReport, payload)) },
  "results-http": {
    ...results,
    measure: report(async (turn, payload) => JSON.parse(await post(turn, "execute/Report", payload)).result)
  },
  "children": {
    title: "a run with N children at once",
    sizes: [10, 1000],
    unit: "ms",
    replicas: one,
    measure: (turn) => lone(turn, () => turn.app.execute(Wide.Parent, { id: randomUUID(), children: turn.size }))
  },
  "events": { ...events, sizes: [10, 1000], measure: ballot(({ app }, id) => app.emit(Wide.Ballot, id, Wide.Vote)) },
  "events-http": { ...events, measure: ballot((turn, id) => post(turn, `emit/Ballot/${id}/Vote`)) },
  "streams": { ...streams, sizes: [1, 100], measure: (turn) => steady(turn, turn.size, () => Answers.read(turn.app)) },
  "streams-http": {
    ...streams,
    measure: (turn) => steady(turn, turn.size, () => Answers.readOverHttp(turn.app, turn.endpoints[0]!, 0))
  },
  "timers": { ...timers, sizes: [1000, 10_000], measure: ring(Wide.Alarm) },
  "timers-effect": { ...timers, sizes: [1000], measure: ring(Wide.EffectAlarm) },
  "sleeps": { ...sleeps, sizes: [1000, 10_000], measure: sleep(Wide.Sleeper) },
  "sleeps-effect": { ...sleeps, measure: sleep(Wide.EffectSleeper) },
  "limit": {
    title: "runs of one step under a limit of N",
    sizes: [10, 1000],
    replicas: three,
    measure: (turn) =>
      steady(turn, Limits.actorCallers, () => turn.app.execute(Wide.Limited, { id: randomUUID(), places: turn.size }))
  },
  "backlog": {
    title: "from a restart with a backlog of N runs until another run has ended",
    sizes: [2000, 200_000],
    unit: "ms",
    // Its runners stay stopped, so no other load can share them.
    replicas: { ...one },
    whileStopped: async (turn) =>
      times(turn.size - await pending(turn), () => turn.app.start(Wide.Chore, { id: randomUUID() })),
    measure: async ({ app, begunAt }) => {
      await app.execute(Steps, { id: randomUUID(), steps: 1 })
      return { value: Date.now() - begunAt, count: 1 }
    }
  }
}
