/**
 * The order in which admin calls try the endpoints. Those that have failed come last. Otherwise each call would spend
 * its time on the same endpoints. Mutable.
 */
import { Effect } from "effect"

export class EndpointOrder {
  /** Endpoints that could not serve their last call, the last of them last. */
  private readonly failing = new Set<string>()

  sort(endpoints: ReadonlyArray<string>): ReadonlyArray<string> {
    return [
      ...endpoints.filter((endpoint) => !this.failing.has(endpoint)),
      ...[...this.failing].filter((endpoint) => endpoints.includes(endpoint))
    ]
  }

  /** An endpoint that is failing already keeps its place. */
  markFailing(endpoint: string): void {
    this.failing.add(endpoint)
  }

  reset(endpoint: string): void {
    this.failing.delete(endpoint)
  }

  /** Moves the endpoint to the end after `millis`, unless it is interrupted before. */
  demoteAfter(endpoint: string, millis: number): Effect.Effect<never> {
    return Effect.flatMap(Effect.sleep(millis), () => {
      this.reset(endpoint)
      this.markFailing(endpoint)
      return Effect.never
    })
  }
}
