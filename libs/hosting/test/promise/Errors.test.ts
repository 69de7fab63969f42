/** An error keeps its causes, its codes and its inner errors. */
import { runInNewContext } from "node:vm"
import { expect, it } from "vitest"
import { z } from "zod"
import { client } from "../../src/browser.ts"
import { actor, Failure, workflow } from "../../src/promise.ts"
import { checkedFlowOf, Box, flowOf, open } from "./Programs.ts"

const refused = (host: string): Error => Object.assign(new Error(`connect to ${host}`), { code: "ECONNREFUSED" })
const unreachable = (): Error =>
  new Error("no stock", {
    cause: new TypeError("fetch failed", { cause: new AggregateError(["a", "b"].map(refused)) })
  })
const whole = {
  message: "no stock",
  cause: { cause: { errors: [{ code: "ECONNREFUSED" }, { message: "connect to b" }] } }
}
const line = "no stock: fetch failed: AggregateError: connect to a (ECONNREFUSED); connect to b (ECONNREFUSED)"

const circular = new Error("circular")
circular.cause = circular

const Shop = actor("Shop", {
  initial: 0,
  calls: {
    decline: () => Promise.reject(new Failure("declined", { cause: unreachable(), others: [circular] })),
    die: () => Promise.reject(unreachable())
  }
})

it("a Failure with errors in its data arrives, also through a step", async () => {
  const Flow = flowOf((run) => run.step("buy", () => run.call(Shop, "a").decline()))
  const app = await open({ actors: [Shop], workflows: [Flow] })
  const failure = await app.execute(Flow, { id: "a" }).catch((error) => error)
  expect(failure).toBeInstanceOf(Failure)
  expect(failure.cause).toBeInstanceOf(Error)
  expect(failure).toMatchObject({ cause: whole, data: { cause: whole, others: [{ message: "circular" }] } })
})

it("the defect of a handler or a step reaches its caller whole, and its reason has all of it", async () => {
  const Flow = flowOf((run) =>
    run.step("buy", () => run.call(Shop, "a").die(), { retry: { attempts: 1, then: run.key as "fail" | "pause" } })
  )
  const app = await open({ actors: [Shop], workflows: [Flow] })
  await expect(app.call(Shop, "a").die()).rejects.toMatchObject(whole)
  await expect(app.execute(Flow, { id: "fail" })).rejects.toMatchObject({ cause: whole })
  await app.start(Flow, { id: "pause" })
  await app.skip("1 second")
  expect((await app.workflows.show(Flow, "pause")).error).toBe(`the step "buy" has failed in attempt 1: ${line}`)
})

class Declined extends Failure {
  readonly code = "card_declined"
  readonly status = 402
  readonly headers = "secret"
}

const funds = { reason: "funds", at: new Date(5) }
const declined = { _tag: "Failure", message: "no", code: "card_declined", status: 402, data: funds }
const decline = (): never => {
  throw new Declined("no", funds)
}
const wrapped = (): Failure => new Failure("outer", { cause: new AggregateError([new Declined("no", funds)]) })
const key = ({ id }: { id: string }) => id
const caught = (promise: Promise<unknown>): Promise<any> => promise.then(() => expect.unreachable(), (error) => error)

/** Returns an error as each kind of caller gets it. */
const arrivalsOf = async (make: () => unknown) => {
  const raise = async () => Promise.reject(make())
  const seen: Array<any> = []
  const Thrower = actor("Thrower", { initial: 0, calls: { raise } })
  const Child = workflow("Child", { payload: z.object({ id: z.string() }), key, onError: "fail", run: raise })
  const Flow = flowOf(async (run) => {
    const step = run.step("raise", raise, { retry: { attempts: 1, then: "fail" } })
    const errors = await Promise.all(
      // A body never gets the defect of a handler.
      [
        step,
        make() instanceof Failure ? run.call(Thrower, "a").raise() : run.execute(Child, { id: "b" }),
        run.execute(Child, { id: "a" })
      ].map(caught)
    )
    await run.sleep("replay", "1 hour")
    seen.push(make() instanceof Failure ? errors[0] : errors[0].cause, ...errors.slice(1))
  })
  const expose = [{ actor: Thrower, calls: ["raise"] }, Child]
  const app = await open({ actors: [Thrower], workflows: [Flow, Child], expose, workflowCacheBytes: 0, strict: false })
  await app.start(Flow, { id: "a" })
  await app.skip("2 hours")
  seen.push(await caught(app.call(Thrower, "a").raise()), await caught(app.execute(Child, { id: "a" })))
  expect(seen).toHaveLength(5)
  const bodies: Array<string> = []
  const api = client<{ Thrower: typeof Thrower; Child: typeof Child }>("http://localhost/", {
    async fetch(url, init) {
      const response = await app.fetch(new Request(url, init), { authorize: "public" })
      bodies.push(await response.clone().text())
      return response
    }
  })
  const remote = await Promise.all([api.call("Thrower", "a").raise(), api.execute("Child", { id: "a" })].map(caught))
  return { seen, remote, text: bodies.join() }
}

