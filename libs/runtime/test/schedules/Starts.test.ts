/** The pure rules of a schedule: its times, and which of them start. */
import * as Limits from "@dkv/shards/base/Limits"
import { assert, describe, it } from "@effect/vitest"
import { Result } from "effect"
import type { Definition } from "../../src/schedules/Definition.ts"
import * as Progress from "../../src/schedules/Progress.ts"
import * as Starts from "../../src/schedules/Starts.ts"
import * as Timing from "../../src/schedules/Timing.ts"

const minute = 60_000

const declared = (given: Partial<Definition> = {}) => ({
  name: "s",
  digest: JSON.stringify(given),
  definition: {
    workflow: "W",
    group: "default",
    payload: {},
    timing: { everyMillis: minute },
    missed: "all",
    overlap: "allow",
    ...given
  } satisfies Definition
})

/** A schedule from minute 0 on. All times are minutes. */
class Stage {
  progress: Progress.Progress

  constructor(given?: Partial<Definition>) {
    this.progress = Progress.define(undefined, declared(given), 0)
  }

  /** Follows its timer for half a minute, or until `until`. Returns the times that start. */
  run(from: number, situation: Partial<Starts.Situation> = {}, until = from + 0.5): Array<number> {
    const started: Array<number> = []
    for (let now: number | undefined = from * minute; now !== undefined && now <= until * minute;) {
      const outcome = Starts.choose(this.progress, { now, isWorking: false, heldUntil: 0, ...situation })
      this.progress = JSON.parse(JSON.stringify(outcome.progress))
      started.push(...outcome.starts.map(({ due }) => Date.parse(due) / minute))
      assert.isAbove(outcome.wakeAt ?? Infinity, now)
      now = outcome.wakeAt
    }
    return started
  }

  apply(change: (progress: Progress.Progress, now: number) => Progress.Progress, at: number): void {
    this.progress = change(this.progress, at * minute)
  }

  deploy(given: Partial<Definition>, at: number): void {
    this.progress = Progress.define(this.progress, declared(given), at * minute)
  }

  /** Returns its refusal. */
  backfill(from: number, to: number, at: number, isForced = false): string | undefined {
    const result = Progress.backfill(this.progress, range(from, to).map((time) => time * minute), isForced, at * minute)
    if (Result.isFailure(result)) return result.failure
    this.progress = result.success
    return undefined
  }
}

const range = (from: number, to: number): Array<number> => Array.from({ length: to - from + 1 }, (_, at) => from + at)

describe("times", () => {
  const timesOf = (expression: string, after: string, count: number): Array<string> => {
    const timing = { cron: [expression, "Europe/Berlin"] } as const
    const next = Timing.nextOf(timing)
    let time = Date.parse(after)
    return Array.from({ length: count }, () => Timing.localText(timing, time = next(time)).slice(5))
  }

  it("a time in the hour that spring skips is due an hour later, from wherever it is asked for", () => {
    const times = ["03-31T03:10:00+02:00", "03-31T03:50:00+02:00", "04-01T02:10:00+02:00"]
    assert.deepStrictEqual(timesOf("10,50 2 * * *", "2030-03-30T12:00Z", 3), times)
    assert.deepStrictEqual(timesOf("10,50 2 * * *", "2030-03-31T01:49:59.999Z", 2), times.slice(1))
    assert.deepStrictEqual(timesOf("30 3 * * *", "2030-03-31T01:40Z", 1), ["04-01T03:30:00+02:00"])
  })

  it("a time in the hour that autumn doubles is due once, unless the schedule has all hours", () => {
    assert.deepStrictEqual(timesOf("30 2 * * *", "2030-10-26T12:00Z", 2), [
      "10-27T02:30:00+02:00",
      "10-28T02:30:00+01:00"
    ])
    assert.deepStrictEqual(timesOf("30 2 * * *", "2030-10-27T01:10Z", 1), ["10-28T02:30:00+01:00"])
    assert.deepStrictEqual(timesOf("30 * * * *", "2030-10-27T00:00Z", 2), [
      "10-27T02:30:00+02:00",
      "10-27T02:30:00+01:00"
    ])
  })

  it("the latest time of ten years of seconds is found in a few steps", () => {
    let steps = 0
    const next = Timing.nextOf({ cron: ["* * 9 * * *", "UTC"] })
    const last = Timing.lastOf((time) => (steps++, next(time)), next(0), Date.parse("1980-01-01T08:00Z"))
    assert.strictEqual(Timing.utcText(last), "1979-12-31T09:59:59Z")
    assert.isBelow(steps, 100)
  })
})

