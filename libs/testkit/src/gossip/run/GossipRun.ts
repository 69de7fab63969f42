/**
 * One run of a gossip cluster. The seed decides its size, its accidents and its dishonest members. Clients write while
 * the faults strike. Then the accidents end, and the cluster must recover.
 */
import { Effect, Stream } from "effect"
import { Prng } from "@dkv/world/Prng"
import * as Accidents from "./Accidents.ts"
import { Auditor } from "./Auditor.ts"
import { accidents, type Findings, lies, manners } from "./Findings.ts"
import { type Conduct, Liar } from "./Liar.ts"
import { Node } from "./Node.ts"
import * as Recovery from "./Recovery.ts"
import { Scene, seeds } from "./Scene.ts"
import { Subscriber } from "./Subscriber.ts"
import { Workload } from "./Workload.ts"

export interface Report extends Readonly<Findings["counts"]> {
  readonly seed: number
  /** The broken rule, a colon, and what happened. */
  readonly failure: string | undefined
  readonly virtualMillis: number
  readonly steps: number
  /** A hash of all events. */
  readonly hash: number
}

/** Large clusters are slow, so the number of a seed shows which have one. */
const sizeOf = (seed: number, prng: Prng): number =>
  seed % 100 === 0 ? 100 : seed % 25 === 0 ? 13 + prng.below(40) : 3 + prng.below(prng.chance(0.8) ? 4 : 10)

const draw = (seed: number) => {
  const prng = new Prng(~seed)
  const size = sizeOf(seed, prng)
  const liarCount = Math.min(size - 2, prng.pick([0, 1, 1, 2]) * Math.ceil(size / 25))
  const isSiege = seed % 10 === 7
  const conduct = (): Conduct => ({
    kinds: prng.shuffled(lies).slice(prng.below(lies.length)),
    manners: isSiege ? ["slow"] : ["false", prng.pick(manners), prng.pick(manners)],
    alias: prng.chance(0.25) ? `n${1 + prng.below(2)}` : undefined
  })
  return {
    isSiege,
    honestCount: size - liarCount,
    liars: Array.from({ length: isSiege ? 1 + prng.below(4) : liarCount }, conduct),
    kinds: prng.shuffled(accidents).slice(prng.below(accidents.length)),
    millis: 15_000 + prng.below(20_000),
    accidentMillis: prng.pick([1000, 2000, 5000]) / Math.ceil(size / 25),
    writeMillis: size > 12 ? 600 : prng.pick([150, 300]),
    network: { jitterMillis: prng.pick([1, 20, 150]), spreadMillis: prng.pick([1, 10, 80]) }
  }
}

/** Runs in virtual time. `trace` gets a line for each event. */
export const run = (seed: number, trace?: (line: string) => void): Report => {
  const options = draw(seed)
  const scene = new Scene(seed, options.network, trace)
  const { findings, prng, world } = scene
  const nodes = Array.from({ length: options.honestCount }, (_, at) => new Node(scene, at + 1))
  const liars = options.liars.map((conduct, at) => new Liar(scene, nodes.length + at + 1, conduct))
  const addresses = [...nodes, ...liars].map(({ address }) => address)
  const contents = new Map<string, string>()
  const auditors = nodes.map((node) => new Auditor(scene, node, contents))
  const subscribers = nodes.slice(0, 3).map((node) => new Subscriber(scene, node))
  const workload = new Workload(scene, auditors)
  const onSome = (act: (auditor: Auditor) => void) => () =>
    prng.shuffled(auditors.filter(({ node }) => node.isAwake)).slice(0, 1).forEach(act)

  findings.say(`options ${JSON.stringify(options)}`)
  if (addresses.length > 12) findings.event("runs with more than 12 members")
  if (addresses.length === 100) findings.event("runs with 100 members")
  if (options.isSiege) findings.event("runs in which all dishonest members stall")
  if (options.network.jitterMillis > 1) findings.fault("delay", `up to ${options.network.jitterMillis} ms`)
  start(scene, nodes, options.millis)
  scene.advance(1000)

  workload.start(options.writeMillis)
  for (const liar of liars) liar.start()
  scene.repeat(250, onSome((auditor) => auditor.look()))
  scene.repeat(
    options.accidentMillis,
    onSome(({ node }) => Accidents.strike(scene, prng.pick(options.kinds), node, addresses))
  )
  scene.advance(options.millis)

  if (findings.failure === undefined) {
    Accidents.heal(scene, nodes)
    const failed = nodes.slice(seeds.length).filter(() => prng.chance(0.15))
    for (const node of failed) {
      findings.fault("lasting failure", node.name)
      node.crash()
    }
    const survivors = auditors.filter(({ node }) => !failed.includes(node))
    Recovery.check(scene, { auditors: survivors, subscribers, failed, acknowledged: workload.acknowledged })
  }
  const { hash, now: virtualMillis, steps } = world
  return { seed, failure: findings.failure, virtualMillis, steps, hash, ...findings.counts }
}

/** Most members start at once, and the others within `millis`. */
const start = ({ findings, prng, world }: Scene, nodes: ReadonlyArray<Node>, millis: number): void => {
  for (const node of nodes) {
    node.tasks.push(({ members }) =>
      Stream.runForEach(members.changes, ({ name, state }) =>
        Effect.sync(() => {
          findings.say(`${name} is ${state} for ${node.name}`)
          const isLive = state === "dead" && nodes.some((other) => other.name === name && other.isAwake)
          if (isLive) findings.event("live members declared dead")
        }))
    )
    const isLate = !seeds.includes(node.address) && prng.chance(0.15)
    if (isLate) findings.fault("late join", node.name)
    world.after(prng.between(0, isLate ? millis : 200), () => node.start())
  }
}
