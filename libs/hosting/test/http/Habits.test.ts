/** What proxies, libraries of schemas and generators of clients expect. */
import * as v from "valibot"
import { expect, it, vi } from "vitest"
import * as z from "zod"
import * as mini from "zod/mini"
import { actor, workflow } from "../../src/promise.ts"
import { open } from "../promise/Programs.ts"

const Box = actor("Box", {
  initial: 0,
  payloads: {
    tag: v.set(v.pipe(v.string(), v.nonEmpty())),
    pay: z.discriminatedUnion("by", [z.object({ by: z.literal("card") }), z.object({ by: z.literal("cash") })]),
    plan: z.object({ at: z.date(), note: z.string() }),
    add: mini.number()
  },
  calls: { tag() {}, pay() {}, plan() {}, add() {} }
})

const program = { actors: [Box], expose: [{ actor: Box, calls: ["tag", "pay", "plan", "add"], state: true }] }

it("server-sent events forbid compression, which would hold them back", async () => {
  const app = await open(program)
  const { body, headers } = await app.fetch(new Request("http://localhost/changes/Box/one"), { authorize: "public" })
  await body!.cancel()
  expect(headers.get("cache-control")).toContain("no-transform")
})

it("the path of a wrong element of a set has only texts, so a member can pass it on", async () => {
  const app = await open(program)
  await expect(app.call(Box, "one").tag(new Set([""]))).rejects.toMatchObject({ issues: [{ path: ["null"] }] })
})

it("OpenAPI requires a union, keeps the fields beside a date, and says why Zod Mini has no types", async () => {
  const app = await open(program)
  const response = await app.fetch(new Request("http://localhost/openapi.json"), { authorize: "public" })
  const text = await response.text()
  const { paths } = JSON.parse(text) as { paths: Record<string, { post: { requestBody: object } }> }
  const bodyOf = (call: string) => paths[`/call/Box/{id}/${call}`]!.post.requestBody
  expect(bodyOf("pay")).toMatchObject({ required: true })
  expect(text).toContain(`"note":{"type":"string"}`)
  expect(text).toContain("Zod Mini")
})

it("OpenAPI has the types of a schema of Valibot that is wrapped in a Standard JSON Schema", async () => {
  const described = (type: string) => ({ type: "object", properties: { cents: { type } }, required: ["cents"] })
  const input = vi.fn(() => described("string"))
  const plain = v.object({ cents: v.pipe(v.string(), v.transform(Number)) })
  // Like the result of `toStandardJsonSchema`, it has no other field.
  const wrapped = { "~standard": { ...plain["~standard"], jsonSchema: { input, output: () => described("number") } } }
  const Till = actor("Till", { initial: 0, payloads: { pay: wrapped }, calls: { pay() {} } })
  const Bill = workflow("Bill", { payload: wrapped, key: () => "one", async run() {} })
  const app = await open({ actors: [Till], workflows: [Bill], expose: [{ actor: Till, calls: ["pay"] }, Bill] })
  const response = await app.fetch(new Request("http://localhost/openapi.json"), { authorize: "public" })
  const body = (name: string) => ({
    post: {
      requestBody: {
        required: true,
        content: { "application/json": { schema: { $ref: `#/components/schemas/${name}` } } }
      }
    }
  })
  expect(await response.json()).toMatchObject({
    paths: { "/call/Till/{id}/pay": body("Till.pay.payload"), "/start/Bill": body("Bill.payload") },
    components: { schemas: { "Till.pay.payload": described("string"), "Bill.payload": described("string") } }
  })
  expect(input).toHaveBeenCalledWith(expect.objectContaining({ target: "draft-2020-12" }))
})
