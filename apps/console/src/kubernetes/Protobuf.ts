/** Decodes a built-in object of Kubernetes into the fields that `kubectl` shows. A field that is not known has its number as its name. */
import * as Limits from "../Limits.ts"
import * as Bytes from "../text/Bytes.ts"
import * as Format from "../text/Format.ts"
import * as Json from "../text/Json.ts"
import * as Wire from "./Wire.ts"

interface Field {
  readonly name: string
  /** `[]` for a list, `{}` for a map. */
  readonly mark?: string | undefined
  readonly type: string
}

/** The fields of each message by their numbers. */
export type Messages = ReadonlyMap<string, ReadonlyMap<number, Field>>

/** A line of `fields.txt` has a message and its fields, as in `core.v1.PodSpec 2=containers[]:core.v1.Container 10=nodeName`. */
export const messagesOf = (list: string): Messages =>
  new Map(
    list.split("\n").map((line) => [
      line.split(" ", 1)[0]!,
      new Map(Array.from(
        line.matchAll(/(\d+)=(\w+)(\[\]|\{\})?(?::(\S+))?/g),
        ([, number, name, mark, type = "string"]) => [Number(number), { name: name!, mark, type }]
      ))
    ])
  )

/** `bytes` is the envelope `runtime.Unknown`, without `k8s\0`. Throws if it is damaged. */
export const decode = (messages: Messages, bytes: Uint8Array): Record<string, unknown> => {
  const [apiVersion, kind] = [1, 2].map((number) => Wire.textOf(first(first(bytes, 1), number)))
  if (kind === "") throw new Error("it has no kind")
  const [version, group = "core"] = apiVersion!.split("/").reverse()
  const fields = messages.get(`${group.split(".")[0]}.${version}.${kind}`) ??
    messages.get("meta.v1.PartialObjectMetadata")
  return { apiVersion, kind, ...messageOf(messages, fields, first(bytes, 2), 0) }
}

const first = (message: Wire.Value | undefined, number: number): Wire.Value | undefined =>
  Wire.fieldsOf(message).get(number)?.[0]

/** In JSON, the fields of these messages are part of the message around them. */
const inlined =
  /\.((Persistent)?VolumeSource|ProbeHandler|EphemeralContainerCommon|IngressRuleValue|Rule)$|^(localObjectReference|ruleWithOperations):/

const messageOf = (
  messages: Messages,
  fields: ReadonlyMap<number, Field> | undefined,
  message: Wire.Value | undefined,
  depth: number
): Record<string, unknown> => {
  if (depth > Limits.depthMax) throw new Error("it is nested too deeply")
  return Object.fromEntries([...Wire.fieldsOf(message)].flatMap(([number, values]): Array<[string, unknown]> => {
    const { mark, name, type } = fields?.get(number) ?? { name: `field ${number}`, type: "unknown" }
    const all = values.map((value) => valueOf(messages, type, value, depth + 1))
    if (mark === "{}") return [[name, Object.fromEntries(all.map(Object).map(({ key, value = "" }) => [key, value]))]]
    if (mark === "[]" || all.length > 1) return [[name, all]]
    if (inlined.test(`${name}:${type}`)) return Object.entries(all[0] as object)
    // Kubernetes also stores the texts and times that are not set.
    return all[0] === "" || (name === "generation" && all[0] === 0n) ? [] : [[name, all[0]]]
  }))
}

const valueOf = (messages: Messages, type: string, value: Wire.Value, depth: number): unknown => {
  if (typeof value === "bigint") return type === "bool" ? value !== 0n : value
  switch (type) {
    case "string":
      return Wire.textOf(value)
    case "bytes":
      return textOrSize(value)
    case "meta.v1.Time":
    case "meta.v1.MicroTime": {
      const millis = Number(first(value, 1) ?? 0) * 1000 + Number(first(value, 2) ?? 0) / 1e6
      return value.length === 0 ? "" : new Date(millis).toISOString().replace(".000", "")
    }
    case "api.resource.Quantity":
      return Wire.textOf(first(value, 1))
    case "util.intstr.IntOrString":
      return first(value, 1) === 1n ? Wire.textOf(first(value, 3)) : first(value, 2)
    case "runtime.RawExtension": {
      const text = Wire.textOf(first(value, 1))
      return Json.isStructured(text) ? JSON.parse(text) : text
    }
    case "unknown":
      try {
        const text = Wire.textOf(value)
        return Bytes.isText(text) && !text.startsWith("\n") ? text : messageOf(messages, undefined, value, depth)
      } catch {
        return textOrSize(value)
      }
    default:
      return messageOf(messages, messages.get(type), value, depth)
  }
}

const textOrSize = (bytes: Uint8Array): string => {
  const text = Wire.textOf(bytes)
  return Bytes.isText(text) ? text : `(${Format.size(bytes.length)} of binary data)`
}
