/** Tests actors and workflows under faults, in virtual time. */
export * as Simulation from "./simulation/Simulation.ts"
export { SimulationError } from "./simulation/SimulationError.ts"
