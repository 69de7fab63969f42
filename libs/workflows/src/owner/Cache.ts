/** The passes of waiting runs. A run goes on without a replay while it is here. The one that has waited longest leaves first. */
import * as Limits from "@dkv/shards/base/Limits"
import type { Pass } from "../pass/Pass.ts"

export class Cache {
  /** By the prefixes of their mailboxes. */
  private readonly all = new Map<string, { readonly pass: Pass; readonly bytes: number }>()
  private readonly bytesMax: number
  private bytes = 0

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax
  }

  put(key: string, pass: Pass): void {
    const bytes = Limits.cachedRunBytes + pass.state.journal.weight
    if (bytes > this.bytesMax) return pass.abandon({ _tag: "Suspended" })
    this.all.set(key, { pass, bytes })
    this.bytes += bytes
    while (this.bytes > this.bytesMax) this.take(this.all.keys().next().value!)!.abandon({ _tag: "Suspended" })
  }

  take(key: string): Pass | undefined {
    const { bytes = 0, pass } = this.all.get(key) ?? {}
    this.all.delete(key)
    this.bytes -= bytes
    return pass
  }

  drop(isMeant: (pass: Pass) => boolean): void {
    for (const [key, { pass }] of this.all) if (isMeant(pass)) this.take(key)!.abandon({ _tag: "Suspended" })
  }
}
