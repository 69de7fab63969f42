/** The actors and workflows of `WideLoads.ts`, as `async` functions and with Effect. */
import { Actor, Workflows } from "@dkv/hosting"
import { actor, type ActorSelf, event, workflow } from "@dkv/hosting/promise"
import { Effect, Layer, Schema } from "effect"
import { Rpc } from "effect/rpc"
import { Workflow } from "effect/workflow"
import { Steps } from "../serve/Program.ts"

const Item = Schema.Struct({ id: Schema.Int, name: Schema.String, isDone: Schema.Boolean })
const Items = Schema.Array(Item)

/** Each has about 50 bytes as JSON. */
export const itemsPerKilobyte = 20

const itemsOf = (kilobytes: number): typeof Items.Type =>
  Array.from({ length: itemsPerKilobyte * kilobytes }, (_, id) => ({ id, name: `item number ${id}`, isDone: false }))

export const List = actor("List", {
  initial: { edits: 0, items: itemsOf(0) },
  calls: {
    fill: (self, kilobytes: number) => void (self.state.items = itemsOf(kilobytes)),
    edit: (self) => ++self.state.edits,
    count: (self) => self.state.items.length
  }
})

export const Alarm = actor("Alarm", {
  initial: { rings: 0 },
  calls: {
    set: (self, dueAt: number): Promise<void> => self.timer(Alarm, "ring").at(dueAt).ring(),
    ring: (self: ActorSelf<{ rings: number }>): void => void self.state.rings++
  }
})

export const Sleeper = workflow("Sleeper", {
  key: ({ id }: { id: string; dueAt: number }) => id,
  run: (run, { dueAt }) => run.sleep("nap", new Date(dueAt))
})

export const Report = workflow("Report", {
  payload: Schema.toStandardSchemaV1(Schema.Struct({ id: Schema.String, kilobytes: Schema.Finite })),
  key: ({ id }) => id,
  run: (run, { kilobytes }) => run.step("query", () => itemsOf(kilobytes))
})

export const Limited = workflow("Limited", {
  key: ({ id }: { id: string; places: number }) => id,
  limit: ({ places }) => ({ key: `${places} places`, concurrent: places }),
  run: (run) => run.step("work", () => 1)
})

export const Parent = workflow("Parent", {
  key: ({ id }: { id: string; children: number }) => id,
  async run(run, { children, id }) {
    await Promise.all(Array.from({ length: children }, (_, at) => run.execute(Steps, { id: `${id}-${at}`, steps: 1 })))
  }
})

export const Vote = event("Vote", { repeats: true })

export const Ballot = workflow("Ballot", {
  payload: Schema.toStandardSchemaV1(Schema.Struct({ id: Schema.String, votes: Schema.Finite })),
  key: ({ id }) => id,
  events: [Vote],
  async run(run, { votes }) {
    for (let vote = 0; vote < votes; vote++) await run.wait(Vote)
  }
})

export const Chore = workflow("Chore", { key: ({ id }: { id: string }) => id, run: (run) => run.step("work", () => 1) })

export const EffectList = Actor.make("EffectList", {
  state: Schema.Struct({ edits: Schema.Int, items: Items }),
  initial: { edits: 0, items: [] },
  calls: [Rpc.make("fill", { payload: Schema.Int }), Rpc.make("edit")]
})

export const EffectAlarm = Actor.make("EffectAlarm", {
  state: Schema.Int,
  initial: 0,
  calls: [Rpc.make("set", { payload: Schema.Int }), Rpc.make("ring")]
})

export const EffectSleeper = Workflow.make("EffectSleeper", {
  payload: { id: Schema.String, dueAt: Schema.Int },
  idempotencyKey: ({ id }) => id
})

export const EffectReport = Workflow.make("EffectReport", {
  payload: { id: Schema.String, kilobytes: Schema.Int },
  success: Items,
  idempotencyKey: ({ id }) => id
})

export const layer = Layer.mergeAll(
  EffectList.toLayer((self) => ({
    fill: (kilobytes) => self.set({ edits: 0, items: itemsOf(kilobytes) }),
    edit: () => self.set({ ...self.state, edits: self.state.edits + 1 })
  })),
  EffectAlarm.toLayer((self) => ({
    set: (dueAt) => self.timer("ring").at(dueAt).ring(),
    ring: () => self.set(self.state + 1)
  })),
  EffectSleeper.toLayer(({ dueAt }) => Workflows.sleep("nap", new Date(dueAt))),
  EffectReport.toLayer(({ kilobytes }) =>
    Workflows.step("query", Effect.sync(() => itemsOf(kilobytes)), { success: Items })
  )
)