it("a Failure keeps its class and its fields, and callers over HTTP get only its codes and its data", async () => {
  const { remote, seen, text } = await arrivalsOf(() => new Declined("no", funds))
  for (const error of seen) {
    expect({ ...error, message: error.message }).toEqual({ ...declined, name: "Failure", headers: "secret" })
    expect([error instanceof Declined, error instanceof class Other extends Failure {}]).toEqual([true, false])
  }
  for (const error of remote) expect(error).toMatchObject({ code: "failed", status: 422, data: funds, cause: declined })
  expect(text).not.toMatch(/secret|stack/)
})

it("a Failure within a Failure keeps its data", async () => {
  const { remote, seen, text } = await arrivalsOf(wrapped)
  const cause = { errors: [declined] }
  for (const error of seen) expect(error).toMatchObject({ cause, data: { cause } })
  for (const error of remote) expect(error).toMatchObject({ message: "outer", status: 422 })
  for (const error of seen) expect(error.cause.errors[0]).toBeInstanceOf(Failure)
  expect(text).not.toMatch(/secret|stack|cause/)
})

it("a Failure within a defect keeps its data, which callers over HTTP do not get", async () => {
  const { remote, seen, text } = await arrivalsOf(() => new Error("broken", { cause: wrapped() }))
  for (const error of seen) expect(error).toMatchObject({ message: "broken", cause: { cause: { errors: [declined] } } })
  for (const error of remote) expect(error).toMatchObject({ status: 500 })
  expect(text).not.toMatch(/broken|funds|card/)
})

it.each([
  ["cannot be stored", { retry: () => {} }],
  ["is too long", "x".repeat(2_000_000)]
])("an inner Failure loses only its data if that %s", async (_, data) => {
  const inner = () => Object.assign(new Declined("no", data), { cause: refused("a") })
  const { seen } = await arrivalsOf(() => new Failure("outer", { cause: inner() }))
  const cause = { ...declined, data: undefined, cause: { code: "ECONNREFUSED" } }
  for (const error of seen) expect(error).toMatchObject({ _tag: "Failure", cause })
})

it("a defect that is too long with the data of its inner Failures arrives without that", async () => {
  const large = () => new Failure("large", "x".repeat(100_000))
  const { seen } = await arrivalsOf(() => new AggregateError([large(), large()], "all"))
  for (const { errors, message } of seen) {
    expect([message, errors.join()]).toEqual(["all", "Failure: large,Failure: large"])
  }
})

it("a long chain of Failures keeps the data of each", async () => {
  const chain = (level: number): Failure => new Failure("no", { level, cause: level > 0 ? chain(level - 1) : circular })
  const levelsOf = (error: any): Array<number> => error.data ? [error.data.level, ...levelsOf(error.cause)] : []
  const { seen } = await arrivalsOf(() => chain(25))
  for (const error of seen) expect(levelsOf(error)).toHaveLength(26)
})

it("a run that returns Promise.allSettled completes, and undoes nothing", async () => {
  const undone: Array<string> = []
  const Flow = checkedFlowOf((run) =>
    Promise.allSettled([
      run.step("pay", () => "paid", { undo: (result) => undone.push(result) }),
      run.step("decline", decline),
      run.step("die", () => run.call(Shop, "a").die(), { retry: { attempts: 1, then: "fail" } }).catch(({ cause }) =>
        Promise.reject(cause)
      )
    ])
  )
  const app = await open({ actors: [Shop], workflows: [Flow], expose: [Flow], strict: false })
  const fetch = (url: string, init: RequestInit) => app.fetch(new Request(url, init), { authorize: "public" })
  const api = client<{ Flow: typeof Flow }>("http://localhost/", { fetch })
  const own = await app.execute(Flow, { id: "a" })
  for (const result of [own, await api.result("Flow", "a")]) {
    expect(result).toMatchObject([{ value: "paid" }, { reason: declined }, { reason: expect.any(Error) }])
  }
  expect(own).toMatchObject([{}, { reason: expect.any(Error) }, { reason: whole }])
  expect(own).toMatchObject([{}, {}, { reason: { cause: { name: "TypeError" } } }])
  expect(await (await fetch("http://localhost/result/Flow/a", {})).text()).not.toMatch(/secret|stack|cause/)
  expect(undone).toEqual([])
})

