/**
 * The attempts of one loop to find a member. A round tries each endpoint once, the healthiest first. So the failures of
 * other loops cannot keep this one from an endpoint. The backoff doubles after each round.
 */
import type { Effect } from "effect"
import type { ClientError } from "../ClientError.ts"
import * as Backoff from "./Backoff.ts"
import type { EndpointHealth } from "./EndpointHealth.ts"

/** Mutable; owned by its loop. */
export class Failover {
  private readonly health: EndpointHealth
  private readonly tried = new Set<string>()
  private readonly incompatible = new Set<string>()
  private failures = 0

  constructor(health: EndpointHealth) {
    this.health = health
  }

  get next(): string {
    return this.health.order.find((endpoint) => !this.tried.has(endpoint))!
  }

  /** Call it when a member has answered. */
  reset(): void {
    if (this.failures === 0) return
    this.failures = 0
    this.tried.clear()
    this.incompatible.clear()
  }

  /** Records how a connection has ended. Returns true if all endpoints in a row were incompatible. */
  isRefusedByAll(endpoint: string, error: ClientError | undefined): boolean {
    if (error?.reason === "Incompatible") this.incompatible.add(endpoint)
    else this.incompatible.clear()
    return this.incompatible.size === this.health.order.length
  }

  /** Records a failure, and returns the wait before the next attempt. */
  failed(endpoint: string): Effect.Effect<void> {
    const { length } = this.health.order
    this.health.failed(endpoint)
    if (this.tried.add(endpoint).size === length) this.tried.clear()
    return Backoff.exponential(Math.floor(this.failures++ / length))
  }
}
