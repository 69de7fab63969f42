/** The actor, the events and the workflows that all programs share. The key of a run selects its script. */
import { Workflows } from "@dkv/hosting"
import { actor, event, stream, workflow, type WorkflowRun } from "@dkv/runtime/promise"
import { Predicate, Schema } from "effect"
import { Workflow } from "effect/workflow"
import * as Names from "../language/Names.ts"
import { allOps, appends, type EventName, labels, type Program } from "../language/Program.ts"
import type { Payload, Values } from "./Probe.ts"
import type { Recorder } from "./Recorder.ts"

export const Output = stream<string>("Output")

/** Each program has one. It keeps the address of each message. In a program with streams, it appends that too. */
export const tally = (recorder: Recorder) =>
  actor("Tally", {
    initial: [] as Array<string>,
    calls: {
      add(self, address: string) {
        const { deliveries, program } = recorder.historyOf(address)
        if (!deliveries.has(address)) deliveries.set(address, recorder.now())
        self.state.push(address)
        if (allOps(program).some(appends)) void self.append(Output, address)
        return address
      },
      report() {}
    }
  })

export type Tally = ReturnType<typeof tally>

export const asyncEvent = (program: number, name: EventName) =>
  event(Names.event(program, name), Schema.toStandardSchemaV1(Schema.String), { repeats: name === "Note" })

export const effectEvent = (program: number, name: EventName) =>
  Workflows.event(Names.event(program, name), { success: Schema.String, repeats: name === "Note" })

/** The limits and the first labels of the runs. */
export const settings = (recorder: Recorder) => ({
  limit: ({ key }: Payload): Array<Workflows.Limit> => {
    const { limit, number } = recorder.historyOf(key).program
    const [wide, narrow] = Names.limits(number)
    const all = [{ key: wide, concurrent: 2, priority: "abc".indexOf(key.at(-1)!) - 1 }, { key: narrow, concurrent: 1 }]
    return limit === undefined ? [] : limit === "list" ? all : all.slice(1)
  },
  labels: ({ key }: Payload): Record<string, number> => {
    const { program } = recorder.historyOf(key)
    return allOps(program).some(labels) ? { program: program.number } : {}
  }
})

export const EffectFlow = Workflow.make("EffectFlow", {
  payload: { key: Schema.String, round: Schema.Int },
  success: Schema.Array(Schema.String),
  error: Schema.String,
  idempotencyKey: ({ key }) => key
})

export const asyncFlows = (
  recorder: Recorder,
  run: (run: WorkflowRun<Payload>, payload: Payload) => Promise<Values>
) => {
  // As with `z.string().transform(Number)`, its output is no valid input.
  const validate = (given: unknown) =>
    Predicate.hasProperty(given, "isParsed")
      ? { issues: [{ message: "it is parsed already" }] }
      : { value: { token: `token${recorder.now().order}`, ...given as Payload, isParsed: true } }
  const withDefault = { "~standard": { version: 1, vendor: "dkv", validate } } as const
  const key = (payload: Payload): string => payload.key
  return {
    AsyncFlow: workflow<Payload, Values, Payload>("AsyncFlow", { ...settings(recorder), onError: "fail", key, run }),
    PausingFlow: workflow<Payload, Values, Payload>("PausingFlow", {
      ...settings(recorder),

      key,
      run
    }),
    FlowWithDefault: workflow<Payload, Values, Payload>("FlowWithDefault", {
      ...settings(recorder),
      onError: "fail",
      payload: withDefault,
      key,
      run
    })
  }
}

export type AsyncFlows = ReturnType<typeof asyncFlows>

export const asyncFlowOf = (flows: AsyncFlows, program: Program, run: number): AsyncFlows["AsyncFlow"] => {
  if (run === 0 && program.hasDefault) return flows.FlowWithDefault
  return run === 0 && program.pausesAtBug ? flows.PausingFlow : flows.AsyncFlow
}

/** A short timeout needs its unit. */
export const timeoutOf = (millis: number | undefined): `${number} millis` | undefined =>
  millis === undefined ? undefined : `${millis} millis`