it("an error is a value in the result of a step, in a payload and in a state", async () => {
  const Flow = flowOf(async (run) => {
    const errors = await run.step("list", () => [new Declined("no", funds), unreachable(), circular])
    await run.call(Box, "a").put(errors)
  })
  const app = await open({ actors: [Box], workflows: [Flow] })
  await app.execute(Flow, { id: "a" })
  const { items } = await app.state(Box, "a")
  expect(items).toMatchObject([[declined, whole, { cause: { message: "circular" } }]])
  expect(items).toEqual([[expect.any(Failure), expect.any(Error), expect.any(Error)]])
})

it("an error is stored as its fields, with a mark that version 0.2.0 reads as undefined", async () => {
  const Flow = flowOf(async () => new Declined("no", { at: new Date(5) }))
  const app = await open({ workflows: [Flow] })
  await app.execute(Flow, { id: "a" })
  expect((await app.workflows.show(Flow, "a")).result).toEqual({
    ...declined,
    name: "Failure",
    subclass: { classes: ["Declined"], lost: ["headers"] },
    data: { at: { $date: "1970-01-01T00:00:00.005Z" } },
    $error: { $undefined: true }
  })
})

it("plain data that looks like a stored error stays plain", async () => {
  const box = (await open({ actors: [Box] })).call(Box, "a")
  for (const $error of [true, null, { $undefined: true }, { $undefined: true, other: 1 }]) {
    for (const value of [{ $error }, { _tag: "Failure", name: "Failure", message: "no", $error }]) {
      expect(await box.put(value)).toStrictEqual(value)
    }
  }
})

it("a cause that looks like a tag stays plain", async () => {
  const box = (await open({ actors: [Box] })).call(Box, "a")
  const cause = { $set: { paid: true } }
  expect(await box.put(new Error("no update", { cause }))).toMatchObject({ cause })
})

class Expired extends Declined {
  readonly socket = new AbortController()
  get isFinal(): boolean {
    return this.status === 402
  }
}

it("a subclass keeps its base classes and its methods, and a field that was not stored throws", async () => {
  const { seen } = await arrivalsOf(() => new Expired("no"))
  for (const error of seen) {
    expect([error instanceof Declined, error instanceof Expired, error.isFinal]).toEqual([true, true, true])
    expect(() => error.socket).toThrow("the field socket of this Expired was not stored")
  }
})

it("a Failure within a value keeps its class, and its fields are not taken for undefined", async () => {
  const box = (await open({ actors: [Box] })).call(Box, "a")
  const error = await box.put(await box.put(new Declined("no")))
  expect([error instanceof Declined, error instanceof Expired]).toEqual([true, false])
  expect(() => (error as Declined).headers).toThrow("was not stored")
})

it("instanceof refuses to guess between classes without names", async () => {
  const [First, Second] = [1, 2].map(() => class extends Failure {})
  const error = await (await open({ actors: [Box] })).call(Box, "a").put(new First!("no"))
  expect(error).toBeInstanceOf(Failure)
  expect(() => error instanceof Second!).toThrow("the class has no name")
})

it("a Failure of another copy of dkv is final, and its definitions are refused", async () => {
  const copy = new URL("../../../shards/src/base/errors/Failure.ts?copy", import.meta.url)
  const other: { readonly Failure: typeof Failure } = await import(copy.href)
  class Foreign extends other.Failure {}
  const { seen } = await arrivalsOf(() => new Foreign("no"))
  expect(other.Failure).not.toBe(Failure)
  for (const error of seen) expect([error instanceof Failure, error instanceof Foreign]).toEqual([true, true])
  const Till = { ...Shop, effect: { ...Shop.effect } }
  const own = flowOf(async () => 1)
  const Flow = { ...own, effect: Object.create(own.effect, { errorSchema: { value: {} } }) }
  await expect(open({ actors: [Till] })).rejects.toThrow("the actor Shop comes from another copy of dkv")
  await expect(open({ workflows: [Flow] })).rejects.toThrow("the workflow Flow comes from another copy of dkv")
  await expect((async () => (await open({})).call(Till, "a").die())()).rejects.toThrow("another copy of dkv")
})

it("an error of another realm is the cause of a Failure", async () => {
  const cause = runInNewContext(`Object.assign(new Error("no file"), { code: "ENOENT" })`)
  const { seen } = await arrivalsOf(() => new Failure("no", { cause }))
  for (const error of seen) expect(error.cause).toMatchObject({ message: "no file", code: "ENOENT" })
})

it.each([
  ["an error", (text: string) => new Error(text, { cause: refused(text) })],
  ["a Failure", (text: string) => new Failure(text, { cause: refused(text) })]
])("%s with a very long message loses only the end of that", async (_, make) => {
  const { seen } = await arrivalsOf(() => make("output ".repeat(200_000)))
  for (const { cause, message } of seen) {
    expect([message.slice(0, 7), message.at(-1), cause.code]).toEqual(["output ", "…", "ECONNREFUSED"])
  }
})
