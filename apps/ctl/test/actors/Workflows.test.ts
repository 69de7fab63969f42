/** They run in real time, because the ids of workflows come from an asynchronous digest. */
import { Workflows } from "@dkv/hosting"
import type { RunQueries, Views } from "@dkv/runtime/internal/admin"
import { serveTest } from "@dkv/hosting/testing"
import { world } from "@dkv/fixtures/Members"
import { assert, it } from "@effect/vitest"
import { Effect, Latch, Layer, Schema } from "effect"
import { Activity, DurableClock, DurableDeferred, Workflow } from "effect/workflow"
import * as Fs from "node:fs"
import { tmpdir } from "node:os"
import * as RunnerFindings from "../../src/admin/RunnerFindings.ts"
import { type } from "../FakeCluster.ts"
import * as Application from "./Application.ts"

const options = {
  payload: { plan: Schema.String },
  success: Schema.String,
  error: Schema.String,
  idempotencyKey: ({ plan }: { readonly plan: string }) => plan
}
const Order = Workflow.make("Order", options)
const Parcel = Workflow.make("Parcel", options).annotate(Workflow.SuspendOnFailure, true)
const Approved = DurableDeferred.make("Approved", { success: Schema.String })

const setUp = Effect.gen(function*() {
  const application = yield* Application.make
  const control = { isBroken: false, hasMail: true, gate: Latch.makeUnsafe(false), seen: [] as Array<string> }
  const step = (name: string) =>
    Activity.make({ name, success: Schema.Int, execute: Effect.sync(() => control.seen.push(name)) })
  const { run } = yield* application.runner(Layer.merge(
    Order.toLayer(Effect.fnUntraced(function*({ plan }) {
      if (plan === "fail") return yield* Effect.fail("no stock")
      if (plan === "run") return yield* Effect.as(Workflows.step("work", control.gate.await), "late")
      if (plan === "retry") yield* Workflows.step("charge", Effect.fail("no bank"), { retry: { delay: "1 hour" } })
      if (plan === "failing") {
        const chargeTheCard = ({ attempt }: Workflows.Attempt) =>
          Effect.fail(Object.assign(new Error("no \u001b[2Jbank"), { retryAfter: attempt < 3 ? 0 : "1 hour" }))
        yield* Workflows.step("charge", chargeTheCard)
      }
      if (plan === "round") return yield* Effect.andThen(step("answer"), Workflows.continueWith(Order, { plan: "ask" }))
      if (plan.startsWith("ask")) {
        if (control.hasMail) yield* step("mail")
        return yield* Effect.tap(DurableDeferred.await(Approved), step("ship"))
      }
      yield* Order.withCompensation(step("pay"), () => Effect.asVoid(step("refund")))
      yield* Parcel.execute({ plan })
      if (plan === "sleep") yield* DurableClock.sleep({ name: "delivery", duration: "1 day" })
      return "delivered"
    })),
    Parcel.toLayer(() => Effect.suspend(() => control.isBroken ? Effect.die("no box") : Effect.succeed("packed")))
  ))
  const start = (plan: string) => run(Order.execute({ plan }, { discard: true }))
  const reaches = (name: string, id: string, isMet: (details: RunQueries.Details) => boolean) =>
    Application.until<RunQueries.Details, never, never>(application.json("workflows", "show", name, id), isMet)
  const list = (...args: ReadonlyArray<string>) =>
    Effect.map(application.json("workflows", "list", ...args), ({ workflows }): Array<Views.Workflow> => workflows)
  return { ...application, control, start, reaches, list }
})

const isAsleep = ({ status, steps }: RunQueries.Details): boolean =>
  status === "suspended" && steps.some(({ kind }) => kind === "sleep") &&
  steps.every(({ kind, status }) => kind === "sleep" || status === "completed")

