/** What a runner logs. */
import { assert } from "@effect/vitest"
import { Cause, Effect, Layer, Logger, Schema } from "effect"
import { ClusterSchema, Entity } from "effect/cluster"
import { Rpc } from "effect/rpc"
import { Actor } from "../src/index.ts"
import * as Runners from "./Runners.ts"
import { test } from "./Virtual.ts"

class Closed extends Schema.TaggedError<Closed>()("Closed", { why: Schema.String }) {}

const Shop = Actor.make("Shop", {
  state: Schema.Int,
  initial: 0,
  calls: [Rpc.make("Refuse", { payload: { why: Schema.String }, error: Closed }), Rpc.make("Work")]
})

const shops = Shop.toLayer((self) => ({
  Refuse: ({ why }) => Effect.fail(new Closed({ why })),
  Work: () => Effect.delay(self.set(self.state + 1), 1000)
}))

const Plain = Entity.make("Plain", [Rpc.make("Work").annotate(ClusterSchema.Persisted, true)])

const program = Layer.merge(shops, Plain.toLayer({ Work: () => Effect.sleep(1000) }))

/** A runner, and its warnings and errors. */
const logging = Effect.gen(function*() {
  const cluster = yield* Runners.make
  const lines: Array<string> = []
  const logger = Logger.make(({ cause, logLevel, message }) => {
    if (logLevel === "Warn" || logLevel === "Error") {
      lines.push(`${logLevel} ${JSON.stringify(message)} ${Cause.pretty(cause)}`)
    }
  })
  const runner = yield* Effect.provideService(cluster.process(program), Logger.CurrentLoggers, new Set([logger]))
  return { ...cluster, runner, lines }
})

test(
  "the error of a send is a warning, and that of a call is not",
  Effect.fnUntraced(function*() {
    const { lines, runner: { run } } = yield* logging
    yield* run(Shop.send("one").Refuse({ why: "sent" }))
    for (const why of ["after a send", "called"]) yield* run(Effect.flip(Shop.call("one").Refuse({ why })))
    assert.lengthOf(lines, 1)
    assert.match(lines[0]!, /^Warn .*Refuse of Shop .*one.* has failed.*"Closed".*"sent"/)
  })
)

test(
  "the last runner stops without a warning that no runner is left",
  Effect.fnUntraced(function*() {
    const { lines, owners, runner } = yield* logging
    yield* Effect.all([owners, runner.run(Shop.send("one").Work()), Effect.sleep(100), runner.stop])
    assert.lengthOf(lines.filter((line) => line.includes("No healthy runners")), 0)
  })
)

type Logging = Effect.Success<typeof logging>

const troubles = [{
  name: "a lost lease",
  cause: /has lost its lease/,
  begin: ({ client, runner }: Logging) =>
    Effect.flatMap(runner.actors.session.tenure, ({ lease }) => client.revokeLease(lease)),
  end: () => Effect.void
}, {
  name: "an outage",
  cause: /tries again: no answer/,
  begin: ({ runner }: Logging) => runner.setCut(true),
  end: ({ runner }: Logging) => runner.setCut(false)
}, {
  name: "a full store",
  cause: /NoSpace/,
  begin: ({ client }: Logging) => client.raiseAlarm({ kind: "NoSpace" }),
  end: ({ client }: Logging) => client.disarmAlarm({ kind: "NoSpace" })
}]

for (const { begin, cause, end, name } of troubles) {
  test(
    `${name} is logged once for all shards and messages`,
    Effect.fnUntraced(function*() {
      const cluster = yield* logging
      const { keys, lines, owners, runner: { run } } = cluster
      yield* owners
      const plain = yield* run(Plain.client)
      for (const id of "abcdefgh") {
        yield* run(Shop.send(id).Work())
        yield* run(Shop.send(id).Work(undefined, { delay: 1500 }))
        yield* plain(id).Work(undefined, { discard: true })
      }
      yield* Effect.sleep(900)
      yield* begin(cluster)
      yield* Effect.sleep(12_000)
      yield* end(cluster)
      yield* Runners.until(keys("shard/"), (all) => all.length === 0)
      assert.lengthOf(lines.filter((line) => cause.test(line)), 1)
      assert.isAtMost(lines.length, 3)
    })
  )
}
