/** A program finds and repairs runs. */
import { assert, expect, it } from "@effect/vitest"
import { Clock, Effect, Layer, Metric, Option, Schema, Stream } from "effect"
import { Rpc } from "effect/rpc"
import { DurableDeferred, Workflow } from "effect/workflow"
import { RunQueries, type Store } from "../../src/admin.ts"
import { Actor, Workflows } from "../../src/index.ts"
import * as Limits from "@dkv/shards/base/Limits"
import * as Observed from "../Observed.ts"
import { until } from "../Runners.ts"
import { failureOf, test } from "../Virtual.ts"

const options = { payload: { key: Schema.String }, idempotencyKey: ({ key }: { readonly key: string }) => key }
const [Order, Bundle] = [
  Workflows.configure(Workflow.make("Order", options), { onError: "fail" }),
  Workflow.make("Order/bundle", options)
]
const Approved = DurableDeferred.make("Approved", { success: Schema.Boolean })
const Bell = Actor.make("Bell", { state: Schema.Int, initial: 0, calls: [Rpc.make("Ring")] })
const approve = { action: "signal", event: "Approved", value: true } as const

const setUp = Effect.gen(function*() {
  const observed = yield* Observed.make
  const control = { broken: "", hanging: "", hasMail: true }
  const done: Array<string> = []
  const work = (name: string) =>
    Effect.suspend(() => {
      if (control.hanging === name) return Effect.never
      return control.broken === name ? Effect.fail("no answer") : Effect.sync(() => void done.push(name))
    })
  // `control` changes the code without a deploy, so each wake-up must replay.
  const { run } = yield* observed.process(
    Layer.mergeAll(
      Bell.toLayer(() => ({ Ring: () => Effect.die("no clapper") }), { attempts: 1, deadLetters: true }),
      Order.toLayer(Effect.fnUntraced(function*() {
        yield* Workflows.step("charge", work("charge"), { undo: () => work("refund"), retry: { attempts: 2 } })
        if (control.hasMail) yield* Workflows.step("mail", work("mail"))
        if (!Option.getOrThrow(yield* Workflows.wait(Approved))) return yield* Effect.die("not approved")
        yield* Workflows.step("ship", work("ship"), { limit: { key: "post", concurrent: 1 } })
      })),
      Bundle.toLayer((payload) => Order.execute(payload))
    ),
    { workflowCacheBytes: 0 }
  )
  const show = (key: string) => run(Workflows.show(Order, key))
  const reaches = (key: string, wanted: Workflows.Status) => until(show(key), ({ status }) => status === wanted)
  const count = (filter?: Workflows.Filter) =>
    Effect.map(
      run(Workflows.count(filter)),
      (all) => all.map(({ count, name, status }) => `${count} ${name} ${status}`)
    )
  const submit = (key: string) => run(Order.execute({ key }, { discard: true }))
  return {
    ...observed,
    control,
    done,
    run,
    show,
    reaches,
    count,
    start: (key: string, status: Workflows.Status = "suspended") => Effect.andThen(submit(key), reaches(key, status)),
    startMany: (length: number) =>
      Effect.forEach(Array.from({ length }), (_, at) => submit(`o${at}`), { concurrency: "unbounded" }),
    settles: (...wanted: Array<string>) => until(count(), (all) => String(all) === String(wanted)),
    repair: (key: string, action: Workflows.Action) => run(Workflows.repair(Order, key, action)),
    refuses: (key: string, action: Workflows.Action, why: string) =>
      Effect.map(failureOf(run(Workflows.repair(Order, key, action))), (failure) => assert.include(failure, why)),
    listed: (filter?: Workflows.Filter) =>
      Effect.map(run(Workflows.list(filter)), ({ items }) => items.map(({ key }) => key).join(""))
  }
})

