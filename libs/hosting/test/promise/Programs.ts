/** An actor and a workflow for the tests of async functions. */
import { MessageLists, type Store } from "@dkv/runtime/internal/admin"
import { Effect, Layer, Schema, Stream } from "effect"
import * as v from "valibot"
import { onTestFinished } from "vitest"
import { z } from "zod"
import { actor, event, Failure, type WorkflowRun, type Self, workflow } from "../../src/promise.ts"
import { serveTest } from "../../src/testing.ts"
import { Actors } from "../../src/index.ts"

export const open: typeof serveTest = async (options) => {
  const app = await serveTest(options)
  onTestFinished(app.close)
  return app
}

export let leaked: Self<{ items: Array<unknown> }>
export const Box = actor("Box", {
  initial: { items: [] as Array<unknown> },
  payloads: {
    zod: z.object({ n: z.number().transform((n) => n * 100) }),
    valibot: v.object({ n: v.number() }),
    effect: Schema.toStandardSchemaV1(Schema.Struct({ n: Schema.Finite }))
  },
  calls: {
    zod: (_, { n }) => n,
    valibot: (_, { n }) => n,
    effect: (_, { n }) => n,
    empty: (self) => self.clear(),
    async put(self, item: unknown) {
      leaked = self
      self.state.items.push(item)
      return item
    },
    async spread(self, fails: boolean) {
      self.state.items.push("own")
      void self.send(Box, self.id).put("sent")
      void self.timer(Box, "later").after("1 day").put("timer")
      if (fails) throw new Failure("no", { at: new Date(5) })
    }
  }
})

export const Go = event("Go")
export const flowOf = <A>(run: (run: WorkflowRun) => Promise<A>) =>
  workflow("Flow", { key: ({ id }: { id: string }) => id, run })

/** The same with a schema, which `expose` needs. */
export const checkedFlowOf = <A>(run: (run: WorkflowRun<{ id: string }>) => Promise<A>) =>
  workflow("Flow", { payload: z.object({ id: z.string() }), key: ({ id }) => id, run })

/** A program with this layer can list its keys. */
export const keysOf = () => {
  let store: Actors.Actors["Service"]["store"]
  const below = (folder: string) => store.client.stream({ prefix: store.layout.prefix + folder })
  return {
    layer: Layer.effectDiscard(Actors.Actors.useSync((parts) => store = parts.store)),
    keys: async (...folders: Array<string>) =>
      (await Effect.runPromise(Stream.runCollect(Stream.flatMap(Stream.fromArray(folders), below)))).map(({ key }) =>
        Buffer.from(key).toString()
      )
  }
}

/** A program with this layer can list and repair its messages. */
export const operatorOf = () => {
  let store: Store
  const repair = <A, E>(use: (store: Store) => Effect.Effect<A, E>): Promise<A> => Effect.runPromise(use(store))
  return {
    layer: Layer.effectDiscard(Actors.Actors.useSync((parts) => store = parts.store)),
    repair,
    failed: async () => (await repair((store) => MessageLists.failed(store, {}, {}))).items
  }
}
