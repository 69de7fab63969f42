import { Predicate } from "effect"

/** An expected error, such as a declined card. It is a result: it reaches the caller, and its work is not tried again. */
export class Failure extends Error {
  readonly _tag = "Failure"
  override readonly name: string = "Failure"
  readonly data: unknown

  /** As with any error, `{ cause: error }` sets the `cause`. */
  constructor(message: string, data?: unknown) {
    super(message, Predicate.hasProperty(data, "cause") && data.cause instanceof Error ? { cause: data.cause } : {})
    this.data = data
  }
}