for (const isCompacted of [false, true]) {
  test(`a run that changes its status between two reads is listed and counted (compacted: ${isCompacted})`, () =>
    Effect.gen(function*() {
      const { client, reaches, repair, start, store } = yield* setUp
      /** The run finishes just before the suspended ones are read. */
      const finishing = Effect.fnUntraced(function*(key: string) {
        yield* start(key)
        const finish = yield* repair(key, approve).pipe(
          Effect.andThen(reaches(key, "completed")),
          Effect.andThen(isCompacted ? client.compact() : Effect.void),
          Effect.orDie,
          Effect.cached
        )
        const before = (range: unknown) =>
          String(Buffer.from((range as { from: string }).from)).includes("/suspended/") ? finish : Effect.void
        const page: typeof client.page = (range) => Effect.andThen(before(range), client.page(range))
        const count: typeof client.count = (range) => Effect.andThen(before(range), client.count(range))
        return { ...store, client: { ...client, page, count } }
      })
      expect((yield* RunQueries.list(yield* finishing("a"), { name: "Order" }, {})).items).toMatchObject([{ key: "a" }])
      const counts = yield* RunQueries.count(yield* finishing("b"), { name: "Order" })
      assert.strictEqual(counts.reduce((sum, { count }) => sum + count, 0), 2)
    }))
}

test("a run stays in the list of its limit while an event wakes it, and leaves it when it gets its place", () =>
  Effect.gen(function*() {
    const { client, process, store } = yield* Observed.make
    const InTurn = Workflows.configure(Workflow.make("InTurn", options), { limit: { key: "turns", concurrent: 1 } })
    const { run } = yield* process(InTurn.toLayer(() => Workflows.step("work", Effect.never)))
    const shows = (key: string, isWanted: (run: RunQueries.Details) => boolean) =>
      until(run(Workflows.show(InTurn, key)), isWanted)
    const works = (key: string) => shows(key, ({ steps }) => steps.some(({ isWorking }) => isWorking))
    const listed = (revision?: number) => client.page({ prefix: store.layout.labelled("", "turns"), revision })
    yield* Effect.andThen(run(InTurn.execute({ key: "a" }, { discard: true })), works("a"))
    yield* run(InTurn.execute({ key: "b" }, { discard: true }))
    const queued = yield* shows("b", ({ waitsFor }) => waitsFor === "turns")
    const first = yield* listed()
    yield* Effect.delay(run(Workflows.repair(InTurn, "b", approve)), "1 second")
    yield* shows("b", ({ stoppedMillis = 0 }) => stoppedMillis > queued.stoppedMillis!)
    const last = yield* listed()
    for (let { revision } = first; revision <= last.revision; revision++) {
      assert.lengthOf((yield* listed(revision)).kvs, 1)
    }
    yield* Effect.andThen(run(Workflows.repair(InTurn, "a", { action: "kill" })), works("b"))
    assert.isEmpty((yield* listed()).kvs)
  }))

test("runs are listed newest first and counted, by name, status and time", () =>
  Effect.gen(function*() {
    const { client, count, listed, reaches, repair, run, settles, start, store } = yield* setUp
    const [, b, c] = yield* Effect.forEach(["a", "b", "c"], (key) => start(key))
    yield* Effect.andThen(repair("b", approve), reaches("b", "completed"))
    yield* run(Bundle.execute({ key: "d" }, { discard: true }))
    yield* settles("3 Order suspended", "1 Order completed", "1 Order/bundle suspended")
    const between = { sinceMillis: b!.startedMillis, untilMillis: c!.startedMillis }
    const cases: ReadonlyArray<[Workflows.Filter, string]> = [
      [{}, "ddcba"],
      [{ name: "Order" }, "dcba"],
      [{ name: "Ord" }, ""],
      [{ status: "suspended" }, "ddca"],
      [{ sinceMillis: c!.startedMillis }, "ddc"],
      [{ untilMillis: c!.startedMillis }, "ba"],
      [between, "b"],
      [{ sinceMillis: between.untilMillis, untilMillis: between.sinceMillis }, ""]
    ]
    const total = (filter: Workflows.Filter) =>
      Effect.map(count(filter), (all) => all.reduce((sum, line) => sum + parseInt(line), 0))
    for (const [filter, keys] of cases) {
      expect([yield* listed(filter), yield* total(filter)]).toEqual([keys, keys.length])
    }
    assert.include(yield* failureOf(listed({ status: "dead" as never })), "dead is no status")
    assert.include(yield* failureOf(count({ sinceMillis: NaN })), "must be milliseconds")
    // So it is in data of layout 1.
    yield* client.delete(store.layout.runsAreListed)
    for (const query of [listed({}), count()]) assert.include(yield* failureOf(query), "start a runner of this version")
  }))

