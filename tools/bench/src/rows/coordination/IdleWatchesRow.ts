/** Measures the memory that idle watches add to a member, each on a TLS connection of its own. */
import { Client } from "@dkv/client"
import { Deferred, Effect, Stream } from "effect"
import type { Scope } from "effect"
import * as Fs from "node:fs"
import * as Http2 from "node:http2"
import * as Https from "node:https"
import type { Readable } from "node:stream"
import { BenchError } from "../../BenchError.ts"
import * as Certificates from "../../clusters/Certificates.ts"
import { temporaryDirectory } from "../../clusters/Cluster.ts"
import * as DkvCluster from "../../clusters/DkvCluster.ts"
import { idleWatches, idleWatchMillis, startMillis } from "../../Limits.ts"
import type { Options } from "../../Options.ts"
import * as Processes from "../../Processes.ts"
import { Progress } from "../../Progress.ts"
import type { Row } from "../../Report.ts"
import * as Statistics from "../../Statistics.ts"
import * as Table from "../../Table.ts"

/** Watches the key `k` from its first revision until the scope closes, and reports the text that arrives. */
type Watcher = (
  endpoint: string,
  tls: Client.TlsFiles,
  onText: (text: string) => void
) => Effect.Effect<unknown, never, Scope.Scope>

const path = "/v1/watch?key=k&afterRevision=0"

const overHttp = (version: 1 | 2): Watcher => (endpoint, { caFile, certFile, keyFile }, onText) =>
  Effect.acquireRelease(
    Effect.sync(() => {
      const [ca, cert, key] = [caFile, certFile, keyFile].map((file) => Fs.readFileSync(file!))
      // A watch that fails gets no change, which fails the row.
      const read = (body: Readable) => body.setEncoding("utf8").on("data", onText).on("error", () => {})
      if (version === 1) {
        return Https.get(`https://${endpoint}${path}`, { ca, cert, key, agent: false }, read).on("error", () => {})
      }
      const session = Http2.connect(`https://${endpoint}`, { ca, cert, key, servername: "" }).on("error", () => {})
      read(session.request({ ":path": path }))
      return session
    }),
    (connection) => Effect.sync(() => connection.destroy())
  )

const native: Watcher = (endpoint, tls, onText) =>
  Client.Client.use((client) =>
    Stream.runForEach(
      client.watch({ key: "k", afterRevision: 0 }),
      ({ changes: [change] }) => Effect.sync(() => onText(change?._tag === "Put" ? Client.text(change.value) : ""))
    )
  ).pipe(Effect.provide(Client.layer({ endpoints: [endpoint], tls })), Effect.forkScoped)

const watchers: Readonly<Record<string, Watcher>> = {
  "REST on HTTP/2": overHttp(2),
  "REST on HTTP/1.1": overHttp(1),
  native
}

const addedMegabytes = Effect.fnUntraced(
  function*(options: Options, watcher: Watcher) {
    const directory = yield* temporaryDirectory(options.dataDirectory, "idle")
    const security = yield* Certificates.create(`${directory}/keys`)
    const { endpoints, members } = yield* DkvCluster.start(directory, security)
    const { pid } = members[0]!
    const put = (value: string) =>
      Effect.provide(
        Client.Client.use((client) => client.put("k", value)),
        Client.layer({ endpoints, tls: security.tls })
      )
    const received = (change: Deferred.Deferred<void>) => Effect.timeout(Deferred.await(change), startMillis)
    yield* put("first")
    const before = Processes.resetPeak(pid)
    const lasts = yield* Effect.forEach(
      Array.from({ length: idleWatches }),
      Effect.fnUntraced(function*() {
        const [first, last] = [Deferred.makeUnsafe<void>(), Deferred.makeUnsafe<void>()]
        yield* watcher(
          endpoints[0]!,
          security.tls,
          (text) => Deferred.doneUnsafe(text.includes("last") ? last : first, Effect.void)
        )
        return yield* Effect.as(received(first), last)
      }),
      { concurrency: 8 }
    )
    yield* Effect.sleep(idleWatchMillis)
    const { peakRssBytes } = Processes.usage(pid)
    yield* put("last")
    yield* Effect.forEach(lasts, received)
    return (peakRssBytes - before) / 1e6
  },
  Effect.scoped,
  Effect.mapError((cause) => new BenchError({ message: `the watches failed: ${cause.message}`, cause }))
)

export const run = Effect.fnUntraced(function*(options: Options) {
  const progress = yield* Progress
  const series = yield* Effect.forEach(
    Object.entries(watchers),
    ([name, watcher]) =>
      addedMegabytes(options, watcher).pipe(
        Effect.tap((added) => progress.say(`${name}: ${Table.figure(added)} MB`)),
        Effect.replicateEffect(options.rounds),
        Effect.map((all) => ({
          name: `peak memory for ${idleWatches} watches, ${name}`,
          unit: "MB",
          figure: Statistics.spread(all)
        }))
      )
  )
  return { _tag: "Series", row: "idle-watches", series } satisfies Row
})
