export { Durations } from "./Durations.ts"
export * as Metrics from "./Metrics.ts"
export * as Sampling from "./Sampling.ts"