it.effect("a time is an age or a date, in UTC unless it has a zone", () =>
  Effect.gen(function*() {
    const read = (since: string) => Effect.map(RunQueries.filterOf({ since }), ({ sinceMillis }) => sinceMillis)
    assert.strictEqual(yield* read("1h"), (yield* Clock.currentTimeMillis) - 3_600_000)
    for (const text of ["2026-03-01", "2026-03-01 00:00", "2026-03-01T00:00:00.000Z", "2026-03-01T02:00+02:00"]) {
      assert.strictEqual(yield* read(text), Date.UTC(2026, 2, 1))
    }
    for (const text of ["", "5", "Monday", "2026-02-30", "2026-13-01", "2026-03-01T25:00"]) {
      assert.include(yield* failureOf(read(text)), "since must be an age")
    }
  }))

test("pages have each run once, and their cost does not grow with the runs", () =>
  Effect.gen(function*() {
    const { client, run, settles, startMany, store } = yield* setUp
    const costOf = Effect.fnUntraced(function*(use: (store: Store) => Effect.Effect<unknown, unknown>) {
      const cost = { reads: 0, keys: 0 }
      const counted = (["get", "getMany", "page", "count"] as const).map((method) => [
        method,
        (given: never) =>
          Effect.tap(client[method](given) as Effect.Effect<{ kvs?: [] }, unknown>, ({ kvs }) =>
            Effect.sync(() => {
              cost.reads++
              cost.keys += kvs?.length ?? 1
            }))
      ])
      const stream: typeof client.stream = (range) =>
        Stream.tap(Stream.suspend(() => (cost.reads++, client.stream(range))), () => Effect.sync(() => cost.keys++))
      yield* use({ ...store, client: { ...Object.fromEntries(counted), stream } })
      return cost
    })
    for (const runs of [10, 60]) {
      yield* Effect.andThen(startMany(runs), settles(`${runs} Order suspended`))
      yield* Effect.sleep(3 * Limits.youngMillis)
      expect(yield* costOf((store) => RunQueries.list(store, {}, { limit: 5 }))).toEqual({ reads: 26, keys: 39 })
      expect(yield* costOf((store) => RunQueries.list(store, { status: "failed" }, {}))).toEqual({ reads: 4, keys: 2 })
      expect(yield* costOf((store) => RunQueries.count(store, {}))).toEqual({ reads: 15, keys: 5 })
    }
    const pages = [yield* run(Workflows.list({ limit: 20 }))]
    for (const { next } of pages) {
      if (next !== undefined) pages.push(yield* run(Workflows.list({ limit: 20, after: next })))
    }
    assert.lengthOf(pages, 3)
    expect(pages.flatMap(({ items }) => items)).toEqual((yield* run(Workflows.list())).items)
  }))

test("a run is found by its key or its id, with its waits, its parents and its children", () =>
  Effect.gen(function*() {
    const { run, settles, show } = yield* setUp
    const id = yield* run(Bundle.execute({ key: "a/ü" }, { discard: true }))
    yield* settles("1 Order suspended", "1 Order/bundle suspended")
    const child = yield* show("a/ü")
    expect(child).toMatchObject({
      key: "a/ü",
      waits: [{ kind: "event", name: "Approved", startedMillis: child.steps[1]!.stoppedMillis }],
      parents: [{ name: "Order/bundle", id }]
    })
    expect(yield* show(child.id)).toEqual(child)
    expect(yield* run(Workflows.show("Order/bundle", id))).toMatchObject({
      waits: [{ kind: "child" }],
      children: [{ name: "Order", id: child.id }]
    })
    expect(yield* Effect.flip(show("b"))).toMatchObject({ reason: "NotFound" })
  }))

