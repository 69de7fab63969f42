/** Changes one key if it has one of some revisions. The check and the change are one command in the log. */
import type { Status } from "@dkv/http2"
import type { Kv } from "@dkv/kv"
import { Bytes } from "@dkv/protocol"
import type { Operation } from "@dkv/protocol"
import { Effect } from "effect"
import type { KeyCalls } from "../backend/KeyCalls.ts"
import type { Revisions } from "./Preconditions.ts"
import type { RestCall } from "./RestCall.ts"
import * as RestKeys from "./RestKeys.ts"
import * as SingleCalls from "../backend/SingleCalls.ts"

export type Change = Extract<Operation.Step, { readonly _tag: "Put" | "Delete" }>

export interface Done {
  readonly revision: number
  readonly deleted: number
}

export interface Context {
  readonly call: RestCall
  readonly keys: KeyCalls["Service"]
  readonly kv: Kv.Kv["Service"]
}

/** Undefined if the key has another revision. */
export const run = (
  { call, keys, kv }: Context,
  change: Change,
  allowed: Revisions
): Effect.Effect<Done | undefined, Status.Status> => {
  const write = asWrite(change, allowed)
  if (write !== undefined) {
    return Effect.map(RestKeys.write(keys, call, write), (result) => {
      if (result._tag !== "Compared") return doneOf(result)
      const deletes = change._tag === "Delete" && allowed.listed[0] !== 0
      return result.succeeded ? { revision: result.revision, deleted: deletes ? 1 : 0 } : undefined
    })
  }
  return call.peer.identify(call.exchange.headers).pipe(
    Effect.flatMap(({ caller }) => SingleCalls.transact(kv, caller, asTransaction(change, allowed))),
    Effect.map(({ results: [result], revision }) => result && { ...doneOf(result), revision })
  )
}

const doneOf = (result: Operation.StepResult): Done => ({
  revision: result.revision,
  deleted: result._tag === "Delete" ? result.deleted : 0
})

/** Plain writes share a proposal with those of other requests, so they are cheaper than a transaction. */
const asWrite = (change: Change, { isInverted, listed }: Revisions): Operation.Write | undefined => {
  if (change._tag === "Put" && (change.lease !== undefined || change.ttl !== undefined)) return undefined
  if (isInverted) return listed.length === 0 ? change : undefined
  if (listed.length !== 1) return undefined
  const compared = { key: change.key, expected: listed[0]! }
  return change._tag === "Put"
    ? { _tag: "CompareAndSwap", ...compared, value: change.value }
    : { _tag: "CompareAndDelete", ...compared }
}

/** A transaction has no "or". So it tests for none of the listed revisions, and its other branch means one of them. */
const asTransaction = (change: Change, { isInverted, listed }: Revisions): Operation.Transaction => ({
  _tag: "Transaction",
  conditions: listed.map((expected) => ({
    key: change.key,
    end: Bytes.empty,
    target: "modRevision",
    relation: "!=",
    expected
  })),
  success: isInverted ? [change] : [],
  failure: isInverted ? [] : [change]
})
