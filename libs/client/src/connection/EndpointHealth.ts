/**
 * The endpoints of a client, ordered by their health. Batches, watches and admin calls share this record, so only one
 * of them has to wait for a dead member. It decides where the next attempt goes, and closes no connection that works.
 */

/** Mutable; one for each client. */
export class EndpointHealth {
  /** The best endpoint first, and the one that has failed last at the end. Each change makes a new array. */
  order: ReadonlyArray<string>

  constructor(endpoints: ReadonlyArray<string>) {
    this.order = [...new Set(endpoints)]
  }

  succeeded(endpoint: string): void {
    this.order = [endpoint, ...this.without(endpoint)]
  }

  failed(endpoint: string): void {
    this.order = [...this.without(endpoint), endpoint]
  }

  without(endpoint: string | undefined): ReadonlyArray<string> {
    return this.order.filter((other) => other !== endpoint)
  }
}
