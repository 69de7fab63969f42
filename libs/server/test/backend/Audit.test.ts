import { Client } from "@dkv/client"
import { RaftError } from "@dkv/raft"
import { served } from "@dkv/fixtures/TcpMember"
import { webOf } from "@dkv/testing/Web"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Fiber, Layer, Logger, Option, Redacted, References } from "effect"
import * as Caller from "../../src/auth/Caller.ts"
import { backendOver } from "../Backends.ts"

/** Collects all lines with their fields. `audit` returns those of the audit that are new. */
const recorder = () => {
  const lines: Array<string> = []
  let read = 0
  const logger = Logger.make(({ fiber, logLevel, message }) => {
    const fields = Object.entries(fiber.getRef(References.CurrentLogAnnotations))
    const line = [logLevel, message, ...fields.map((field) => field.join("="))].join(" ")
    lines.push(line.replace(/from=127.0.0.1:\d+/, "from=client"))
  })
  const audit = () => lines.slice(read, read = lines.length).filter((line) => line.includes("audit:"))
  return { audit, lines, provide: Effect.provide(Logger.layer([logger])) }
}

describe("the audit", () => {
  it.live("has each change once, with its user, over the native protocol and REST, and no secret", () => {
    const { audit, lines, provide } = recorder()
    return Effect.gen(function*() {
      const address = yield* served
      const web = yield* webOf(address)
      const rest = (...request: Parameters<typeof web.ok>) => Effect.promise(() => web.ok(...request))
      yield* rest("POST /v1/users", { name: "root", password: "first-secret" })
      yield* rest("PUT /v1/users/root/roles/root")
      assert.deepStrictEqual(audit(), [
        "Info audit: add user user=root from=client outcome=done",
        "Info audit: grant role user=root role=root from=client outcome=done"
      ])

      const login = { user: "root", password: Redacted.make("first-secret") }
      const root = Context.get(yield* Layer.build(Client.layer({ endpoints: [address], login })), Client.Client)
      const key = new TextEncoder().encode("a/")
      yield* root.changeAccess({ _tag: "Enable" })
      yield* root.changeAccess({ _tag: "AddRole", role: "ops" })
      yield* root.changeAccess({
        _tag: "GrantPermission",
        role: "ops",
        permission: { kind: "read", key, end: new Uint8Array() }
      })
      const { id } = yield* root.status
      yield* root.updateMember(id, { priority: 2 })
      yield* root.transferLeader(Option.some("alone"))
      const spare = { name: "spare", peerAddress: "spare:2380", id: "00000000000000aa", learnerOnly: true }
      yield* root.joinMember(spare)
      yield* Effect.flip(root.leaveMember("nobody"))
      const { token } = yield* rest("POST /v1/login", { user: "root", password: "first-secret" })
      const headers = { authorization: `Bearer ${token}` }
      yield* rest(`DELETE /v1/members/${spare.id}`, undefined, headers)
      yield* rest("GET /v1/settings", undefined, headers)
      yield* rest("PATCH /v1/settings", { historyRevisions: 7 }, headers)
      assert.strictEqual(yield* Effect.promise(() => web.status("POST /v1/roles", { name: "x" })), 401)
      yield* rest("PATCH /v1/users/root", { password: "second-secret" }, headers)
      const basic = { authorization: `Basic ${btoa("root:second-secret")}` }
      yield* rest("PATCH /v1/access", { enabled: false }, basic)
      assert.deepStrictEqual(
        audit(),
        [
          "turn authorization on",
          "add role role=ops",
          "grant permission role=ops kind=read key=a/ end=",
          "update member member=alone priority=2",
          "transfer leadership member=alone",
          "add member member=spare peerAddress=spare:2380 learnerOnly=true",
          "remove member member=spare force=false",
          "change settings historyRevisions=7",
          "set password user=root",
          "turn authorization off"
        ].map((change) => `Info audit: ${change} by=root from=client outcome=done`)
      )
      for (const secret of ["-secret", token]) assert.notInclude(lines.join("\n"), secret)
    }).pipe(Effect.scoped, provide)
  }, 60_000)

  it.effect("has alarms that are raised or disarmed, but not those that are refused", () => {
    const { audit, provide } = recorder()
    const alarm = { kind: "Corrupt", member: "00000000000000aa" } as const
    const refusal = { _tag: "Invalid", reason: "Unsupported", message: "" } as const
    return Effect.gen(function*() {
      const backend = yield* backendOver({
        alarms: {
          list: () => Effect.succeed([]),
          raise: ({ kind }) => Effect.succeed(kind === "Corrupt" ? true : refusal),
          disarm: () => Effect.succeed(false)
        }
      })
      const { maintenance } = backend.as(Caller.program)
      assert.isTrue(yield* maintenance.raiseAlarm(alarm))
      assert.strictEqual(
        (yield* Effect.flip(maintenance.raiseAlarm({ ...alarm, kind: "NoSpace" }))).reason,
        "Unsupported"
      )
      assert.isFalse(yield* maintenance.disarm(alarm))
      assert.deepStrictEqual(audit().map((line) => line.replace(/ from=.*/, "")), [
        "Info audit: raise alarm kind=Corrupt member=00000000000000aa",
        "Info audit: disarm alarm kind=Corrupt member=00000000000000aa"
      ])
    }).pipe(Effect.scoped, provide)
  })

  it.effect("has an unknown outcome after a timeout, and when the client has left", () => {
    const { audit, provide } = recorder()
    const failing = (reason: RaftError["reason"]) => Effect.fail(new RaftError({ reason, message: "" }))
    const fates = [failing("NoLeader"), failing("Unknown"), Effect.never]
    return Effect.gen(function*() {
      const backend = yield* backendOver({
        accounts: {
          present: () => undefined,
          confirm: () => Effect.void,
          denialOf: () => Effect.undefined,
          change: () => fates.shift()!
        }
      })
      const { users } = backend.as(Caller.of(Caller.proofOf("ann"), "here"))
      const add = (role: string) => users.change({ _tag: "AddRole", role })
      yield* Effect.flip(add("refused"))
      yield* Effect.flip(add("late"))
      yield* Fiber.interrupt(yield* Effect.forkChild(add("left"), { startImmediately: true }))
      assert.deepStrictEqual(
        audit(),
        ["late", "left"].map((role) => `Warn audit: add role role=${role} by=ann from=here outcome=unknown`)
      )
    }).pipe(Effect.scoped, provide)
  })
})
