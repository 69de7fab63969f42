/**
 * Reads the types of stored records from the sources of the runtime, and holds records against them. A _part_ is a field
 * of such a type, or a string that a field may have: `Format.Entry.unfinished`, `Format.Entry.unfinished="cut"`.
 */
import { readFileSync } from "node:fs"
import { basename } from "node:path"
import { type ESTree, parseSync } from "rolldown/utils"

/** A file below the sources, and a type in it. */
export type Name = readonly [file: string, type: string]

/** A type of Effect, or one that is computed, has the shape `any`. */
type Shape =
  | { readonly kind: "any" | "string" | "number" | "boolean" | "null" }
  | { readonly kind: "literal"; readonly value: unknown; readonly part: string | undefined }
  | { readonly kind: "list" | "record"; readonly element: Shape }
  | { readonly kind: "tuple" | "union"; readonly members: ReadonlyArray<Shape> }
  | Struct

interface Struct {
  readonly kind: "struct"
  readonly name: string
  readonly fields: Map<string, { readonly part: string; readonly shape: Shape }>
}

const sources = new URL("../..", import.meta.resolve("@dkv/runtime"))

/** The declared parts of the record types, and which of them the checked values have had. */
export class Declared {
  /** Those of all types that were asked for, and of the types within them. */
  readonly parts: Set<string> = new Set()
  /** The parts that a value has had. */
  readonly found: Set<string> = new Set()
  /** What values have had, and their types lack. */
  readonly unknown: Set<string> = new Set()
  private readonly shapes = new Map<string, Shape>()

  check([file, type]: Name, value: unknown): void {
    this.visit(this.named(new URL(file, sources), type), value, type)
  }

  private visit(declared: Shape, value: unknown, place: string): void {
    const fitting = alternativesOf(declared).filter((one) => fits(one, value))
    const shape = fitting.find((one) => hasAllFields(one, value)) ?? fitting[0]
    if (shape === undefined) return void this.unknown.add(`${place}=${JSON.stringify(value).slice(0, 40)}`)
    if (shape.kind === "literal" && shape.part !== undefined) this.found.add(shape.part)
    if (shape.kind === "any" || typeof value !== "object" || value === null) return
    for (const [name, inner] of Object.entries(value)) {
      if (shape.kind === "list" || shape.kind === "record") this.visit(shape.element, inner, place)
      if (shape.kind === "tuple") this.visit(shape.members[Number(name)]!, inner, place)
      if (shape.kind !== "struct") continue
      const field = shape.fields.get(name)
      if (field === undefined) this.unknown.add(`${shape.name}.${name}`)
      else this.visit(field.shape, inner, field.part)
      if (field !== undefined) this.found.add(field.part)
    }
  }

  /** `name` may be imported, or begin with a namespace. */
  private named(file: URL, name: string): Shape {
    const known = this.shapes.get(`${file} ${name}`)
    if (known !== undefined) return known
    const [first, second] = name.split(".") as [string, string?]
    const { module, program } = parse(file)
    const from = module.staticImports.find(({ entries }) => entries.some(({ localName }) => localName.value === first))
      ?.moduleRequest.value
    if (from?.startsWith("@dkv/shards/")) {
      return this.named(new URL(`shards/src/${from.slice(12)}.ts`, sources), second ?? first)
    }
    if (from !== undefined) return from.startsWith(".") ? this.named(new URL(from, file), second ?? first) : any
    const own = `${basename(file.pathname, ".ts")}.${name}`
    for (const node of declarationsOf(program)) {
      if (node.type === "TSTypeAliasDeclaration" && node.id.name === name) {
        return this.shapeOf(file, node.typeAnnotation, own)
      }
      if (node.type !== "TSInterfaceDeclaration" || node.id.name !== name) continue
      const struct: Struct = { kind: "struct", name: own, fields: new Map() }
      this.shapes.set(`${file} ${name}`, struct)
      const bases = node.extends.map((base) => this.referenced(file, base.expression, base.typeArguments, own))
      return this.addFields(file, merge(struct, bases), node.body.body)
    }
    throw new Error(`${file} has no type ${name}: give Records.ts the new place of that format`)
  }

