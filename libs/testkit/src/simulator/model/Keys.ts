/** What reads and conditions find in one state of the keys. It is the plainest way to get each answer. */
import { Limits } from "@dkv/kv"
import type { Operation } from "@dkv/protocol"

export type Keys = ReadonlyMap<string, Operation.KeyValue>

export const text = (bytes: Uint8Array): string =>
  Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("latin1")

export const bytes = (text: string): Uint8Array => Buffer.from(text, "latin1")

/** What a key counts in the size of a result. */
export const sizeOf = ({ key, value }: Pick<Operation.KeyValue, "key" | "value">): number =>
  key.length + value.length + Limits.keyValueOverheadBytes

export const withoutValue = <A extends { readonly value: Uint8Array }>(one: A): A => ({ ...one, value: bytes("") })

/** The keys of a range, in order. */
export const within = (keys: Keys, range: Pick<Operation.Range, "key" | "end">): Array<Operation.KeyValue> => {
  const [from, to] = [text(range.key), text(range.end)]
  const names = to === ""
    ? keys.has(from) ? [from] : []
    : [...keys.keys()].filter((name) => name >= from && (to === "\0" || name < to))
  return names.sort().map((name) => keys.get(name)!)
}

/** The revision of the result is 0. */
export const read = (keys: Keys, range: Omit<Operation.Range, "_tag">): Operation.RangeResult => {
  const { details = {}, limit, reverse } = range
  const { count, countOnly, keysOnly, sortBy = "key" } = details
  const all = within(keys, range)
  const found = countOnly === true ?
    [] :
    all.filter(({ createRevision, modRevision }) =>
      isBetween(modRevision, details.minModRevision, details.maxModRevision) &&
      isBetween(createRevision, details.minCreateRevision, details.maxCreateRevision)
    )
  found.sort((one, other) => (reverse ? -1 : 1) * compare(one[sortBy], other[sortBy]))
  const kvs = found.slice(0, limit || Infinity)
  return {
    _tag: "Range",
    revision: 0,
    kvs: keysOnly === true ? kvs.map(withoutValue) : kvs,
    more: found.length > kvs.length,
    count: count === true || countOnly === true ? all.length : undefined
  }
}

export const holds = (keys: Keys, condition: Operation.Condition): boolean => {
  const { expected, relation, target } = condition
  const found = within(keys, condition).map((one) => one[target])
  if (found.length === 0 && target === "value") return false
  return (found.length === 0 ? [0] : found).every((actual) => {
    const order = compare(actual, expected)
    return { "=": order === 0, "!=": order !== 0, "<": order < 0, ">": order > 0 }[relation]
  })
}

const isBetween = (revision: number, min = 0, max = 0): boolean => revision >= min && revision <= (max || Infinity)

const compare = (one: Operation.Condition["expected"], other: Operation.Condition["expected"]): number =>
  typeof one === "object" && typeof other === "object" ? Buffer.compare(one, other) : Number(one) - Number(other)
