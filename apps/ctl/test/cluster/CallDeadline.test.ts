import { assert, describe, it } from "@effect/vitest"
import { ClientError } from "@dkv/client"
import { Duration, Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import * as Net from "node:net"
import { ClusterError } from "../../src/cluster/Cluster.ts"
import * as CallDeadline from "../../src/cluster/CallDeadline.ts"

/** Runs a call that always fails with `reason`, and returns its deadlines and the error. */
const tried = (reason: ClientError["reason"], settings: { readonly isPatient: boolean }) =>
  Effect.gen(function*() {
    const timeouts: Array<number> = []
    const call = CallDeadline.untilReachable({ ...settings, timeoutMillis: 1000 }, ({ timeout }) => {
      timeouts.push(timeout)
      return Effect.fail(new ClientError({ reason, message: "no connection" }))
    })
    const fiber = yield* Effect.forkChild(Effect.flip(call))
    yield* TestClock.adjust("2 seconds")
    return { timeouts, reason: (yield* Fiber.join(fiber)).reason }
  })

describe("a call about members that reaches no member", () => {
  it.effect("is repeated until the timeout that the user has given", () =>
    Effect.gen(function*() {
      const { reason, timeouts } = yield* tried("Unavailable", { isPatient: true })
      assert.deepStrictEqual([reason, timeouts], ["Unavailable", [1000, 750, 500, 250]])
    }))

  it.effect("fails at once without a timeout", () =>
    Effect.gen(function*() {
      assert.deepStrictEqual((yield* tried("Unavailable", { isPatient: false })).timeouts, [1000])
    }))

  it.effect("is not repeated if it may have taken effect", () =>
    Effect.gen(function*() {
      assert.deepStrictEqual((yield* tried("Unknown", { isPatient: true })).timeouts, [1000])
    }))
})

/** A port that accepts connections and never answers, as a member does whose process is frozen. */
const frozenMember = Effect.acquireRelease(
  Effect.callback<Net.Server>((resume) => {
    const server = Net.createServer().listen(0, "127.0.0.1", () => resume(Effect.succeed(server)))
  }),
  (server) => Effect.sync(() => server.close())
)

describe("a call to a member that hangs", () => {
  it.live("ends within a second of its deadline", () =>
    Effect.gen(function*() {
      const { port } = (yield* frozenMember).address() as Net.AddressInfo
      const cause = new ClientError({ reason: "Unavailable", message: "no answer" })
      const call = Effect.andThen(
        Effect.sleep(100),
        Effect.fail(new ClusterError({ reason: "Failed", message: "no answer", cause }))
      )
      const settings = { endpoints: [`127.0.0.1:${port}`], timeoutMillis: 100, isPatient: true }
      const [duration, error] = yield* Effect.timed(
        Effect.flip(CallDeadline.run(settings, { isChange: false, close: Effect.void }, call))
      )
      assert.strictEqual(error.message, "no answer")
      assert.isBelow(Duration.toMillis(duration), 1100)
    }).pipe(Effect.scoped))
})