it.live("workflows are listed by name and status, and an interrupt runs the compensation", () =>
  Effect.gen(function*() {
    const { control, dkvctl, exitCode, json, keys, list, reaches, start } = yield* setUp
    const [id, failing] = [yield* start("sleep"), yield* start("fail")]
    const { steps } = yield* reaches("Order", id, isAsleep)
    assert.deepInclude(steps[0], { kind: "activity", name: "pay/1", status: "completed", result: 1 })
    assert.match((yield* dkvctl("workflows", "show", "Order", id)).text, /\nsleep\tdelivery\trunning\t.*\tdue 2/)
    assert.deepInclude(yield* reaches("Order", failing, ({ status }) => status === "failed"), { error: "no stock" })
    const [parcel] = yield* list("--status=completed")
    assert.deepInclude(parcel, { name: "Parcel", payload: { plan: "sleep" }, result: "packed" })
    assert.include((yield* dkvctl("workflows", "show", "Parcel", "sleep")).text, `\tkey sleep; parent Order/${id}\n`)
    assert.lengthOf(yield* list(), 3)
    assert.sameMembers((yield* list("Order")).map(({ id }) => id), [id, failing])
    assert.deepStrictEqual((yield* list("Order", "--status=failed")).map(({ id }) => id), [failing])

    const [timer] = (yield* json("actors", "timers", "Workflow/Order")).timers
    assert.strictEqual(yield* exitCode("actors", "cancel", timer.type, timer.id, timer.message), 1)
    assert.strictEqual(yield* exitCode("workflows", "purge", "Order", id), 1)
    assert.include((yield* dkvctl("workflows", "purge", "Parcel", parcel!.id)).error, "has a parent")
    assert.strictEqual(yield* exitCode("workflows", "interrupt", "Order", id), 0)
    const ended = yield* reaches(
      "Order",
      id,
      ({ status, steps }) => status === "failed" && steps.every(({ status }) => status !== "running")
    )
    assert.deepStrictEqual([ended.error, control.seen], ["interrupted", ["pay", "refund"]])
    assert.strictEqual(yield* exitCode("workflows", "interrupt", "Order", id), 1)
    assert.lengthOf(yield* keys("machine/"), 1)

    for (const { id, name } of yield* list()) assert.strictEqual(yield* exitCode("workflows", "purge", name, id), 0)
    for (const prefix of ["request/", "reply/", "shard/", "ended/"]) assert.isEmpty(yield* keys(prefix))
    assert.strictEqual(yield* exitCode("workflows", "show", "Order", id), 3)
  }).pipe(Effect.provide(world)))

it.live("a workflow that is suspended after a failure is resumed, and its parent goes on", () =>
  Effect.gen(function*() {
    const { control, exitCode, list, reaches, start } = yield* setUp
    control.isBroken = true
    const id = yield* start("quick")
    const [parcel] = yield* Application.until(list("Parcel", "--status=suspended"), (all) => all.length === 1)
    assert.strictEqual(parcel!.error, "no box")
    control.isBroken = false
    assert.strictEqual(yield* exitCode("workflows", "resume", "Parcel", parcel!.id), 0)
    assert.strictEqual((yield* reaches("Order", id, ({ status }) => status === "completed")).result, "delivered")
    assert.strictEqual(yield* exitCode("workflows", "resume", "Order", id), 1)
    assert.deepStrictEqual(control.seen, ["pay"])
  }).pipe(Effect.provide(world)))

it.live("a running workflow is listed, and cannot be resumed", () =>
  Effect.gen(function*() {
    const { control, exitCode, list, start } = yield* setUp
    const id = yield* start("run")
    assert.deepStrictEqual((yield* list("--status=running")).map(({ id }) => id), [id])
    assert.isEmpty(yield* list("Parcel", "--status=running"))
    assert.strictEqual(yield* exitCode("workflows", "resume", "Order", id), 1)
    control.gate.openUnsafe()
  }).pipe(Effect.provide(world)))

it.live("runs are found by key and time, and repaired one by one or all at once", () =>
  Effect.gen(function*() {
    const { control, dkvctl, list, reaches, start } = yield* setUp
    const typed = (line: string) => dkvctl("workflows", ...line.split(" "))
    const printed = (line: string) => Effect.map(typed(line), ({ error, text }) => text + error)
    const becomes = (key: string, wanted: Views.Status) => reaches("Order", key, ({ status }) => status === wanted)
    for (const key of ["ask\t1", "ask2", "retry"]) yield* Effect.andThen(start(key), becomes(key, "suspended"))
    assert.match(yield* printed("list --since 1d"), /\task\\t1\n/)
    assert.isEmpty(yield* list("--until=2020-01-01"))
    assert.strictEqual(yield* printed("count"), "Order\tsuspended\t3\n")
    assert.include(yield* printed("show Order ask2"), "\tkey ask2; waits for event Approved since 2")
    assert.match(yield* printed("show Order retry"), /\tdue 2.*\t1 failed attempt; no bank\n/)
    assert.strictEqual(yield* printed("kill Order retry"), "OK\n")
    yield* becomes("retry", "failed")

    control.hasMail = false
    assert.strictEqual(yield* printed(`signal --escaped Order ask\\t1 Approved "ann"`), "OK\n")
    assert.match(yield* printed(`signal Order --all Approved "bob"`), /^1\n.*refused for 2 of 3 runs/)
    for (const key of ["ask\t1", "ask2"]) yield* becomes(key, "blocked")
    assert.strictEqual((yield* typed("skip Order --all typo --status blocked")).exitCode, 1)
    assert.strictEqual(yield* printed("skip Order --all mail --status blocked"), "2\n")
    assert.strictEqual((yield* becomes("ask\t1", "completed")).result, "ann")
    assert.strictEqual((yield* becomes("ask2", "completed")).result, "bob")
    assert.strictEqual(yield* printed("restart Order ask2 --from ship"), "OK\n")
    yield* becomes("ask2", "completed")
    assert.deepStrictEqual(control.seen, ["mail", "mail", "ship", "ship", "ship"])
    assert.match(yield* printed("show Order ask2"), /\tkey ask2; round 2, first step at \d{4}-.*Z\n/)
  }).pipe(Effect.provide(world)))

