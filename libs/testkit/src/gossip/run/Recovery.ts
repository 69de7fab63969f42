/** What must hold within a bound after the healing, without a new write. */
import type { Auditor } from "./Auditor.ts"
import type { RuleName } from "./Findings.ts"
import { isOlder } from "./Ledger.ts"
import type { Node } from "./Node.ts"
import { aheadMillisMax, keys } from "./Oracle.ts"
import type { Scene } from "./Scene.ts"
import type { Subscriber } from "./Subscriber.ts"
import type { Workload } from "./Workload.ts"

/** Two clocks can differ by 20 s about a grant that expires 13 s later, and a suspicion can take 44 s. */
const boundMillis = 60_000
const stepMillis = 500

export interface Survivors {
  readonly auditors: ReadonlyArray<Auditor>
  readonly subscribers: ReadonlyArray<Subscriber>
  readonly failed: ReadonlyArray<Node>
  readonly acknowledged: Workload["acknowledged"]
}

/** Advances the world until all conditions hold at once, or the bound is reached. */
export const check = (scene: Scene, { acknowledged, auditors, failed, subscribers }: Survivors): void => {
  const { findings, world } = scene
  const nodes = auditors.map(({ node }) => node)
  const end = world.now + boundMillis
  const wellSet = auditors.filter(({ node }) => Math.abs(node.wrongMillis) < aheadMillisMax)
  // A corrected clock does not take back what its member has accepted. The others refuse that until its time comes.
  const punctual = wellSet.filter(({ latestTime }) => latestTime < scene.time + boundMillis)
  if (punctual.length < wellSet.length) findings.event("runs with items left from a clock far ahead")
  const conditions: ReadonlyArray<readonly [RuleName, () => Iterable<string>]> = [
    ["running", () => nodes.filter(({ isAwake }) => !isAwake).map(({ name }) => `${name} has not started`)],
    ["found", () => misjudged(nodes, failed, ["dead", "left", "unknown"])],
    ["alive", () => misjudged(nodes, nodes, ["alive"])],
    ["converged", () => otherDigests(punctual)],
    ["digests", () => otherContent(punctual)],
    ["revoked", () => stillShown(scene, punctual)],
    ["acknowledged", () => lost(scene, punctual, acknowledged)],
    ["subscribers", () => behind(auditors, subscribers)]
  ]
  const holds = ([rule, complaints]: (typeof conditions)[number]): boolean => {
    const [complaint] = complaints()
    findings.check(rule, complaint === undefined || world.now < end, () => `${complaint} after ${boundMillis} ms`)
    if (complaint !== undefined) findings.say(`waiting: ${complaint}`)
    return complaint === undefined
  }
  do scene.advance(stepMillis)
  while (findings.failure === undefined && !conditions.every(holds))
}

function* misjudged(observers: ReadonlyArray<Node>, subjects: ReadonlyArray<Node>, expected: ReadonlyArray<string>) {
  for (const observer of observers) {
    const states = new Map(observer.inspect(({ members }) => members.list).map(({ name, state }) => [name, state]))
    for (const { name } of subjects) {
      const state = states.get(name) ?? "unknown"
      if (!expected.includes(state)) yield `${name} is ${state} for ${observer.name}`
    }
  }
}

function* otherDigests(auditors: ReadonlyArray<Auditor>) {
  for (const part of ["rules", "values"] as const) {
    const groups = Map.groupBy(auditors, ({ node }) => node.running!.replica.digests()[part])
    const names = Array.from(groups.values(), (group) => group.map(({ node }) => node.name).join(" "))
    if (names.length > 1) yield `the ${part} differ between ${names.join(" | ")}`
  }
}

function* otherContent(auditors: ReadonlyArray<Auditor>) {
  const views = auditors.map((auditor) => auditor.look())
  for (const [at, key] of keys.entries()) if (views.some((view) => view[at] !== views[0]![at])) yield `${key} differs`
}

/** Judges by the rules of all these members together. */
const commonOracle = ({ ledger }: Scene, auditors: ReadonlyArray<Auditor>) =>
  ledger.oracle(new Map(auditors.flatMap(({ rules }) => [...rules])).values())

function* stillShown(scene: Scene, auditors: ReadonlyArray<Auditor>) {
  const oracle = commonOracle(scene, auditors)
  for (const auditor of auditors) {
    for (const value of auditor.look()) {
      if (value !== undefined && oracle.judge(value, auditor.node.time) !== "counts") yield `${value.label} is visible`
    }
  }
}

function* lost(scene: Scene, auditors: ReadonlyArray<Auditor>, acknowledged: Survivors["acknowledged"]) {
  const oracle = commonOracle(scene, auditors)
  for (const { auditor, value } of acknowledged) {
    if (!auditors.includes(auditor) || oracle.judge(value, auditor.node.time) !== "counts") continue
    const history = auditor.history.get(value.key) ?? []
    const isOverwritten = history.some((other) => isOlder(value, other))
    if (!isOverwritten && auditors.some((each) => each.look([value.key])[0] !== value)) {
      yield `${value.label} is missing`
    }
  }
}

function* behind(auditors: ReadonlyArray<Auditor>, subscribers: ReadonlyArray<Subscriber>) {
  for (const auditor of auditors) {
    const wrong = subscribers.find(({ node }) => node === auditor.node)?.wrongKeys(auditor.look()) ?? []
    if (wrong.length > 0) yield `the subscriber of ${auditor.node.name} is wrong about ${wrong.join(" ")}`
  }
}
