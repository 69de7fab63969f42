/** Shows a test the code of the workflows that its program has registered. */
import { Context, Effect } from "effect"
import { WorkflowEngine } from "effect/workflow"
import type { Store } from "@dkv/shards/storage/Store"
import type { Definition } from "./body/Body.ts"
import * as RunIds from "./body/RunIds.ts"
import { StoreOfRun } from "./steps/QueueOffers.ts"

export type { Definition }

type Engine = WorkflowEngine.WorkflowEngine["Service"]

/** The same engine. Each workflow is in `definitions` by its name, as long as it is registered. */
export const collecting = (engine: Engine, store: Store, definitions: Map<string, Definition>): Engine => {
  const register: Engine["register"] = Effect.fnUntraced(function*(workflow, body) {
    yield* engine.register(workflow, body)
    const context = RunIds.inOrder(yield* Effect.context()).pipe(
      Context.add(WorkflowEngine.WorkflowEngine, engine),
      Context.add(StoreOfRun, store)
    )
    const definition = { workflow, body, context } as Definition
    definitions.set(workflow._tag, definition)
    yield* Effect.addFinalizer(() =>
      Effect.sync(() => definitions.get(workflow._tag) === definition && definitions.delete(workflow._tag))
    )
  })
  return { ...engine, register }
}
