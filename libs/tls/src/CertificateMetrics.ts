/** Publishes when the certificates of a port end. */
import { Metrics, Vitals } from "@dkv/telemetry"
import { DateTime, Effect } from "effect"
import type { Scope } from "effect"
import type { Credentials, Material } from "./Credentials.ts"
import * as Expiry from "./Expiry.ts"

/**
 * The label `use` is `port` for the certificate file, and `port` with `_ca` for the CA file. Of several certificates in a
 * file, the one that ends first counts. The series follow changes of the files.
 */
export const publish = Effect.fnUntraced(function*(
  credentials: Credentials,
  port: string
): Effect.fn.Return<void, never, Scope.Scope> {
  const { gauge } = yield* Metrics.publisher
  for (const [use, file] of [[port, "own"], [`${port}_ca`, "trusted"]] as const) {
    if (credentials.current()[file].length === 0) continue
    yield* Vitals.report(use, (now) => {
      const times = firstToEnd(credentials.current()[file])
      if (times === undefined) return {}
      const endsAt = DateTime.formatIso(DateTime.makeUnsafe(times.endMillis))
      return {
        certificates: [{ use, endsAt, leftMillis: times.endMillis - now, endsSoon: now >= times.warningMillis }]
      }
    })
    const seconds = (time: keyof Expiry.Times) => () => (firstToEnd(credentials.current()[file])?.[time] ?? NaN) / 1000
    gauge("dkv_certificate_end_timestamp_seconds", "When a certificate ends.", seconds("endMillis"), { use })
    gauge(
      "dkv_certificate_warning_timestamp_seconds",
      "When the member begins to warn of the end of a certificate.",
      seconds("warningMillis"),
      { use }
    )
  }
})

const firstToEnd = (certificates: Material["own"]): Expiry.Times | undefined =>
  certificates.flatMap((each) => Expiry.timesOf(each) ?? []).sort((left, right) => left.endMillis - right.endMillis)[0]
