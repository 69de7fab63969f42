/**
 * Answers for clients before protocol version 3. They cannot decode `wideLease`, so their keys have only `lease`. They also
 * lack the reason `Corrupt`, and get `NoSpace` with the same message.
 */
import type { Operation, Watch } from "@dkv/protocol"
import { Option } from "effect"

export const result = (given: Operation.Result): Operation.Result =>
  given._tag === "Compared"
    ? { ...given, current: Option.map(given.current, key) }
    : given._tag === "Range" || given._tag === "Transaction"
    ? step(given)
    : given._tag === "Invalid" && given.reason === "Corrupt"
    ? { ...given, reason: "NoSpace" }
    : given

export const delivery = (given: Watch.Delivery): Watch.Delivery =>
  given._tag === "Changes" ? { ...given, changes: given.changes.map(change) } : given

const change = (given: Watch.Change): Watch.Change => ({
  ...given,
  kv: key(given.kv),
  ...given.previous && { previous: key(given.previous) }
})

/** The result keeps its kind. */
const step = <Result extends Operation.StepResult>(given: Result): Result => {
  const known: Operation.StepResult = given
  switch (known._tag) {
    case "Range":
      return { ...given, kvs: known.kvs.map(key) }
    case "Transaction":
      return { ...given, results: known.results.map(step) }
    case "Put":
      return { ...given, previous: known.previous && Option.map(known.previous, key) }
    case "Delete":
      return { ...given, previous: known.previous?.map(key) }
    case "Grant":
      return given
  }
}

const key = <Key extends Pick<Operation.KeyValue, "wideLease">>(given: Key): Key =>
  given.wideLease === undefined ? given : { ...given, wideLease: undefined }
