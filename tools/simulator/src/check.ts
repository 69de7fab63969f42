/** Plants every bug in a copy of the sources and checks the types. Runs none of them. */
import { NodeRuntime, NodeServices } from "@effect/platform-node"
import { Effect } from "effect"
import * as Apply from "./Apply.ts"
import { planted } from "./programs/Planted.ts"
import * as Subjects from "./Subjects.ts"

Apply.apply([...Subjects.all.flatMap(Subjects.bugsOf), ...planted]).pipe(
  Effect.provide(NodeServices.layer),
  NodeRuntime.runMain
)
