import { Metrics } from "@dkv/telemetry"
import * as NodeFileSystem from "@effect/platform-node/NodeFileSystem"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { Certificate, CertificateMetrics, Credentials } from "../src/index.ts"
import { checkedUntil, directory, logging, save } from "./files.ts"

it.effect("the series show the first end in each file, and follow a renewal", () =>
  logging(() =>
    Effect.gen(function*() {
      const write = yield* directory
      const authority = yield* Certificate.makeAuthority({ name: "a", lifetime: "900 days" })
      const other = yield* Certificate.makeAuthority({ name: "b", lifetime: "600 days" })
      const issue = (days: number) => Certificate.issue(authority, { name: "m", use: "both", lifetime: `${days} days` })
      const trustedCaFile = write("ca.pem", authority.certificate + other.certificate)
      yield* CertificateMetrics.publish(
        yield* Credentials.make({ ...save(write, "m", yield* issue(9)), trustedCaFile }),
        "peer"
      )
      const own = yield* Metrics.own
      const days = (time: "end" | "warning") =>
        Object.fromEntries(
          Metrics.samplesOf(own, `dkv_certificate_${time}_timestamp_seconds`)
            .map(({ labels, value }) => [labels.use, Math.round(value / 86_400)])
        )
      assert.deepStrictEqual([days("end"), days("warning")], [{ peer: 9, peer_ca: 600 }, { peer: 6, peer_ca: 570 }])
      save(write, "m", yield* issue(365))
      yield* checkedUntil(() => days("end").peer === 365)
      assert.strictEqual(days("warning").peer, 335)
    })
  ).pipe(Effect.provide([NodeFileSystem.layer, Metrics.layerOwn()])))
