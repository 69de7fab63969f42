/** The fields of a form, from a JSON Schema. */
import { Schema } from "effect"
import { expect, it } from "vitest"
import * as Schemas from "../src/text/Schemas.ts"

const fields = Schemas.fieldsOf(
  Schema.toJsonSchemaDocument(Schema.Struct({
    price: Schema.Number,
    note: Schema.optional(Schema.String),
    size: Schema.NullOr(Schema.Literals(["S", "L"])),
    to: Schema.Struct({ zip: Schema.String, isHome: Schema.Boolean }),
    items: Schema.Array(Schema.Struct({ count: Schema.Int }))
  })).schema
)

it("each property gets a field of its kind, and a value survives the way through them", () => {
  expect(fields.map(({ kind, path }) => `${path.join(".")} ${kind}`).join()).toBe(
    "price number,note text,size choice,to.zip text,to.isHome choice,items json"
  )
  const value = { price: 0, size: null, to: { zip: "007", isHome: false }, items: [{ count: 1 }] }
  const texts = Object.fromEntries(fields.map((field) => [Schemas.nameOf(field), Schemas.textOf(field, value)]))
  expect(Schemas.valueOf(fields, texts)).toEqual({ value, issues: [] })
})

it("an issue belongs to the field that contains its path", () => {
  const issues = [...Schemas.valueOf(fields, { [`["price"]`]: "1,5" }).issues, {
    path: ["items", 0, "count"],
    message: "too few"
  }]
  expect(fields.flatMap((field) => Schemas.faultOf(field, issues) ?? [])).toEqual([
    "this is not a number",
    "0.count: too few"
  ])
})

it("no payload has no field, and an unknown or a recursive one ends in JSON", () => {
  const node = { type: "object", properties: { next: { $ref: "#/$defs/node" } }, required: ["next"] }
  expect(Schemas.fieldsOf({ type: "null" })).toEqual([])
  for (const schema of [{}, true, { $ref: "#/$defs/node", $defs: { node } }]) {
    expect(Schemas.fieldsOf(schema)).toMatchObject([{ kind: "json" }])
  }
})

it("a list of types with null is a field of the other type, and a date is checked", () => {
  const date = { type: "object", properties: { $date: { type: "string" } }, required: ["$date"] }
  const own = Schemas.fieldsOf({
    properties: { note: { type: ["string", "null"] }, at: date },
    required: ["note", "at"]
  })
  const read = (at: string) => Schemas.valueOf(own, { [`["at"]`]: at })
  expect(own.map(({ kind }) => kind)).toEqual(["text", "date"])
  expect(read("2026-03-01T14:30Z").value).toEqual({ note: null, at: { $date: "2026-03-01T14:30:00.000Z" } })
  for (const text of ["tomorrow", "2026-02-30", "2026-13-01", "2026-03-01 25:00"]) {
    expect(read(text).issues).toHaveLength(1)
  }
})
