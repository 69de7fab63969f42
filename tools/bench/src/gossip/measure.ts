/** Takes one measure of the gossip row in a process of its own. The arguments are its name and an empty directory. */
import { NodeRuntime } from "@effect/platform-node"
import { Console, Effect, Schema } from "effect"
import * as Figures from "./Figures.ts"
import * as Real from "./Real.ts"

const [name, directory = ""] = process.argv.slice(2)
const onMember = Effect.provide(Real.layer(directory))

/** The simulator is not loaded where memory is measured. */
const simulated = Effect.promise(() => import("./Simulated.ts"))

const measures: Record<Figures.Measure, Effect.Effect<Figures.Figures, Error>> = {
  spread: Effect.map(simulated, ({ spread }) => spread()),
  detection: Effect.map(simulated, ({ detection }) => detection()),
  "false deaths": Effect.map(simulated, ({ falseDeaths }) => falseDeaths()),
  reunion: Effect.map(simulated, ({ reunion }) => reunion()),
  idle: Effect.map(simulated, ({ idle }) => idle()),
  signature: Effect.sync(Real.signature),
  warm: onMember(Real.writes("warm")),
  cold: onMember(Real.writes("cold")),
  keys: onMember(Real.keys),
  digest: Effect.sync(Real.digest),
  flood: onMember(Real.flood)
}

Schema.decodeUnknownEffect(Figures.Measure)(name).pipe(
  Effect.flatMap((measure) => measures[measure]),
  Effect.flatMap(Schema.encodeEffect(Figures.Json)),
  Effect.flatMap(Console.log),
  NodeRuntime.runMain
)
