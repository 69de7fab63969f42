import { assert, describe, it } from "@effect/vitest"
import { eventually } from "./Eventually.ts"
import * as Pods from "./Pods.ts"

const votersOf = async (pods: Pods.Pods): Promise<ReadonlyArray<string>> => {
  const { members }: { members: ReadonlyArray<{ name: string; role: string }> } = JSON.parse(
    await pods.ctl("dkv-0", "member-list", "--write-out=json")
  )
  return members.filter(({ role }) => role === "voter").map(({ name }) => name)
}

/** The leader refuses while another change is in progress. */
const leave = (pods: Pods.Pods, name: string): Promise<string> =>
  eventually(() => pods.ctl("dkv-0", "member-leave", name))

const scaleUp = async (pods: Pods.Pods, name: string, value: string): Promise<void> => {
  await pods.ctl("dkv-0", "set", "k", value)
  pods.start(name)
  await Pods.ready(pods, [name])
  await eventually(async () => assert.include(await votersOf(pods), name))
  assert.strictEqual(await pods.ctl(name, "get", "k"), value)
}

// Other systems have only one loopback address.
describe.skipIf(process.platform !== "linux")("scaling the StatefulSet", () => {
  it("adds a new pod, keeps a removed member out while its pod lasts, and adds it again with its old volume", async () => {
    const pods = await Pods.make()
    await Pods.started(pods)
    await pods.ctl("dkv-0", "user", "add", "root", "--no-password")
    await pods.ctl("dkv-0", "user", "grant-role", "root", "root")
    await pods.ctl("dkv-0", "auth", "enable")
    await scaleUp(pods, "dkv-3", "first")

    await leave(pods, "dkv-3")
    assert.strictEqual(await pods.ended("dkv-3"), 3)
    pods.restart("dkv-3")
    await eventually(() => assert.include(pods.logOf("dkv-3"), "dkv-3 was removed, and waits"))
    assert.sameMembers([...await votersOf(pods)], [...Pods.names])
    assert.deepStrictEqual(await pods.remove("dkv-3", "SIGTERM"), [0, 0])

    await scaleUp(pods, "dkv-3", "second")
  })

  it("adds a founder again that was removed after its pod had ended", async () => {
    const pods = await Pods.make()
    await Pods.started(pods)
    await pods.remove("dkv-2", "SIGTERM")
    await leave(pods, "dkv-2")
    await pods.ctl("dkv-0", "set", "k", "without it")

    pods.start("dkv-2")
    // The member may learn of its removal before it is added. Then it exits, and Kubernetes starts it again.
    void pods.ended("dkv-2").then((code) => code === 3 && pods.restart("dkv-2"))
    await Pods.ready(pods, Pods.names)
    await eventually(async () => assert.sameMembers([...await votersOf(pods)], [...Pods.names]))
    assert.strictEqual(await pods.ctl("dkv-2", "get", "k"), "without it")
  })
})
