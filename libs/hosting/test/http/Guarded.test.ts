/**
 * For generated requests of several users on every route, none gets or changes what the guard refuses them. The program writes a mark
 * into all that it stores and returns. Each mark in an answer, and each effect, must match an access that the guard has allowed.
 */
import { ExternalCalls } from "@dkv/runtime/internal/admin"
import { Effect, Random } from "effect"
import { hash, randomUUID } from "node:crypto"
import { isDeepStrictEqual } from "node:util"
import { expect, it } from "vitest"
import * as z from "zod"
import { actor, type ActorSelf, type Authorize, event, Failure, stream, workflow } from "../../src/promise.ts"
import { open } from "../promise/Programs.ts"

const { routes } = ExternalCalls.RequestParsing
const names = Object.keys(routes) as Array<ExternalCalls.RequestParsing.Name>
const seeds = Array.from({ length: Number(process.env.GUARDED_SEEDS ?? 6) }, (_, at) => at + 1)
const requestsPerSeed = 400

/** The guard returns a name for the first two, and `true` for the others. */
const users = ["ann", "bob", "guest", "admin"]
const callerOf = (user: string): string => users.indexOf(user) < 2 ? user : ""

const payload = z.object({
  id: z.string().trim().default(() => randomUUID()),
  scope: z.string().trim().toLowerCase(),
  days: z.string().transform(Number),
  nonce: z.string().default(() => randomUUID())
})

type Payload = z.output<typeof payload>

/** What has run. */
interface Mark {
  readonly type: string
  readonly id: string
  readonly name: string
  readonly caller: string
  readonly payload: Payload
}

interface Exchange {
  readonly user: string
  readonly route: ExternalCalls.RequestParsing.Name
  readonly path: string
  readonly key: string | undefined
  /** A page of another site has sent it with the cookie of the user. */
  readonly isForged: boolean
  readonly judged: Array<Parameters<Authorize>[0] & { readonly isAllowed: boolean }>
  status?: number
  text?: string
}

const programOf = (effects: Array<Mark>) => {
  const marked = (
    mark: Mark
  ): string => (effects.push(mark), `<${Buffer.from(JSON.stringify(mark)).toString("base64url")}>`)
  const Notes = stream("Notes", z.string())
  const [Done, Note] = [event("Done", payload), event("Note", payload, { repeats: true })]
  const handler = (name: string) => async (self: ActorSelf<string>, given: Payload) => {
    const mark = marked({ type: "Doc", id: self.id, name, caller: self.caller ?? "", payload: given })
    if (given.days === 0) throw new Failure(mark)
    await self.append(Notes, mark)
    return self.state = mark
  }
  const Doc = actor("Doc", {
    initial: "",
    payloads: { like: payload, export: payload },
    streams: [Notes],
    calls: { like: handler("like"), export: handler("export") }
  })
  const Job = workflow("Job", {
    payload,
    key: ({ id }) => id,
    events: [Done, Note],
    streams: [Notes],
    async run(run, given) {
      const note = (name: string, value: Payload) =>
        run.step("note", () => marked({ type: "Job", id: run.key, name, caller: run.caller ?? "", payload: value }))
      const mark = await note("", given)
      run.label({ mark })
      await run.append(Notes, mark)
      if (given.days === 0) throw new Failure(mark)
      if (given.days === 2) {
        await note("Note", await run.wait(Note))
        await note("Done", await run.wait(Done))
      }
      return mark
    }
  })
  const Unlisted = actor("Unlisted", { initial: 0, calls: {} })
  const expose = [
    { actor: Doc, calls: ["like", "export"], state: true },
    { workflow: Job, events: [Done, Note] },
    { actor: Unlisted, calls: [], state: true }
  ]
  return { Job, program: { actors: [Doc, Unlisted], workflows: [Job], expose } }
}

