/** The parts of a simulation, for tools that plan their own faults. It is no entry point of the package `dkv`. */
export { type MakeRuntime, Process, RunnerClient, withRuntime } from "./simulation/Process.ts"
export { Stage, startMillis } from "./simulation/Stage.ts"
