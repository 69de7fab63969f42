/** The updates that packets carry along. Source: Das et al., "SWIM" (2002), §4.1. */
import type { Writer } from "../Bytes.ts"
import { payloadBytesMax } from "../wire/Limits.ts"

/** Mutable. It has at most one rumor for each key. */
export class Rumors<K> {
  private readonly waiting = new Map<K, { readonly key: K; bytes: Uint8Array; sent: number }>()

  get size(): number {
    return this.waiting.size
  }

  add(key: K, bytes: Uint8Array): void {
    this.waiting.set(key, { key, bytes, sent: 0 })
  }

  remove(key: K): void {
    this.waiting.delete(key)
  }

  update(bytesOf: (key: K) => Uint8Array): void {
    for (const rumor of this.waiting.values()) rumor.bytes = bytesOf(rumor.key)
  }

  /** Fills a packet, beginning with the rumors that were sent least often. */
  fill(packet: Writer, transmissions: number): void {
    if (this.waiting.size === 0) return
    for (const rumor of [...this.waiting.values()].sort((a, b) => a.sent - b.sent)) {
      if (packet.size + rumor.bytes.length > payloadBytesMax) continue
      packet.raw(rumor.bytes)
      if (++rumor.sent >= transmissions) this.remove(rumor.key)
    }
  }
}
