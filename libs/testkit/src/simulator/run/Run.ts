/**
 * One run of the simulator. The seed decides all options of the cluster. Clients read and write while faults strike,
 * and the rules are checked after each step. At the end a part of the cluster recovers and has to serve again, with
 * everything that was acknowledged.
 */
import * as FinalChecks from "./FinalChecks.ts"
import * as DkvRun from "./DkvRun.ts"
import { Faults } from "../faults/Faults.ts"
import { Healing } from "./Healing.ts"
import type { Load } from "../cluster/Load.ts"
import type { Options } from "../cluster/Options.ts"
import { draw, without } from "../cluster/Options.ts"
import { Prng } from "@dkv/world/Prng"
import { SimCluster } from "../cluster/SimCluster.ts"
import * as Stack from "./Stack.ts"
import type { Report, RunOptions } from "./Report.ts"

export type { Report, RunOptions }

/** The time that the recovered members have to serve again. */
const recoverMillis = 60_000

/** Runs a seed and returns the report. It is a plain synchronous function: the run takes place in virtual time. */
export const run = <Services = never>(seed: number, options: RunOptions<Services> = {}): Report =>
  options.stack === undefined
    ? DkvRun.isFor(seed)
      ? DkvRun.run(seed, options)
      : runStack(seed, Stack.of(seed), options)
    : runStack(seed, options.stack, { ...options, without: [...options.without ?? [], "witnesses"] })

const runStack = <Services>(
  seed: number,
  stack: Stack.Stack<Services>,
  { trace, without: left = [] }: Pick<RunOptions, "trace" | "without">
): Report => {
  const prng = new Prng(seed)
  const drawn = draw(prng)
  const options = without(stack.adapt?.(drawn, prng) ?? drawn, left)
  const cluster = new SimCluster(seed, stack, options, trace)
  cluster.say(`options ${JSON.stringify(options)}`)
  for (const member of cluster.members) member.boot()
  const load = stack.load(cluster, options)
  const faults = new Faults(cluster, options)
  const failure = live(cluster, options, load, faults)
  const verdict = failure === undefined ? load.verdict() : { failure, proven: "nothing", picture: undefined }
  const { network, watch, world } = cluster
  return {
    ...verdict,
    seed,
    virtualMillis: world.now,
    steps: world.steps,
    acknowledged: load.acknowledged,
    outcomes: new Map([...load.outcomes, ...cluster.operator.changes]),
    faults: faults.hits,
    looks: watch.rules.looks,
    events: watch.events.counts,
    frames: { lost: network.framesLost, doubled: network.framesDoubled, overtaking: network.framesOvertaking },
    hash: world.hash
  }
}

/** Runs the whole simulation. Returns what went wrong, or `undefined`. */
const live = <Services>(
  cluster: SimCluster<Services>,
  options: Options,
  load: Load<Services>,
  faults: Faults<Services>
): string | undefined => {
  const { operator, watch, world } = cluster
  const healing = new Healing(cluster)

  const advance = (until: () => boolean): string | undefined => {
    while (!until()) {
      if (!world.step()) return "nothing is runnable, and no timer is set"
      cluster.look()
      healing.attend()
      if (watch.rules.violation !== undefined) return watch.rules.violation
    }
    return undefined
  }
  /** Waits for `isThere`, at most `recoverMillis` after `since()`, which may change meanwhile. */
  const within = (since: () => number, isThere: () => boolean, complaint: () => string): string | undefined =>
    advance(() => isThere() || world.now - since() > recoverMillis) ??
      (isThere() ? undefined : `liveness: after ${recoverMillis} ms, ${complaint()}`)

  /** Checks the core after it has served again. */
  const after = (): string | undefined => {
    const { serving } = healing
    operator.stop()
    let since = world.now
    const isIdle = () => healing.hasConverged && FinalChecks.left(serving).length === 0
    const idle = within(
      () => since,
      isIdle,
      () => `calls or entries are still waiting: ${FinalChecks.left(serving).join("; ")}`
    )
    if (idle !== undefined) return idle
    let unanswered: ReadonlyArray<string> | undefined
    load.askEach(serving, (names) => unanswered = names)
    const asked = advance(() => unanswered !== undefined)
    if (asked !== undefined) return asked
    if (unanswered!.length > 0) return `liveness: without any fault, ${unanswered!.join(" ")} did not serve`
    since = world.now
    const settled = within(
      () => since,
      () => healing.hasConverged,
      () => `the core does not converge: ${healing.describe()}`
    )
    if (settled !== undefined) return settled
    let areCompared = false
    // A removal that was under way may have been completed since.
    FinalChecks.compare(healing.serving.filter(({ isRetired }) => !isRetired), watch.rules, () => areCompared = true)
    return within(() => since, () => areCompared, () => "a member does not return its state")
  }

  const during = advance(() => world.now >= options.millis)
  if (during !== undefined) return during
  faults.stop()
  operator.findOut()
  const endedAt = world.now
  const known = within(() => endedAt, () => !operator.isDamaged, () => "the damage of a disk is not detected")
  if (known !== undefined) return known
  healing.begin()
  load.probe(healing.serving)
  const recovered = within(
    () => healing.keptAt,
    () => load.probed && healing.hasConverged,
    () =>
      load.probed
        ? `the recovered core did not converge: ${healing.describe()}`
        : `the load waited for ${load.awaited ?? "its probes"}; the core is ${healing.describe()}`
  )
  if (recovered !== undefined) return recovered
  return after()
}
