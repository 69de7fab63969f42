import { Cluster } from "@dkv/protocol/internal/etcd"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { errorOf, member } from "./Clients.ts"

const { memberAdd, memberList, memberPromote, memberRemove, memberUpdate } = Cluster.method

it.live("a member is added by its URL alone, and is no learner unless it waits for a promotion", () =>
  Effect.gen(function*() {
    const client = yield* member
    const add = (...peerURLs: Array<string>) => client.unary(memberAdd, { peerURLs })
    for (const urls of [
      [],
      ["b:1"],
      ["http://b"],
      ["http://:1"],
      ["http://b:1/x"],
      ["http://u@b:1"],
      ["http://b:1", "ftp://b:1"]
    ]) {
      assert.strictEqual(yield* errorOf(add(...urls)), "InvalidArgument etcdserver: given member URLs are invalid")
    }
    const added = yield* add("https://[::1]:1", "http://b:2")
    const { ID } = added.member!
    assert.deepInclude(added.member, { name: "", peerURLs: ["http://[::1]:1"], clientURLs: [], isLearner: false })
    assert.lengthOf(added.members, 2)
    assert.lengthOf((yield* add("http://c:1")).members, 3)
    yield* client.put("still", "writes")
    assert.include(yield* errorOf(client.unary(memberPromote, { ID })), "can only promote a learner member")
    assert.include(
      yield* errorOf(client.unary(memberUpdate, { ID, peerURLs: ["http://c:1"] })),
      "Peer URLs already exists"
    )
    yield* client.unary(memberUpdate, { ID, peerURLs: ["http://d:1"] })
    const { members } = yield* client.unary(memberList, { linearizable: true })
    assert.deepStrictEqual(members.find((each) => each.ID === ID)?.peerURLs, ["http://d:1"])
    assert.lengthOf((yield* client.unary(memberRemove, { ID })).members, 2)
  }))
