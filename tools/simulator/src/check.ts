/** Plants every bug in a copy of the sources and checks the types. Runs none of them. */
import { NodeRuntime, NodeServices } from "@effect/platform-node"
import { Effect } from "effect"
import * as ActorsPlanted from "./ActorsPlanted.ts"
import * as Apply from "./Apply.ts"
import * as GossipPlanted from "./GossipPlanted.ts"
import { planted } from "./Planted.ts"

Apply.apply([...planted, ...GossipPlanted.planted, ...ActorsPlanted.planted]).pipe(
  Effect.provide(NodeServices.layer),
  NodeRuntime.runMain
)