  private shapeOf(file: URL, type: ESTree.TSType | ESTree.TSTupleElement, place: string): Shape {
    const inner = (one: ESTree.TSType | ESTree.TSTupleElement): Shape => this.shapeOf(file, one, place)
    switch (type.type) {
      case "TSStringKeyword":
        return { kind: "string" }
      case "TSNumberKeyword":
        return { kind: "number" }
      case "TSBooleanKeyword":
        return { kind: "boolean" }
      case "TSNullKeyword":
        return { kind: "null" }
      case "TSUndefinedKeyword":
        return { kind: "union", members: [] }
      case "TSLiteralType": {
        const value = "value" in type.literal ? type.literal.value : undefined
        const part = typeof value === "string" ? `${place}="${value}"` : undefined
        if (part !== undefined) this.parts.add(part)
        return { kind: "literal", value, part }
      }
      case "TSUnionType":
        return { kind: "union", members: type.types.map(inner) }
      case "TSIntersectionType": {
        const members = type.types.map(inner)
        return members.includes(any) ? any : merge({ kind: "struct", name: place, fields: new Map() }, members)
      }
      case "TSTypeLiteral":
        if (type.members.some(({ type }) => type === "TSIndexSignature")) return any
        return this.addFields(file, { kind: "struct", name: place, fields: new Map() }, type.members)
      case "TSTypeOperator":
        return inner(type.typeAnnotation)
      case "TSTupleType":
        return type.elementTypes.some(({ type }) => type === "TSRestType")
          ? { kind: "list", element: inner(type.elementTypes[0]!) }
          : { kind: "tuple", members: type.elementTypes.map(inner) }
      case "TSNamedTupleMember":
        return inner(type.elementType)
      case "TSTypeReference":
        return this.referenced(file, type.typeName, type.typeArguments, place)
      default:
        return any
    }
  }

  private referenced(
    file: URL,
    { end, start }: ESTree.Span,
    given: ESTree.TSTypeParameterInstantiation | null,
    place: string
  ): Shape {
    const name = parse(file).text.slice(start, end)
    const argument = (at: number): Shape => this.shapeOf(file, given!.params[at]!, place)
    if (name === "Array" || name === "ReadonlyArray") return { kind: "list", element: argument(0) }
    // A record may have more fields than `Pick` selects.
    if (name === "Readonly" || name === "Pick") return argument(0)
    if (name !== "Record") return given === null ? this.named(file, name) : any
    const keys = given!.params[0]!
    if (keys.type !== "TSUnionType") return { kind: "record", element: argument(1) }
    const struct: Struct = { kind: "struct", name: place, fields: new Map() }
    for (const key of keys.types) {
      this.addField(struct, JSON.parse(parse(file).text.slice(key.start, key.end)), argument(1))
    }
    return struct
  }

  private addFields(file: URL, struct: Struct, members: ReadonlyArray<ESTree.TSSignature>): Struct {
    for (const member of members) {
      if (member.type !== "TSPropertySignature" || member.key.type !== "Identifier") continue
      const { name } = member.key
      this.addField(struct, name, this.shapeOf(file, member.typeAnnotation!.typeAnnotation, `${struct.name}.${name}`))
    }
    return struct
  }

  private addField({ fields, name: owner }: Struct, name: string, shape: Shape): void {
    fields.set(name, { part: `${owner}.${name}`, shape })
    this.parts.add(`${owner}.${name}`)
  }
}

/** The strings among the constants of a file, also those within an object or a list. */
export const textsOf = async (file: string): Promise<ReadonlyArray<string>> => {
  const texts = (value: unknown): Array<string> =>
    typeof value === "string" ? [value] : typeof value === "object" ? Object.values(value ?? {}).flatMap(texts) : []
  return texts(await import(new URL(file, sources).href))
}

const any: Shape = { kind: "any" }

const parsed = new Map<string, Pick<ReturnType<typeof parseSync>, "module" | "program"> & { readonly text: string }>()

const parse = (file: URL): NonNullable<ReturnType<typeof parsed.get>> => {
  if (!parsed.has(file.href)) {
    const text = readFileSync(file, "utf8")
    const { module, program } = parseSync(file.pathname, text)
    parsed.set(file.href, { module, program, text })
  }
  return parsed.get(file.href)!
}

const declarationsOf = ({ body }: ESTree.Program): ReadonlyArray<ESTree.Statement> =>
  body.map((node) => node.type === "ExportNamedDeclaration" ? node.declaration ?? node : node)

const merge = (struct: Struct, others: ReadonlyArray<Shape>): Struct => {
  for (const other of others) {
    if (other.kind === "struct") other.fields.forEach((one, name) => struct.fields.set(name, one))
  }
  return struct
}

const alternativesOf = (shape: Shape): ReadonlyArray<Shape> =>
  shape.kind === "union" ? shape.members.flatMap(alternativesOf) : [shape]

const hasAllFields = (shape: Shape, value: unknown): boolean =>
  shape.kind !== "struct" || Object.keys(value as object).every((name) => shape.fields.has(name))

/** It looks only at the top of the value. A `_tag` chooses among structs. */
const fits = (shape: Shape, value: unknown): boolean => {
  const kind = value === null ? "null" : Array.isArray(value) ? "list" : typeof value
  switch (shape.kind) {
    case "any":
      return true
    case "literal":
      return shape.value === value
    case "tuple":
      return kind === "list" && (value as Array<unknown>).length === shape.members.length
    case "record":
      return kind === "object"
    case "struct": {
      const tag = shape.fields.get("_tag")?.shape
      return kind === "object" && (tag === undefined || fits(tag, Reflect.get(value as object, "_tag")))
    }
    default:
      return shape.kind === kind
  }
}
