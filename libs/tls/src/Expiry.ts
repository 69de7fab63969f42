/** Warns of certificates that end soon. */
import { Clock, DateTime, Effect } from "effect"
import type * as Crypto from "node:crypto"
import * as Limits from "./Limits.ts"

export interface Watched {
  readonly certificate: Crypto.X509Certificate
  readonly path: string
}

/** By the wall clock. */
export interface Times {
  readonly warningMillis: number
  readonly endMillis: number
}

/** Undefined if the times are damaged. The other side refuses such a certificate. */
export const timesOf = ({ validFrom, validTo }: Crypto.X509Certificate): Times | undefined => {
  const [from, to] = [Date.parse(validFrom), Date.parse(validTo)]
  return Number.isNaN(to - from)
    ? undefined
    : { warningMillis: to - Math.min((to - from) * Limits.expiryShare, Limits.expiryMillisMax), endMillis: to }
}

/** Mutable: remembers when it has warned. */
export class Expiry {
  private readonly warnedAt = new Map<string, number>()

  readonly warn: (all: ReadonlyArray<Watched>) => Effect.Effect<void> = Effect.fnUntraced({ self: this }, function*(
    this: Expiry,
    all: ReadonlyArray<Watched>
  ) {
    const now = yield* Clock.currentTimeMillis
    for (const { certificate, path } of all) {
      const times = timesOf(certificate)
      if (times === undefined) continue
      const { endMillis, warningMillis } = times
      const before = this.warnedAt.get(certificate.fingerprint256)
      if (now < warningMillis || (before !== undefined && now < before + Limits.expiryRepeatMillis)) continue
      this.warnedAt.set(certificate.fingerprint256, now)
      const day = DateTime.formatIsoDateUtc(DateTime.makeUnsafe(endMillis))
      yield* Effect.logWarning(
        now < endMillis
          ? `the certificate in ${path} ends on ${day}: replace the file before then, it is read while dkv runs`
          : `the certificate in ${path} has ended on ${day}: connections are refused until the file is replaced`
      )
    }
  })
}