describe("missed times", () => {
  it("all start in their order, ten in a second", () => {
    const stage = new Stage()
    assert.deepStrictEqual(stage.run(95, {}, 95 + 2.5 / 60), range(1, 30))
    assert.deepStrictEqual(stage.run(95 + 2.9 / 60), range(31, 95))
    assert.lengthOf(stage.progress.ran, 1)
  })

  it("only the latest starts, or none that is later than a minute", () => {
    const timing = { everyMillis: 10 * minute }
    assert.deepStrictEqual(new Stage({ timing, missed: "latest" }).run(95), [90])
    assert.deepStrictEqual(new Stage({ timing, missed: "none" }).run(95, {}, 100), [100])
    assert.deepStrictEqual(new Stage({ timing, missed: "none" }).run(90.5), [90])
  })

  it("a clock that is set back repeats no time, also with a deploy or a resume", () => {
    const stage = new Stage()
    stage.run(5)
    stage.deploy({ payload: { a: 1 } }, 2)
    stage.apply(Progress.pause, 2)
    stage.apply(Progress.resume, 3)
    assert.deepStrictEqual(stage.run(3, {}, 6), [6])
  })
})

describe("while the last run works", () => {
  const working = { isWorking: true }

  it("a time waits, is skipped, or starts", () => {
    for (const [overlap, during, after] of [["wait", [], [2, 3]], ["skip", [], []], ["allow", [2, 3], []]] as const) {
      const stage = new Stage({ overlap })
      stage.run(1)
      assert.deepStrictEqual<unknown>([stage.run(2, working, 3.2), stage.run(3.3)], [during, after], overlap)
    }
  })

  it("skip loses no time to a catch-up, a backfill or a hold", () => {
    const missed = new Stage({ overlap: "skip" })
    assert.deepStrictEqual(
      [missed.run(3, {}, 3), missed.run(3.1, working), missed.run(3.7, {}, 3.9)],
      [[1], [], [2, 3]]
    )
    const filled = new Stage({ overlap: "skip" })
    filled.backfill(-1, -1, 0)
    assert.deepStrictEqual([filled.run(0), filled.run(1, working), filled.run(1.6, {}, 1.9)], [[-1], [], [1]])
    const held = new Stage({ overlap: "skip" })
    held.run(1)
    held.run(3.2, { ...working, heldUntil: 3.2 * minute }, 3.3)
    assert.deepStrictEqual(held.run(3.4), [2, 3])
  })
})

describe("changes", () => {
  it("a new timing counts from its deploy, and the due times of the old one still start", () => {
    const stage = new Stage({ timing: { everyMillis: 10 * minute } })
    stage.deploy({}, 25.5)
    assert.deepStrictEqual(stage.run(25.5, {}, 27), [10, 20, 26, 27])
  })

  it("a pause leaves out its own times, and no earlier one", () => {
    const stage = new Stage()
    stage.apply(Progress.pause, 2.5)
    assert.isEmpty(stage.run(4))
    stage.deploy({ payload: { a: 1 } }, 5.5)
    assert.isEmpty(stage.run(6))
    stage.apply(Progress.resume, 7.5)
    assert.deepStrictEqual(stage.run(7.5, {}, 8), [1, 2, 8])
  })

  it("a removal keeps the times that were due before it, and later ones until it is certain", () => {
    for (const [isCertain, times] of [[true, [1, 2]], [false, [1, 2, 3, 4]]] as const) {
      const stage = new Stage()
      stage.apply(Progress.remove, 2.5)
      if (isCertain) stage.apply(Progress.confirmRemoval, 4)
      stage.deploy({}, 4.2)
      assert.deepStrictEqual<unknown>(stage.run(4.2), times)
    }
  })

  it("a schedule that is declared again leaves out the times between, and knows what has run", () => {
    const stage = new Stage()
    stage.run(2)
    stage.apply(Progress.remove, 2.5)
    stage.apply(Progress.confirmRemoval, 4)
    stage.deploy({}, 4.5)
    assert.deepStrictEqual(stage.run(5), [5])
    stage.backfill(1, 5, 5.5)
    assert.deepStrictEqual(stage.run(5.5, {}, 5.9), [3, 4])
  })
})