const play = async (seed: number) => {
  const effects: Array<Mark> = []
  const exchanges: Array<Exchange> = []
  const { Job, program } = programOf(effects)
  const app = await open(program)
  const random = Effect.runSync(Random.withSeed(Random.Random.useSync((service) => service), seed))
  const pick = <A>(...all: ReadonlyArray<A>): A => all[Math.floor(random.nextDoubleUnsafe() * all.length)]!
  const executionIdOf = (id: string) => Effect.runPromise(Job.effect.executionId({ id, scope: "", days: "1" }))
  const end = new AbortController()
  const answers: Array<Promise<unknown>> = []
  let ids: Array<string> = []

  for (let count = 0; count < requestsPerSeed; count++) {
    // The key of one run is the execution id of another, which may start later.
    if (count % 40 === 0) ids = [`a${count}`, await executionIdOf(`a${count}`)]
    const route = pick(...names, "call", "execute")
    const { method, segments, time } = routes[route]
    const parts: Readonly<Record<string, string>> = {
      ACTOR: route === "changes" ? pick("Doc", "Job") : pick("Doc", "Doc", "Doc", "Doc", "None"),
      WORKFLOW: "Job",
      TYPE: pick("Doc", "Job"),
      ID: pick(...ids),
      KEY: pick(...ids),
      CALL: pick("like", "export"),
      EVENT: pick("Done", "Note"),
      STREAM: "Notes"
    }
    const path = ["", route, ...segments.map((one) => parts[one] ?? expect.fail(`generate the segment ${one}`))].join(
      "/"
    )
    const exchange: Exchange = {
      user: pick(...users),
      route,
      path,
      key: pick(undefined, `k${ids[0]}`, `k${ids[0]}`),
      isForged: method === "POST" && random.nextDoubleUnsafe() < 0.05,
      judged: []
    }
    const body = JSON.stringify(
      pick(true, true, true, false)
        ? { id: pick("", " ") + pick(...ids), scope: pick("own", "all", " All "), days: pick("0", "1", "2", "2") }
        : { scope: "own", days: "1" }
    )
    /** Any function of the user and the access. It sees a generated id only by its length, so that a seed has one course. */
    const authorize: Authorize = async (access, request) => {
      const { action, id, name, type } = access
      const facts = [
        seed,
        exchange.user,
        action,
        type,
        id.length === 36 || id,
        name,
        (access.payload as Payload)?.scope
      ]
      const isAllowed = hash("sha256", JSON.stringify(facts), "buffer")[0]! < 180 &&
        (method === "GET" || await request.text() === body)
      exchange.judged.push({ ...access, isAllowed })
      return isAllowed && (callerOf(exchange.user) || true)
    }
    const request = new Request(`http://localhost${path}${time === undefined ? "" : `?${time}=${pick("1s", "20s")}`}`, {
      method,
      signal: end.signal,
      body: method === "POST" ? body : null,
      headers: {
        cookie: `user=${exchange.user}`,
        ...exchange.key && { "idempotency-key": exchange.key },
        ...exchange.isForged && { origin: "https://other.example" }
      }
    })
    exchanges.push(exchange)
    answers.push(
      app.fetch(request, pick({ authorize }, { authorize, allowOrigins: ["*"] }, { authorize })).then(
        async (response) => Object.assign(exchange, { status: response.status, text: await response.text() })
      )
    )
    await app.skip(pick(0, 0, 0, 2000))
  }
  await app.skip("1 minute")
  end.abort()
  await Promise.all(answers)
  return { effects, exchanges }
}

const marksIn = (text: string): Array<Mark> =>
  Array.from(text.matchAll(/<([\w-]+)>/g), ([, mark]) => JSON.parse(Buffer.from(mark!, "base64url").toString()))

const allowedOf = ({ isForged, judged }: Exchange) =>
  !isForged && judged.every(({ isAllowed }) => isAllowed) ? judged : []

const isAbout = (access: Exchange["judged"][number], { id, type }: Mark): boolean =>
  access.type === type && access.id === id

/** A repeat generates other defaults than the first request. */
const isLike = (given: unknown, { payload: { days, scope } }: Mark): boolean =>
  (given as Payload)?.scope === scope && (given as Payload).days === days

const mayGet = (exchange: Exchange, mark: Mark): boolean =>
  allowedOf(exchange).some((access) => {
    if (!isAbout(access, mark)) return false
    const caller = callerOf(exchange.user)
    if (access.action === "call") {
      return access.name === mark.name && mark.caller === caller && isLike(access.payload, mark)
    }
    return access.action !== "execute" || isLike(access.payload, mark) || (caller !== "" && mark.caller === caller)
  })

const hasCaused = (exchange: Exchange, mark: Mark): boolean =>
  !exchange.isForged &&
  exchange.judged.some((access) =>
    access.isAllowed && isAbout(access, mark) && access.name === mark.name &&
    isDeepStrictEqual(access.payload, mark.payload) &&
    (access.action === "emit" || mark.caller === callerOf(exchange.user))
  )

it.each(seeds)("no user gets or changes what the guard refuses them: seed %i", async (seed) => {
  const { effects, exchanges } = await play(seed)
  for (const exchange of exchanges) {
    const { route, status, text } = exchange
    const title = JSON.stringify(exchange)
    expect(status, title).toBeLessThan(500)
    if (allowedOf(exchange).length === 0) expect([403, 404], title).toContain(status)
    expect(marksIn(text!).filter((mark) => !mayGet(exchange, mark)), title).toEqual([])
    if (routes[route].segments.length > 0) expect(text, title).not.toContain("Unlisted")
    // The key in an answer is that of its run.
    for (const [, key] of text!.matchAll(/"key":"([^"]*)"/g)) {
      expect(allowedOf(exchange).map(({ id }) => id), title).toContain(key)
    }
  }
  expect(effects.filter((mark) => !exchanges.some((exchange) => hasCaused(exchange, mark)))).toEqual([])

  // Each key takes effect once for its caller and its actor. So no request uses up the key of another caller.
  const messages = exchanges.filter((one) => ["call", "send"].includes(one.route) && allowedOf(one).length > 0)
  const groups = Map.groupBy(messages, (one, at) => `${one.key ?? at} ${callerOf(one.user)} ${one.path.split("/")[3]}`)
  for (const [name, group] of groups) {
    expect(effects.filter((mark) => group.some((exchange) => hasCaused(exchange, mark))), name).toHaveLength(1)
  }
  const served = new Set(exchanges.filter(({ status }) => status! < 300).map(({ route }) => route))
  expect(names.filter((name) => !served.has(name) && routes[name].segments.length > 0)).toEqual([])
})
