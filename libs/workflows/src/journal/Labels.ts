/** The labels of a run are in its head. Each one also has a key below `label/`, which ends like that below `run/`. */
import { Predicate } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import type { Entity, Layout } from "@dkv/shards/storage/Layout"
import * as Format from "./Format.ts"

export type Values = Format.Labels["values"]

/** A number or a boolean becomes a string. Undefined removes a label. */
export type Given = Readonly<Record<string, string | number | boolean | undefined>>

export type Edits = Readonly<Record<string, string | undefined>>

/** The engine lists a run that waits for a limit by this label. A program cannot use that name. */
export const limit = ""

/** The same for a run whose step keeps failing. Its value is empty. */
export const failing = "="

/** The labels that are valid beside these values, and why any other is not. */
export const editsOf = (
  values: Values,
  given: Given
): { readonly edits: Edits; readonly mistake?: string | undefined } => {
  if (!Predicate.isObject(given)) {
    return { edits: {}, mistake: `labels must be an object, such as { customer: "acme" }` }
  }
  const all = Object.entries(given)
  const edits = new Map<string, string | undefined>()
  const names = new Set(Object.keys(own(values, {})))
  let mistake: string | undefined
  // Removed labels do not count against the limit.
  for (const [name, value] of all) if (Predicate.isNullish(value)) names.delete(name)
  for (const [name, value] of all) {
    const isFull = Predicate.isNotNullish(value) && !names.has(name) && names.size >= Limits.labelsMax
    const found = isFull
      ? `a run may have ${Limits.labelsMax} labels: remove one by setting it to undefined`
      : mistakeOf(name, value)
    mistake ??= found
    if (found !== undefined) continue
    edits.set(name, Predicate.isNullish(value) ? undefined : String(value))
    if (Predicate.isNotNullish(value)) names.add(name)
  }
  return { edits: Object.fromEntries(edits), mistake }
}

const mistakeOf = (name: string, value: unknown): string | undefined => {
  if (name === limit || name.length > Limits.labelNameLengthMax || name.includes("=")) {
    return `the name of the label "${name}" must have 1 to ${Limits.labelNameLengthMax} characters, and no "="`
  }
  return Predicate.isObjectKeyword(value) || String(value).length > Limits.labelLengthMax
    ? `the label ${name} must be a string of up to ${Limits.labelLengthMax} characters: put more into a stream`
    : undefined
}

export const edited = (values: Values | undefined, edits: Edits): Values =>
  Object.fromEntries(
    Object.entries({ ...values, ...edits }).filter((pair): pair is [string, string] => pair[1] !== undefined)
  )

/** The labels of the program. */
export const own = (values: Values | undefined, edits: Edits): Values =>
  edited(values, { ...edits, [limit]: undefined, [failing]: undefined })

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
