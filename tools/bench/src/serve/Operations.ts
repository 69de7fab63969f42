/** What a caller does with the replicas of `Program.ts`. Each function takes the id of an actor. */
import type { Application } from "@dkv/hosting/promise"
import { randomUUID } from "node:crypto"
import * as Http from "../calls/Http.ts"
import { expectSteps, type Load } from "../calls/Load.ts"
import { Approved, Counter, Purchase, Steps } from "./Program.ts"

export type Operation = (id: string) => Promise<unknown>

export const call = (app: Application): Operation => (id) => app.call(Counter, id).add()

export const callOverHttp = (endpoints: ReadonlyArray<string>): Operation => (id) =>
  Http.post(urlOf(endpoints, `call/Counter/${id}/add`))

export const execute =
  (app: Application, { stepMillis, steps = 1 }: Pick<Load, "stepMillis" | "steps">): Operation => () =>
    app.execute(Steps, { id: randomUUID(), steps, ...stepMillis && { stepMillis } }).then(expectSteps(steps))

export const purchase = (app: Application): Operation => async (customer) => {
  const payload = { id: randomUUID(), customer }
  await app.start(Purchase, payload)
  await app.emit(Purchase, payload.id, Approved, { by: "ann" })
  expectSteps(5)(await app.execute(Purchase, payload))
}

let turn = 0

/** The members take turns. */
export const urlOf = (endpoints: ReadonlyArray<string>, route: string): string =>
  `http://${endpoints[turn++ % endpoints.length]}/v1/actors/${route}`
