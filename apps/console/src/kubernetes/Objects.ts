/** What Kubernetes stores in a key: protobuf for built-in kinds, JSON for custom resources, or either one encrypted. */
import * as Bytes from "../text/Bytes.ts"
import * as Json from "../text/Json.ts"
import * as Yaml from "../text/Yaml.ts"
import * as Protobuf from "./Protobuf.ts"

const magic = "k8s\0"

export interface Shown {
  readonly facts: Readonly<Record<string, string | undefined>>
  readonly yaml: string
  /** Only of a Secret: the same with its data. */
  readonly revealed?: string
}

export const isObject = (value: string): boolean => {
  if (value.startsWith(magic)) return true
  const { apiVersion, kind, metadata } = value.includes(`"apiVersion"`) && Json.isStructured(value) && JSON.parse(value)
  return typeof apiVersion === "string" && typeof kind === "string" && typeof metadata?.name === "string"
}

/** All that is known about an encrypted value. Its key is `/PREFIX/[GROUP/]RESOURCE/[NAMESPACE/]NAME`. */
export const encrypted = (key: string, value: string): Shown["facts"] | undefined => {
  const [, provider, version, keyName] = /^k8s:enc:(\w+):(v\d+):([^:]{0,256}):/.exec(value) ?? []
  const [, Resource, Namespace, Name] = /^\/[^/]+\/((?:[^/.]+\.[^/]+\/)?[^/]+)\/(?:([^/]+)\/)?([^/]+)$/.exec(key) ?? []
  return provider === undefined
    ? undefined
    : { Resource, Namespace, Name, "Encrypted with": `${provider} ${version}`, "Encryption key": keyName }
}

export const show = (messages: Protobuf.Messages, value: string): Shown => {
  try {
    const { apiVersion, kind, metadata: whole, ...rest } = value.startsWith(magic)
      ? Protobuf.decode(messages, Bytes.toBytes(value.slice(magic.length)))
      : JSON.parse(value, exactly)
    // As in kubectl, because they are longer than the object.
    const { managedFields: _, ...metadata } = Object(whole)
    const object = { apiVersion, kind, metadata, ...rest }
    const facts = { Kind: kind, Namespace: metadata.namespace?.toString(), Name: metadata.name?.toString() }
    if (kind !== "Secret") return { facts, yaml: Yaml.of(object) }
    // `kubectl apply` and other tools copy the data into an annotation.
    const safe = {
      apiVersion,
      kind,
      type: rest.type,
      metadata: { ...metadata, annotations: hidden(metadata.annotations) }
    }
    return { facts, yaml: Yaml.of({ ...hidden(object) as object, ...safe }), revealed: Yaml.of(object) }
  } catch (error) {
    return { facts: {}, yaml: `# This object of Kubernetes is damaged: ${(error as Error).message}.` }
  }
}

const exactly = (_: string, value: unknown, context?: { readonly source?: string }): unknown =>
  /^-?\d{16,}$/.test(context?.source ?? "") ? BigInt(context!.source!) : value

const hidden = (value: unknown): unknown => {
  if (typeof value !== "object" || value === null) return typeof value === "string" ? "(hidden)" : value
  return Object.fromEntries(Object.entries(value).map(([name, each]) => [name, hidden(each)]))
}
