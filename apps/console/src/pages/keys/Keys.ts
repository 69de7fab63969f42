/** Reads and writes one key. All of it goes through `/v1/txn`, because a browser would change the path of a key such as `a/../b`. */
import * as Rest from "../../api/Rest.ts"
import type { Answer } from "../../api/Types.ts"
import * as Limits from "../../Limits.ts"
import * as Bytes from "../../text/Bytes.ts"

type Outcome = Answer<"keys", "transact">

export interface Version {
  readonly value: string
  readonly createRevision: number
  readonly modRevision: number
  readonly version: number
  readonly lease: string | undefined
}

const versionOf = ({ results }: Outcome): Version | undefined => {
  const kv = results[0]?.get?.kvs[0]
  return kv &&
    { ...kv, value: Bytes.read(kv, "value"), lease: kv.wideLease ?? (kv.lease === 0 ? undefined : String(kv.lease)) }
}

/** The member's denial of a transaction does not say which step it is about. */
const explain = (deed: string) => (error: unknown): never => {
  const isDenied = error instanceof Rest.RestError && error.status === 403 && error.message.includes("may not do all")
  throw isDenied
    ? new Rest.RestError(403, `you may not ${deed} this key: an administrator can allow it on the page of users`)
    : error
}

const get = async (key: string, options: object = {}): Promise<Version | undefined> =>
  versionOf(
    await Rest.ask<Outcome>("txn", { then: [{ get: { ...Bytes.field("key", key), ...options } }] }).catch(
      explain("read")
    )
  )

/** Undefined if there is no such key. The value travels only if it differs from the known one. */
export const read = async (key: string, known: Version | undefined): Promise<Version | undefined> =>
  known !== undefined && (await get(key, { keysOnly: true }))?.modRevision === known.modRevision ? known : get(key)

export type Written = { readonly isDone: true; readonly revision: number } | {
  readonly isDone: false
  readonly present: Version | undefined
}

/** Writes a value, or deletes the key, unless it has changed since `base`. The key keeps its lease. */
export const write = async (key: string, base: Version | undefined, value: string | undefined): Promise<Written> => {
  const name = Bytes.field("key", key)
  const outcome = await Rest.change<Outcome>("POST", "txn", {
    if: [{ ...name, modRevision: base?.modRevision ?? 0 }],
    then: [
      value === undefined
        ? { delete: name }
        : { put: { ...name, ...Bytes.field("value", value), keepLease: base !== undefined } }
    ],
    else: [{ get: name }]
  }).catch(explain("change"))
  return outcome.succeeded
    ? { isDone: true, revision: outcome.revision }
    : { isDone: false, present: versionOf(outcome) }
}

/** The same, but a conflict is an error. Returns the revision of the change. */
export const change = async (key: string, base: Version | undefined, value: string | undefined): Promise<number> => {
  const written = await write(key, base, value)
  if (written.isDone) return written.revision
  throw new Error("the key was changed meanwhile, so nothing was done: check it, and try again")
}

export interface History {
  /** The newest first. */
  readonly versions: ReadonlyArray<Version>
  /** Why there are no older ones here. */
  readonly end: "created" | "compacted" | "limit"
}

/** The versions up to a revision. Each is the key as it was just before the next one. */
export const history = async (key: string, from: number): Promise<History> => {
  const versions: Array<Version> = []
  // One more is read, so that the oldest of a page has its differences.
  for (let revision = from; versions.length <= Limits.historyVersions;) {
    let found: Version | undefined
    try {
      found = await get(key, { revision })
    } catch (error) {
      if (error instanceof Rest.RestError && error.code === "out_of_range") return { versions, end: "compacted" }
      throw error
    }
    if (found !== undefined) versions.push(found)
    if (found === undefined || found.version === 1) return { versions, end: "created" }
    revision = found.modRevision - 1
  }
  return { versions, end: "limit" }
}

export const folderOf = (key: string): string => key.slice(0, key.lastIndexOf("/") + 1)
