/** The interface for sending a load to one kind of cluster. */
import { Schema } from "effect"
import type { Effect, Scope } from "effect"
import type { Meter } from "./Meter.ts"
import type { Operation } from "./Workload.ts"

/** A call of the load failed, so the measurement is not valid. */
export class DriverError extends Schema.TaggedError<DriverError>()("DriverError", {
  message: Schema.String,
  cause: Schema.optional(Schema.Defect())
}) {}

export interface RunOptions<Kind = Operation> {
  readonly operation: Kind
  /** Number of callers, spread evenly over the endpoints. Each has one call in progress. */
  readonly callers: number
  /** Connections per endpoint, if the driver supports more than one. */
  readonly connections: number
  readonly meter: Meter
}

export interface Driver<Kind = Operation> {
  /**
   * Connects and runs `callers` callers as long as `meter.start()` returns true. Succeeds when the last call is
   * answered.
   */
  readonly run: (options: RunOptions<Kind>) => Effect.Effect<void, DriverError, Scope.Scope>
}
