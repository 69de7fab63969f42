/** Events, and `run.wait`. */
import { Effect, Option } from "effect"
import * as Workflows from "../Workflows.ts"
import type { Body } from "@dkv/workflows/body/Body"
import * as Steps from "@dkv/workflows/steps/Steps"
import * as WaitSteps from "@dkv/workflows/steps/WaitSteps"
import type { Bridge } from "./Bridge.ts"
import type { EventType } from "./Caller.ts"
import * as LazyPromise from "./races/LazyPromise.ts"
import * as DefinitionChecks from "./checks/DefinitionChecks.ts"
import * as Schemas from "./Schemas.ts"
import { BodyBridge } from "./BodyBridge.ts"
import type { OperationPromise } from "./OperationPromise.ts"

interface Options {
  /** With true, each wait takes the next event of this name. With false, each gets the first one. By default, a run may get it only once. */
  readonly repeats?: boolean | undefined
}

const checkEvent = DefinitionChecks.known("repeats")
const checkWait = DefinitionChecks.known("timeout", "drop", "match")

/** Defines an event that runs can wait for. The schema checks its value, and may be left out. */
export const event = <Input = void, Output = Input>(
  name: string,
  schema?: Schemas.Standard<Input, Output> | Options,
  options?: Options
): EventType<Input, Output> => {
  if (Schemas.areOptions<Options>(schema)) return event(name, undefined, schema)
  checkEvent(`the event ${name}`, options)
  return {
    effect: Workflows.event(name, { success: Schemas.of<Input>(schema), repeats: options?.repeats }),
    parse: (input) => Schemas.parse(schema, input)
  }
}

export const wait = (
  body: Body,
  bridge: Bridge,
  { effect, parse }: EventType,
  options?: WaitSteps.Options<unknown>
): Promise<unknown> => {
  checkWait("wait", options)
  const received = (value: unknown = true): unknown => value
  const valueOf = Option.match({ onNone: () => undefined, onSome: (sent) => received(parse(sent)) })
  if (!WaitSteps.repeats(effect)) {
    if (bridge instanceof BodyBridge) bridge.lostEvents.beforeWait(effect.name)
    const single = bridge.perform(Effect.map(Workflows.wait(effect, options), valueOf), "wait") as OperationPromise<
      unknown
    >
    single.consumers.origin = "event"
    return single
  }
  Steps.check("wait", effect.name, bridge.context())
  const { drop, match, timeout } = options ?? {}
  const parsing = (test: typeof drop): typeof drop =>
    typeof test === "function" ? (sent) => test(received(parse(sent))) : test
  const waited = WaitSteps.next(body, effect, { timeout, drop: parsing(drop), match: parsing(match) })
  const result = Effect.flatMap(waited, Effect.transposeOption)
  let isOver = false
  return LazyPromise.make(({ reject, resolve }) => {
    if (isOver) return () => {}
    const operation = bridge.operate("wait", (end) => bridge.fork(Effect.map(result, valueOf), end))
    operation.then(resolve, reject)
    return () => {
      isOver = operation.isSettled
      if (bridge instanceof BodyBridge) bridge.withdraw(operation)
    }
  })
}