it.live("a failing run stands out, has its stack apart from the rows, and is a filter", () =>
  Effect.gen(function*() {
    const { cluster, dkvctl, list, reaches, start } = yield* setUp
    yield* Effect.andThen(start("ask"), reaches("Order", "ask", ({ status }) => status === "suspended"))
    yield* start("failing")
    yield* reaches("Order", "failing", ({ failing, status }) => failing !== undefined && status === "suspended")
    const { text: row } = yield* dkvctl("workflows", "list", "--failing")
    assert.match(row, /^Order\t\w+\tsuspended\t.*\tcharge has failed 3 times: no \\x1b\[2Jbank\tfailing\n$/)
    assert.include(yield* dkvctl("workflows", "count"), {
      text: "Order\tsuspended\t2\n",
      error: "Order has 1 failing run: dkvctl workflows list --failing shows why"
    })
    const { error, text } = yield* dkvctl("workflows", "show", "Order", "failing")
    assert.deepStrictEqual(text.trimEnd().split("\n").map((line) => line.split("\t").length), [7, 7])
    assert.match(error, /^\nthe step charge has thrown:\n {2}Error: no \\x1b\[2Jbank\n +at .*chargeTheCard .*$/)
    assert.include((yield* dkvctl("workflows", "show", "Order", "failing", "-w", "table")).text, "chargeTheCard")
    const findings = yield* RunnerFindings.add(cluster, { members: [{} as never], findings: [] })
    assert.deepInclude(findings.at(-1), { severity: "note", message: "The application has 1 failing run." })

    assert.include((yield* dkvctl("workflows", "kill", "Order", "ask", "--failing")).error, "--failing needs --all")
    assert.strictEqual((yield* dkvctl("workflows", "kill", "--all", "--failing")).text, "1\n")
    yield* reaches("Order", "failing", ({ status }) => status === "failed")
    assert.deepStrictEqual((yield* list("--status=suspended")).map(({ key }) => key), ["ask"])
  }).pipe(Effect.provide(world)))

it.live("a terminal gets a header and the earlier rounds, unless a format is chosen", () =>
  Effect.gen(function*() {
    const { cluster, dkvctl, reaches, start } = yield* setUp
    const atTerminal = (...args: Array<string>) =>
      Effect.map(type({ service: cluster, settings: undefined }, args, { isTerminal: true }), ({ text }) => text)
    yield* start("round")
    yield* reaches("Order", "round", ({ round, status }) => round !== undefined && status === "suspended")
    assert.match(
      yield* atTerminal("workflows", "list"),
      /^NAME {3}KEY {4}STATUS +STARTED.*\nOrder {2}round {2}suspended/
    )
    assert.strictEqual(
      yield* atTerminal("workflows", "list", "-w", "simple"),
      (yield* dkvctl("workflows", "list")).text
    )
    assert.match(
      yield* atTerminal("workflows", "show", "Order", "round"),
      /^KIND.*\nround 1 had the payload {"plan":"round"}.*\n {2}activity +answer\/1 +completed/s
    )
  }).pipe(Effect.provide(world)))

it.live("a run is saved to a private file, which a test replays", () =>
  Effect.gen(function*() {
    const { dkvctl, exitCode, reaches, start } = yield* setUp
    const folder = yield* Effect.acquireRelease(
      Effect.sync(() => Fs.mkdtempSync(`${tmpdir()}/dkv-saved-`)),
      (folder) => Effect.sync(() => Fs.rmSync(folder, { recursive: true }))
    )
    const file = `${folder}/run.json`
    yield* Effect.andThen(start("fail"), reaches("Order", "fail", ({ status }) => status === "failed"))
    assert.strictEqual(yield* exitCode("workflows", "save", "Order", "missing", file), 3)
    assert.strictEqual(yield* exitCode("workflows", "save", "Order", "fail", folder), 1)
    assert.isEmpty(Fs.readdirSync(folder))
    assert.include((yield* dkvctl("workflows", "save", "Order", "fail", file)).text, "has the data of your users")
    assert.strictEqual(Fs.statSync(file).mode & 0o777, 0o600)
    assert.include(JSON.parse((yield* dkvctl("workflows", "save", "Order", "fail", "-")).text), { key: "fail" })
    const layer = Order.toLayer(() => Effect.fail("no stock"))
    const app = yield* Effect.acquireRelease(
      Effect.promise(() => serveTest({ layer })),
      (app) => Effect.promise(app.close)
    )
    assert.deepStrictEqual(yield* Effect.promise(() => app.replay(file)), {
      status: "failed",
      error: "no stock",
      waits: []
    })
  }).pipe(Effect.provide(world)))

it.live("a command that could reach more runs than were meant is refused", () =>
  Effect.gen(function*() {
    const { dkvctl } = yield* setUp
    for (const [line, why] of Object.entries({
      "kill Order": "or --all",
      "kill Order --status blocked": "or --all",
      "kill Order a --all": "or --all",
      "kill Order a --status blocked": "need --all",
      "kill --all": "needs the name of a workflow, or a status",
      "kill Order --all --since 5": "since must be an age",
      "restart Order --all": "needs a status",
      "skip Order a": "and a step",
      "skip Order a mail --all": "or --all",
      "signal Order a": "and an event",
      "signal Order a Approved --all": "is not JSON",
      "signal Order a Approved true --all": "or --all"
    })) {
      const { error, exitCode } = yield* dkvctl("workflows", ...line.split(" "))
      assert.include(error, why, line)
      assert.strictEqual(exitCode, 2, line)
    }
  }).pipe(Effect.provide(world)))

it.live("show ends with the remedy for a blocked run", () =>
  Effect.gen(function*() {
    const { dkvctl, exitCode, reaches, start } = yield* setUp
    yield* Effect.andThen(start("ask"), reaches("Order", "ask", ({ status }) => status === "suspended"))
    assert.strictEqual(yield* exitCode("workflows", "signal", "Order", "ask", "Approved", "7"), 0)
    yield* reaches("Order", "ask", ({ status }) => status === "blocked")
    const { error, text } = yield* dkvctl("workflows", "show", "Order", "ask", "-w", "table")
    assert.include(text + error, "To drop a wrong event, restart from its wait.")
  }).pipe(Effect.provide(world)))

it.live("a hold shows in each list and in the status, until its release", () =>
  Effect.gen(function*() {
    const { cluster, control, dkvctl, exitCode, json, reaches, start } = yield* setUp
    const findings = RunnerFindings.add(cluster, { members: [{} as never], findings: [] })
    for (const wrong of [[], ["Order", "--all"]]) assert.strictEqual(yield* exitCode("workflows", "hold", ...wrong), 2)
    assert.strictEqual(yield* exitCode("workflows", "hold", "Ordre"), 3)
    assert.strictEqual((yield* dkvctl("workflows", "hold", "Order")).text, "OK\n")
    assert.lengthOf((yield* json("workflows", "hold", "--all")).holds, 2)
    assert.match((yield* dkvctl("workflows", "holds")).text, /^--all\t2.*\thold\nOrder\t2.*\thold\n$/)
    yield* start("ask")
    for (const command of [["list"], ["count"], ["show", "Order", "ask"]]) {
      assert.include((yield* dkvctl("workflows", ...command)).error, "the runs of Order are held")
    }
    assert.include((yield* dkvctl("workflows", "release", "--all")).error, "Order is still held")
    assert.deepInclude((yield* findings).at(-1), { kind: "RunsHeld", severity: "warning" })
    assert.isEmpty(control.seen)
    yield* dkvctl("workflows", "release", "Order")
    yield* reaches("Order", "ask", ({ status }) => status === "suspended")
    assert.isEmpty(yield* findings)
  }).pipe(Effect.provide(world)))
