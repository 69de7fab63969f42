/** Measures how the tree spreads, in simulated time. Values have 256 bytes and a chain of two grants. */
import { Limits, Messages, Value } from "@dkv/gossip"
import { Array as Arrays, Effect } from "effect"
import type { Machine } from "@dkv/world/World"
import { Node } from "./Node.ts"
import { Scene } from "./Scene.ts"

export interface Reunion {
  /** All that both sides have sent, with the headers of IP, TCP and UDP. */
  readonly sentBytes: number
  /** The differing values with their keys and signatures; and the same with the grants of each. */
  readonly signedBytes: number
  readonly provenBytes: number
}

const value = Buffer.alloc(256, "v")
const waitMillisMax = 120_000

const keyOf = (number: number): string => `/a/${String(number).padStart(13, "0")}`

/** For each write, the milliseconds from its call until all members have synced it, at 1 % loss. */
export const spreadMillis = (
  { nodes: count = 100, seed = 1, writes = 500 }: Partial<Record<"nodes" | "seed" | "writes", number>> = {}
): ReadonlyArray<number> => {
  const scene = new Scene(seed, { loss: 0.01 })
  const { ledger, prng, world } = scene
  const { grants, nodes, signer } = settled(scene, count)
  return Array.from({ length: writes }, (_, number) => {
    scene.advance(prng.between(0, Limits.announceMillis))
    const start = world.now
    const signed = ledger.value(signer, { key: keyOf(number), value, time: scene.time })
    const { calls, machine } = prng.pick(nodes).running!
    finish(scene, machine, calls.putTransaction({ ...signed, grants, signerKey: signer.publicKey }))
    until(scene, () => areEqual(nodes))
    return world.now - start
  })
}

/** Two members with common keys are split, take different writes, and meet again. */
export const reunion = (
  { common = 100_000, seed = 1, writes = 1000 }: Partial<Record<"common" | "seed" | "writes", number>> = {}
): Reunion => {
  const scene = new Unverified(seed, {})
  const { network, time } = scene
  const { grants, nodes, signer } = settled(scene, 2)
  const valueOf = (at: number) => Value.make({ key: keyOf(at), value, time }, signer.publicKey.id, Buffer.alloc(64))
  const sent = () => nodes.reduce((sum, { address }) => sum + network.traffic(address).sentBytes, 0)
  network.partition(...nodes.map(({ address }) => [address]))
  for (const [side, node] of nodes.entries()) {
    const { machine, replica } = node.running!
    const all = Array.from({ length: common + writes }, (_, at) => valueOf(at < common ? at : at + side * writes))
    const fill = Effect.forEach(
      Arrays.chunksOf(all, Limits.senderSignaturesMax),
      (values) => replica.offer({ rules: [], values, sender: "measure", origin: "client" })
    )
    finish(scene, machine, fill)
  }
  const before = sent()
  network.heal()
  const isComplete = ({ running }: Node) => running!.replica.content.values.entries.size === common + 2 * writes
  until(scene, () => areEqual(nodes) && nodes.every(isComplete))
  const signedBytes = 2 * writes * Messages.sizeOf(valueOf(0))
  const provenBytes = grants.reduce((sum, grant) => sum + 2 * writes * Messages.sizeOf(grant), signedBytes)
  return { sentBytes: sent() - before, signedBytes, provenBytes }
}

/** What an idle member sends and receives at 1 % loss. Unlike that of `MemberMeasures`, it includes the digests. */
export const idleBytesPerSecond = (
  { nodes: count = 100, seconds = 60, seed = 1 }: Partial<Record<"nodes" | "seconds" | "seed", number>> = {}
): number => {
  const scene = new Scene(seed, { loss: 0.01 })
  const { nodes } = settled(scene, count)
  const totalAfter = (millis: number): number => {
    const end = scene.world.now + millis
    until(scene, () => scene.world.now >= end)
    return nodes.map(({ address }) => scene.network.traffic(address))
      .reduce((sum, { receivedBytes, sentBytes }) => sum + sentBytes + receivedBytes, 0)
  }
  const before = totalAfter(30_000)
  return (totalAfter(1000 * seconds) - before) / count / seconds
}

/** Where only bytes are counted, any 64 bytes serve as a signature. */
class Unverified extends Scene {
  protected override verify(): boolean {
    return true
  }
}

/** Members that have each other as peers, and have the grants of the signer. */
const settled = (scene: Scene, count: number) => {
  const { ledger, prng, world } = scene
  const nodes = Array.from({ length: count }, (_, at) => new Node(scene, at + 1))
  for (const node of nodes) world.after(prng.between(0, 3000), () => node.start())
  until(scene, () => nodes.every(({ running }) => running?.members.peers().length === count - 1))
  const grants = ledger.entities.slice(1, 3).map(({ publicKey: holder }, at) =>
    ledger.grant(ledger.entities[at]!, scene.time, { holder, pattern: "/a/**", mayPassOn: at === 0 })
  )
  const { calls, machine } = nodes[0]!.running!
  finish(scene, machine, calls.putGrants(grants))
  until(scene, () => areEqual(nodes))
  return { grants, nodes, signer: ledger.entities[2]! }
}

const areEqual = (nodes: ReadonlyArray<Node>): boolean =>
  nodes.map(({ running }) => running!.replica.digests())
    .every(({ rules, values }, _, [first]) => rules === first!.rules && values === first!.values)

const finish = <E>(scene: Scene, machine: Machine, effect: Effect.Effect<unknown, E>): void => {
  let isDone = false
  scene.fork(machine, Effect.map(effect, () => isDone = true))
  until(scene, () => isDone)
}

const until = (scene: Scene, isDone: () => boolean): void => {
  const end = scene.world.now + waitMillisMax
  while (!isDone()) {
    scene.advance(2)
    if (scene.findings.failure !== undefined) throw new Error(scene.findings.failure)
    if (scene.world.now > end) throw new Error(`The cluster was not ready after ${waitMillisMax} ms`)
  }
}
