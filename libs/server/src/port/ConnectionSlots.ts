/**
 * Limits the connections of a port. When all slots are taken, a new connection gets the slot of the one that has sent
 * nothing for longest. Otherwise port scanners, health checks and clients that connect ahead of time would block
 * clients with requests.
 */
import * as Limits from "../Limits.ts"

export interface Slot {
  /** The connection has sent something, and keeps its slot until it ends. */
  readonly keep: () => void
  /** Call it when the connection ends. */
  readonly free: () => void
}

interface Silent {
  readonly sinceMillis: number
  readonly free: () => void
  readonly close: () => void
}

/** Mutable; one for each port. */
export class ConnectionSlots {
  readonly max: number
  readonly #nowMillis: () => number
  /**
   * Connections that were refused because all others were in use, and silent ones that were closed for new ones. Reset
   * after each report.
   */
  refused = 0
  replaced = 0
  #taken = 0
  /** In the order in which they connected. */
  readonly #silent = new Set<Silent>()

  constructor(max: number, nowMillis: () => number) {
    this.max = max
    this.#nowMillis = nowMillis
  }

  /**
   * Returns a slot for a new connection, or undefined if there is none. `close` is called when a newer connection takes
   * the slot.
   */
  take(close: () => void): Slot | undefined {
    const nowMillis = this.#nowMillis()
    if (this.#taken >= this.max) {
      const [oldest] = this.#silent
      // when many clients connect at once, their first bytes take a moment to be read
      if (oldest === undefined || nowMillis - oldest.sinceMillis < Limits.silentMillisMin) {
        this.refused++
        return undefined
      }
      this.replaced++
      oldest.free()
      oldest.close()
    }
    this.#taken++
    let isTaken = true
    const keep = () => this.#silent.delete(silent)
    const free = () => {
      if (isTaken) this.#taken--
      isTaken = false
      keep()
    }
    const silent: Silent = { sinceMillis: nowMillis, free, close }
    this.#silent.add(silent)
    return { keep, free }
  }
}
