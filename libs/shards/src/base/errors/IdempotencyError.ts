import { Mistake } from "./Mistake.ts"

/** The idempotency key belongs to another call or payload, so this one has not run. A repeat gets the same error. With Effect, it is a defect. */
export class IdempotencyError extends Mistake {
  override readonly name: string = "IdempotencyError"
}
