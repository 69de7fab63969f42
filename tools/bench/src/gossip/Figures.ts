/** The measures of the gossip row, and what the process of each prints. */
import { Schema } from "effect"

/** These depend only on their seed, so they run once. */
export const simulated = ["spread", "detection", "false deaths", "reunion", "idle"] as const
export const real = ["signature", "warm", "cold", "keys", "digest", "flood"] as const

export const Measure = Schema.Literals([...simulated, ...real])
export type Measure = typeof Measure.Type

export const Figures = Schema.Array(Schema.Struct({ name: Schema.String, unit: Schema.String, value: Schema.Number }))
export type Figures = typeof Figures.Type

export const Json = Schema.fromJsonString(Figures)
