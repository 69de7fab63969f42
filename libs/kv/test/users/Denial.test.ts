import { RaftError, type RaftNode } from "@dkv/raft"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import * as Denial from "../../src/rights/Denial.ts"

it.effect("a member without a leader says that its denial may be out of date", () =>
  Effect.gen(function*() {
    const readBarrier = () => Effect.fail(new RaftError({ reason: "NoLeader", message: "" }))
    const raft = { readBarrier } as unknown as RaftNode.RaftNode["Service"]
    const { message } = yield* Effect.flip(Denial.confirm(raft, "ann", "there is no user ann"))
    assert.strictEqual(
      message,
      "this member has no leader, so its users and rights may be old: try again, or use another member. " +
        "With the rights that it has now, it would refuse the call: there is no user ann"
    )
  }))