describe("a backfill", () => {
  it("takes turns with the due times, and skips those that have run or wait, unless it is forced", () => {
    const stage = new Stage()
    stage.run(2)
    stage.deploy({ payload: { a: 1 } }, 4.5)
    stage.backfill(-2, 6, 6)
    stage.backfill(-4, 6, 6)
    assert.deepStrictEqual(stage.run(6), [-2, 3, -1, 4, 0, 5, -4, 6, -3])
    for (const _ of [1, 2]) stage.backfill(1, 2, 6.5, true)
    assert.deepStrictEqual(stage.run(6.6, {}, 6.9), [1, 2])
    assert.lengthOf(stage.progress.ran, 1)
  })

  it("during a pause starts the times of that, and the resume does not", () => {
    const stage = new Stage()
    stage.apply(Progress.pause, 1.5)
    stage.backfill(1, 4, 4.2)
    assert.deepStrictEqual(stage.run(4.2), [2, 3, 4])
    stage.apply(Progress.resume, 4.8)
    assert.deepStrictEqual(stage.run(4.8), [1, 5])
  })

  it("is refused before a change of the timing, unless it is forced", () => {
    const stage = new Stage({ timing: { everyMillis: 10 * minute } })
    stage.run(10)
    stage.deploy({}, 12.5)
    stage.apply(Progress.pause, 12.6)
    assert.include(stage.backfill(9, 14, 14.1), "a deploy has changed its times at 1970-01-01T00:12:30Z")
    stage.backfill(13, 14, 14.1)
    stage.backfill(9, 9, 14.1, true)
    assert.deepStrictEqual(stage.run(14.1), [13, 14, 9])
  })

  it("takes over the due times that the schedule would leave out", () => {
    const stage = new Stage({ missed: "latest" })
    stage.backfill(1, 5, 5.1)
    assert.deepStrictEqual(stage.run(5.1), [1, 2, 3, 4, 5])
  })

  it("is refused where the bounded record has forgotten what has run", () => {
    const stage = new Stage({ missed: "latest" })
    for (const time of range(1, 1000)) stage.run(2 * time)
    assert.lengthOf(stage.progress.ran, Limits.schedulePeriodsMax)
    assert.include(stage.backfill(1800, 2000, 2000), "no longer has a record of the runs before 1970-01-02T06:01:00Z")
    assert.isUndefined(stage.backfill(1801, 2000, 2000))
    assert.deepStrictEqual(stage.run(2000.1), range(900, 999).map((time) => 2 * time + 1))
  })

  it("and a trigger are refused at their limits", () => {
    const stage = new Stage()
    const refusals = range(0, Limits.scheduleBatchesMax).map((at) => stage.backfill(-2 * at, -2 * at, 0))
    assert.strictEqual(refusals.findIndex(Boolean), Limits.scheduleBatchesMax)
    for (const _ of range(1, Limits.scheduleTriggersMax)) {
      stage.apply((progress, now) => Result.getOrThrow(Progress.trigger(progress, now)), 0)
    }
    assert.strictEqual(new Set(stage.progress.triggers).size, Limits.scheduleTriggersMax)
    assert.isTrue(Result.isFailure(Progress.trigger(stage.progress, 0)))
  })
})

it("skip leaves out no time of an outage in which the last run could not finish, but later ones", () => {
  const stage = new Stage({ overlap: "skip" })
  stage.run(1)
  stage.run(4.1, { isWorking: true }, 6.5)
  assert.deepStrictEqual(stage.run(6.6, {}, 7.5), [2, 3, 4, 7])
})
