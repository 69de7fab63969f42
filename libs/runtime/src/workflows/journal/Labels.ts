/** The labels of a run are in its head. Each one also has a key below `label/`, which ends like that below `run/`. */
import { Predicate } from "effect"
import * as Limits from "../../base/Limits.ts"
import type { Entity, Layout } from "../../storage/Layout.ts"
import * as Format from "./Format.ts"

export type Values = Format.Labels["values"]

/** A number or a boolean becomes its text. Undefined removes a label. */
export type Given = Readonly<Record<string, string | number | boolean | undefined>>

export type Edits = Readonly<Record<string, string | undefined>>

/** The engine lists a run that waits for a limit by this label. A program cannot use that name. */
export const limit = ""

/** Throws at a mistake. */
export const editsOf = (given: Given): Edits => {
  if (!Predicate.isObject(given)) throw new Error(`labels must be an object, such as { customer: "acme" }`)
  return Object.fromEntries(
    Object.entries(given).map(([name, value]) => {
      if (name === limit || name.length > Limits.labelNameLengthMax || name.includes("=")) {
        throw new Error(
          `the name of the label "${name}" must have 1 to ${Limits.labelNameLengthMax} characters, and no "="`
        )
      }
      if (value === undefined || value === null) return [name, undefined]
      if (typeof value === "object" || typeof value === "function" || String(value).length > Limits.labelLengthMax) {
        throw new Error(
          `the label ${name} must be a text of up to ${Limits.labelLengthMax} characters: put more into a stream`
        )
      }
      return [name, String(value)]
    })
  )
}

export const edited = (values: Values | undefined, edits: Edits): Values =>
  Object.fromEntries(
    Object.entries({ ...values, ...edits }).filter((pair): pair is [string, string] => pair[1] !== undefined)
  )

/** The labels of the program. Throws if they are too many. */
export const own = (values: Values | undefined, edits: Edits): Values => {
  const all = edited(values, { ...edits, [limit]: undefined })
  if (Object.keys(all).length <= Limits.labelsMax) return all
  throw new Error(`a run may have ${Limits.labelsMax} labels: remove one by setting it to undefined`)
}

export const keysOf = (
  layout: Layout,
  run: Entity,
  requestId: string,
  labels: Pick<Format.Labels, "status" | "values"> | undefined
): Array<string> =>
  labels === undefined ?
    [] :
    Object.entries(labels.values).map(([name, value]) =>
      layout.run(labels.status, run, Format.timeOf(requestId), layout.labelled(name, value))
    )