test("a paused run shows its attempts, keeps its first event, and goes on after a resume", () =>
  Effect.gen(function*() {
    const { control, done, reaches, refuses, repair, start } = yield* setUp
    control.broken = "charge"
    expect(yield* start("a", "paused")).toMatchObject({
      error: expect.stringContaining("no answer"),
      waits: [{ name: "charge", failedAttempts: 2 }]
    })
    yield* refuses("a", { ...approve, event: "dkv/Kill" }, "is no event of a program")
    yield* refuses("a", { ...approve, value: "x".repeat(Limits.valueBytesMax) }, "the limit is 16 MiB")
    yield* refuses("a", "resume" as never, "is no action")
    yield* repair("a", approve)
    yield* refuses("a", { ...approve, value: false }, "the first one counts")
    control.broken = ""
    yield* Effect.andThen(repair("a", { action: "resume" }), reaches("a", "completed"))
    expect(done).toEqual(["charge", "mail", "ship"])
    for (const action of ["resume", "interrupt", "kill"] as const) yield* refuses("a", { action }, "has finished")
  }))

test("an event with a wrong value blocks its run, and a restart from the wait drops it", () =>
  Effect.gen(function*() {
    const { done, reaches, repair, start } = yield* setUp
    yield* start("a")
    yield* Effect.andThen(repair("a", { ...approve, value: "yes" }), reaches("a", "blocked"))
    yield* Effect.andThen(repair("a", { action: "restart", from: "Approved" }), reaches("a", "suspended"))
    yield* Effect.andThen(repair("a", approve), reaches("a", "completed"))
    expect(done).toEqual(["charge", "mail", "ship"])
  }))

test("a restart repeats the steps from the given one, and a purge leaves nothing", () =>
  Effect.gen(function*() {
    const { done, drained, keys, refuses, repair, run, settles, start } = yield* setUp
    const stepsAfter = (action: Workflows.Action) =>
      Effect.map(Effect.andThen(repair("a", action), run(Order.execute({ key: "a" }))), () => done.splice(0))
    yield* start("a")
    yield* refuses("a", { action: "purge" }, "has not finished")
    yield* stepsAfter(approve)
    yield* refuses("a", { action: "restart", from: "pack" }, `has no step "pack"`)
    expect(yield* stepsAfter({ action: "restart", from: "mail" })).toEqual(["mail", "ship"])
    expect(yield* stepsAfter({ action: "restart" })).toEqual(["charge", "mail", "ship"])
    yield* settles("1 Order completed")
    yield* Effect.andThen(repair("a", { action: "purge" }), drained)
    for (const prefix of ["run/", "request/", "reply/", "ended/"]) expect(yield* keys(prefix)).toEqual([])
  }))

test("an interrupt undoes the steps, and then a restart must repeat all", () =>
  Effect.gen(function*() {
    const { control, done, reaches, refuses, repair, show, start } = yield* setUp
    yield* start("a")
    control.broken = "refund"
    yield* repair("a", { action: "interrupt" })
    yield* until(show("a"), ({ status, waits }) => status === "suspended" && waits[0]?.name === "undo charge")
    yield* refuses("a", { action: "restart" }, "is undoing")
    control.broken = ""
    expect(yield* reaches("a", "failed")).toMatchObject({ error: "interrupted", waits: [] })
    yield* refuses("a", { action: "restart", from: "mail" }, "has undone its steps")
    yield* Effect.andThen(repair("a", { action: "restart" }), reaches("a", "suspended"))
    expect(done).toEqual(["charge", "mail", "refund", "charge", "mail"])
  }))

