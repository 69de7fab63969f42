/** The status has the certificates and backups of its own member, although the program has several. */
import { Client } from "@dkv/client"
import { DkvNode } from "@dkv/member/node"
import * as FreePorts from "@dkv/testing/FreePorts"
import { Certificate } from "@dkv/tls"
import { assert, it } from "@effect/vitest"
import { Clock, Context, Effect, Layer } from "effect"
import { TestClock } from "effect/testing"
import * as Fs from "node:fs"
import * as Os from "node:os"
import * as Path from "node:path"

it.effect(
  "each member reports its own certificates and backups, in the native protocol and over REST",
  () =>
    Effect.gen(function*() {
      const directory = yield* Effect.acquireRelease(
        Effect.sync(() => Fs.mkdtempSync(Path.join(Os.tmpdir(), "dkv-vitals-"))),
        (path) => Effect.sync(() => Fs.rmSync(path, { recursive: true, force: true }))
      )
      const write = (name: string, content: string): string => {
        Fs.writeFileSync(Path.join(directory, name), content, { mode: 0o600 })
        return Path.join(directory, name)
      }
      // The certificate was made 360 days ago, for one year.
      yield* TestClock.setTime((yield* TestClock.withLive(Clock.currentTimeMillis)) - 360 * 86_400_000)
      const authority = yield* Certificate.makeAuthority({ name: "a" })
      const { certificate, key } = yield* Certificate.issue(authority, { name: "a", use: "both", hosts: ["127.0.0.1"] })
      const files = { certFile: write("a.pem", certificate), keyFile: write("a.key", key) }
      const start = Effect.fnUntraced(function*(name: string, options: Partial<DkvNode.Options>) {
        const address = `127.0.0.1:${yield* FreePorts.one}`
        const services = yield* Layer.build(Layer.fresh(DkvNode.layer({
          name,
          dataDirectory: Path.join(directory, name),
          listenPeerAddress: "127.0.0.1:0",
          listenClientAddress: address,
          ...options
        })))
        return Effect.all([
          Context.get(services, Client.Client).status,
          Effect.promise(async () =>
            await (await fetch(`http://${address}/v1/status`)).json() as Effect.Success<
              Client.Client["Service"]["status"]
            >
          )
        ])
      })
      yield* TestClock.withLive(Effect.scoped(Effect.gen(function*() {
        const withTls = yield* start("a", {
          peerTls: { ...files, trustedCaFile: write("ca.pem", authority.certificate) },
          clientTls: { ...files, mode: "accept" }
        })
        const withBackups = yield* start("b", { backupInterval: "1 hour" })
        for (const { backups, certificates = [] } of yield* withTls) {
          assert.isUndefined(backups)
          assert.sameDeepMembers(
            certificates.map(({ endsSoon, use }) => [use, endsSoon]),
            [["peer", true], ["peer_ca", false], ["client", true]]
          )
        }
        for (const { backups, certificates, slowestSyncMillis } of yield* withBackups) {
          assert.isNumber(slowestSyncMillis)
          assert.deepStrictEqual([backups, certificates], [{ intervalMillis: 3_600_000, failures: 0 }, undefined])
        }
      })))
    }),
  120_000
)
