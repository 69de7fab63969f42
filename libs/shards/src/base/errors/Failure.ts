import { Predicate } from "effect"
import { isError } from "../Builtins.ts"
import * as FailureClasses from "./FailureClasses.ts"

/**
 * An expected error, such as a declined card. It is a result: it reaches the caller, and its work is not tried again. A subclass keeps
 * its fields, and `instanceof` recognizes it by the name of its class.
 */
export class Failure extends Error {
  readonly _tag = "Failure"
  override readonly name: string = "Failure"
  readonly data: unknown

  /** As with any error, `{ cause: error }` sets the `cause`. */
  constructor(message: string, data?: unknown) {
    super(message, Predicate.hasProperty(data, "cause") && isError(data.cause) ? { cause: data.cause } : {})
    this.data = data
  }

  static {
    FailureClasses.install(this)
  }
}