test("a kill ends a step that hangs, frees its place in a limit, and undoes nothing", () =>
  Effect.gen(function*() {
    const { control, done, reaches, refuses, repair, show, start } = yield* setUp
    control.hanging = "ship"
    for (const key of ["a", "b"]) {
      yield* Effect.andThen(start(key), repair(key, approve))
      yield* until(show(key), ({ waits }) => waits[0]?.limit === "post")
    }
    for (const action of ["resume", "restart"] as const) yield* refuses("a", { action }, "is running")
    control.hanging = ""
    yield* repair("a", { action: "kill" })
    expect((yield* reaches("a", "failed")).error).toMatchObject({ message: expect.stringContaining("killed") })
    yield* reaches("b", "completed")
    yield* Effect.andThen(repair("a", { action: "restart", from: "ship" }), reaches("a", "completed"))
    expect(done.slice(4)).toEqual(["ship", "ship"])
  }))

test("a blocked run can skip the step that the code has lost, or be killed", () =>
  Effect.gen(function*() {
    const { control, done, reaches, refuses, repair, settles, start } = yield* setUp
    for (const key of ["a", "b"]) yield* start(key)
    yield* refuses("a", { action: "skip", step: "mail" }, "only a blocked one")
    control.hasMail = false
    for (const key of ["a", "b"]) yield* repair(key, approve)
    yield* settles("2 Order blocked")
    expect((yield* reaches("a", "blocked")).error).toContain("mail")
    yield* refuses("a", { action: "skip", step: "pack" }, "has no step")
    yield* repair("a", { action: "skip", step: "mail" })
    yield* repair("b", { action: "kill" })
    yield* settles("1 Order completed", "1 Order failed")
    expect(done.slice(4)).toEqual(["ship"])
  }))

test("an action on many runs reaches each once, over several pages, and counts the refusals", () =>
  Effect.gen(function*() {
    const { control, done, run, settles, start, startMany } = yield* setUp
    const all = (filter: Workflows.Filter, action: Workflows.Action) => run(Workflows.repairAll(filter, action))
    const runs = Limits.batchMax + 2
    yield* start("other")
    control.broken = "charge"
    yield* Effect.andThen(startMany(runs), settles("1 Order suspended", `${runs} Order paused`))
    assert.include(yield* failureOf(all({}, { action: "kill" })), "needs the name of a workflow, or a status")
    assert.include(yield* failureOf(all({ name: "Order" }, { action: "restart" })), "needs a status")
    control.broken = ""
    expect(yield* all({ status: "paused" }, { action: "resume" })).toEqual({ runs, refused: 0 })
    yield* settles(`${runs + 1} Order suspended`)
    const sinceMillis = (yield* start("other")).startedMillis + 1
    expect(yield* all({ name: "Order", sinceMillis }, { action: "interrupt" })).toEqual({ runs, refused: 0 })
    yield* settles("1 Order suspended", `${runs} Order failed`)
    assert.lengthOf(done.filter((name) => name === "refund"), runs)
    expect(yield* all({ name: "Order" }, { action: "purge" }))
      .toEqual({ runs, refused: 1, reason: expect.stringContaining(`"other" has not finished`) })
    yield* settles("1 Order suspended")
  }))

test("the series of the alerts count dead, blocked and paused runs, and failed messages", () =>
  Effect.gen(function*() {
    const { control, reaches, repair, run, start } = yield* setUp
    const isOne = (name: string, outcome?: string) =>
      until(
        Metric.snapshot,
        (all) =>
          all.some(({ attributes, id, state }) =>
            id === name && attributes?.outcome === outcome && Object.values(state).includes(1)
          )
      )
    for (const key of ["a", "b"]) yield* start(key)
    yield* Effect.andThen(repair("a", { ...approve, value: false }), reaches("a", "failed"))
    Object.assign(control, { hasMail: false, broken: "charge" })
    yield* repair("b", approve)
    yield* start("c", "paused")
    yield* run(Bell.send("a").Ring())
    for (const name of ["dkv_workflows_blocked", "dkv_workflows_paused", "dkv_actors_failed_messages"]) {
      yield* isOne(name)
    }
    for (const outcome of ["died", "paused"]) yield* isOne("dkv_workflows_total", outcome)
  }).pipe(Effect.provideService(Metric.MetricRegistry, new Map())))
