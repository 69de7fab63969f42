/** A real etcd on this machine, and random operations that it and dkv carry out side by side. */
import type { Client, Transaction } from "@dkv/client"
import type { ClientError } from "@dkv/client"
import type { Operation } from "@dkv/protocol"
import { Effect, Option, Schedule } from "effect"
import { spawn, spawnSync } from "node:child_process"
import * as Fs from "node:fs"
import * as Http from "node:http"
import * as Os from "node:os"
import * as Path from "node:path"
import { json } from "node:stream/consumers"
import * as FreePorts from "@dkv/testkit/free-ports"
import type { Prng } from "@dkv/testkit/simulator"

export const isInstalled = spawnSync("etcd", ["--version"]).status === 0

/**
 * An operation of either system. `Compact`, `Look` (the keys of a lease) and those that begin or end a lease stand
 * alone; all others may be part of a transaction.
 */
export type Op =
  | Operation.Step
  | { readonly _tag: "Compact"; readonly revision: number }
  | { readonly _tag: "Look"; readonly id: Operation.LeaseId }

/** What both systems answer: the revision and the results, or the kind of the error. */
export type Answer = { readonly revision: number; readonly results: unknown } | { readonly error: string }

const names = ["a", "a/1", "a/2", "a/20", "b", "b\xff", "c", "d/\0", "é"].map((name) => Buffer.from(name, "latin1"))
const none = new Uint8Array(0)

/** Draws an operation. `revision` is the store's present one. */
export const draw = (prng: Prng.Prng, revision: number): Op => {
  const op = prng.chance(0.05) ? drawReadOnly(prng, revision, 0) : drawAt(prng, revision, 0)
  // etcd 3.4 stops if a put keeps the value or the lease of a key that its transaction has deleted.
  const isFatal = op._tag === "Transaction" && has(op, keeps) && has(op, deletesWithoutEnd)
  return isFatal ? draw(prng, revision) : op
}

const has = (step: Operation.Step, test: (step: Operation.Step) => boolean): boolean =>
  step._tag === "Transaction" ? [...step.success, ...step.failure].some((each) => has(each, test)) : test(step)

const keeps = (step: Operation.Step): boolean =>
  step._tag === "Put" && (step.keepValue === true || step.keepLease === true)

const deletesWithoutEnd = (step: Operation.Step): boolean => step._tag === "Delete" && step.end[0] === 0

/** The errors that parts of an operation can cause. If there are several faults, etcd and dkv may name different ones. */
export const faultsOf = (op: Op, revision: number): ReadonlyArray<string> => {
  if (op._tag === "Transaction") return [...op.success, ...op.failure].flatMap((step) => faultsOf(step, revision))
  if (op._tag === "Put") {
    return [...keeps(op) ? ["KeyNotFound"] : [], ...op.lease === undefined ? [] : ["LeaseNotFound"]]
  }
  const wanted = op._tag === "Range" ? op.details?.revision ?? 0 : 0
  return wanted === 0 ? [] : [wanted > revision ? "FutureRevision" : "Compacted"]
}

const ends = [none, none, Uint8Array.of(0), Buffer.from("b"), Buffer.from("a0"), Buffer.from("d")]

const drawReadOnly = (prng: Prng.Prng, revision: number, level: number): Operation.Transaction => {
  const steps = () =>
    Array.from({ length: prng.below(5) }, () =>
      level < 2 && prng.chance(0.2)
        ? drawReadOnly(prng, revision, level + 1)
        : drawRange(prng, revision, level + 1, { key: prng.pick(names), end: prng.pick(ends) }))
  return {
    _tag: "Transaction",
    conditions: Array.from({ length: prng.below(3) }, () => drawCondition(prng, revision, prng.pick(ends))),
    success: steps(),
    failure: steps()
  }
}

const drawPut = (prng: Prng.Prng, key: Uint8Array): Extract<Operation.Step, { readonly _tag: "Put" }> => ({
  _tag: "Put",
  key,
  ...prng.chance(0.1) ? { value: none, keepValue: true } : { value: Buffer.from(`v${prng.below(9)}`) },
  ...prng.chance(0.15) && { keepLease: true }
})

const drawAt = (prng: Prng.Prng, revision: number, level: number): Op => {
  const key = prng.pick(names)
  const end = () => prng.pick(ends)
  const previous = prng.chance(0.4) ? { previous: true } : {}
  const roll = prng.next()
  // etcd 3.4 stops if a transaction puts a key with a lease that does not exist.
  if (level === 0 && prng.chance(0.1)) return drawLease(prng, key)
  if (roll < 0.35) return { ...drawPut(prng, key), ...previous }
  if (roll < 0.45) return { _tag: "Delete", key, end: end(), ...previous }
  if (roll < 0.75) return drawRange(prng, revision, level, { key, end: end() })
  if (level === 0 && roll < 0.76) return { _tag: "Compact", revision: prng.below(revision + 2) }
  if (level > 2) return { _tag: "Put", key, value: none }
  const steps = (most: number) =>
    Array.from({ length: prng.below(most) }, () => drawAt(prng, revision, level + 1) as Operation.Step)
  return {
    _tag: "Transaction",
    conditions: Array.from({ length: prng.below(3) }, () => drawCondition(prng, revision, end())),
    success: steps(4),
    failure: steps(4)
  }
}

/** None of these leases ends by itself in the time of the test. */
const leaseMillis = 3_600_000

const leaseIds = [1, 2, -5n, 2n ** 52n + 1n, 2n ** 63n - 1n] as const

const drawLease = (prng: Prng.Prng, key: Uint8Array): Op => {
  const id = prng.pick(leaseIds)
  const roll = prng.next()
  if (roll < 0.1) return { _tag: "Put", key, value: none, keepValue: true, lease: id }
  if (roll < 0.6) return { _tag: "Put", key, value: Buffer.from(`of ${id}`), lease: id, previous: true }
  if (roll < 0.75) return { _tag: "Grant", id, ttlMillis: leaseMillis }
  return { _tag: roll < 0.85 ? "Revoke" : "Look", id }
}

const drawRange = (
  prng: Prng.Prng,
  revision: number,
  level: number,
  bounds: { readonly key: Uint8Array; readonly end: Uint8Array }
): Operation.Range => {
  const sortBy = prng.pick(["key", "key", "key", "version", "createRevision", "modRevision", "value"] as const)
  const bound = () => prng.chance(0.1) ? prng.below(revision + 2) : 0
  return {
    _tag: "Range",
    ...bounds,
    // Keys with the same rank can be in any order, so a limit may cut them differently.
    limit: sortBy === "key" ? prng.pick([0, 0, 1, 2, 5]) : 0,
    reverse: prng.chance(0.4),
    details: {
      sortBy,
      count: true,
      keysOnly: prng.chance(0.2),
      countOnly: prng.chance(0.1),
      revision: prng.chance(level === 0 ? 0.3 : 0.15) ? drawRevision(prng, revision) : 0,
      minModRevision: bound(),
      maxModRevision: bound(),
      minCreateRevision: bound(),
      maxCreateRevision: bound()
    }
  }
}

/** Half are recent or just ahead, because most others are compacted. */
const drawRevision = (prng: Prng.Prng, revision: number): number =>
  prng.chance(0.5) ? prng.below(revision + 2) : Math.max(0, revision + 1 - prng.below(8))

const drawCondition = (prng: Prng.Prng, revision: number, end: Uint8Array): Operation.Condition => {
  const target = prng.pick(["version", "createRevision", "modRevision", "lease", "value"] as const)
  const number = target === "version"
    ? prng.below(4)
    : target === "lease"
    ? prng.pick(leaseIds)
    : prng.below(revision + 2)
  return {
    key: prng.pick(names),
    end,
    target,
    relation: prng.pick(["=", "!=", "<", ">"] as const),
    expected: target === "value" ? Buffer.from(`v${prng.below(9)}`) : prng.chance(0.3) ? 0 : number
  }
}

const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString("base64")

/** A key in a form that both answers share. */
interface Row {
  readonly key: string
  readonly value: string
  readonly create: number
  readonly mod: number
  readonly version: number
  readonly lease: string
}

/** Puts rows with the same rank in one order. */
const settled = (rows: ReadonlyArray<Row>, { details }: Operation.Range): ReadonlyArray<Row> => {
  const rank = ({ create, mod, value, version }: Row): string | number =>
    ({ key: 0, version, createRevision: create, modRevision: mod, value })[details?.sortBy ?? "key"]
  if ((details?.sortBy ?? "key") === "key") return rows
  const groups: Array<Array<Row>> = []
  for (const row of rows) {
    const last = groups.at(-1)
    if (last !== undefined && rank(last[0]!) === rank(row)) last.push(row)
    else groups.push([row])
  }
  return groups.flatMap((group) => group.sort((a, b) => a.key < b.key ? -1 : 1))
}

/** etcd has no revision for a transaction within another. */
const withRevision = (step: Operation.Step, revision: number, result: unknown): unknown =>
  step._tag === "Transaction" ? result : { revision, result }

// dkv

const rowOf = (kv: Operation.KeyValue): Row => ({
  key: text(kv.key),
  value: text(kv.value),
  create: kv.createRevision,
  mod: kv.modRevision,
  version: kv.version,
  lease: String(kv.wideLease ?? kv.lease)
})

const shown = (result: Operation.StepResult, step: Operation.Step): unknown => {
  switch (result._tag) {
    case "Put":
      return { put: result.previous === undefined ? [] : Option.toArray(result.previous).map(rowOf) }
    case "Grant":
      return { ttlMillis: result.ttlMillis }
    case "Delete":
      // etcd does not say how many keys a lease had.
      if (step._tag === "Revoke") return {}
      return { deleted: result.deleted, previous: (result.previous ?? []).map(rowOf) }
    case "Range":
      return {
        rows: settled(result.kvs.map(rowOf), step as Operation.Range),
        more: result.more,
        count: result.count
      }
    case "Transaction": {
      const { failure, success } = step as Operation.Transaction
      const steps = result.succeeded ? success : failure
      const results = result.results.map((each, at) => withRevision(steps[at]!, each.revision, shown(each, steps[at]!)))
      return { succeeded: result.succeeded, results }
    }
  }
}

/** An operation whose result is returned as it is. */
const raw = (step: Operation.Step): Transaction.Step<Operation.StepResult> => ({
  operation: Effect.succeed(step),
  read: Option.some
})

const failed = ({ detail, message }: ClientError): Answer => ({ error: detail ?? message })

export const askDkv = (client: Client.Client["Service"], op: Op): Effect.Effect<Answer> => {
  if (op._tag === "Compact") {
    return Effect.match(client.compact(op.revision), {
      onFailure: ({ message }) => ({ error: /no revision/.test(message) ? "FutureRevision" : "Compacted" }),
      onSuccess: ({ revision }) => ({ revision, results: {} })
    })
  }
  if (op._tag === "Look") {
    return Effect.match(client.lease(op.id), {
      onFailure: failed,
      onSuccess: (lease): Answer => ({
        revision: -1,
        results: Option.toArray(lease).flatMap(({ keys }) => keys.map(text))
      })
    })
  }
  if (op._tag === "Range" && (op.details?.revision ?? 0) > 0) {
    const { details, end, key, limit, reverse } = op
    const to = end.length === 0
      ? Buffer.concat([key, Uint8Array.of(0)])
      : end.length === 1 && end[0] === 0
      ? undefined
      : end
    if (to !== undefined && Buffer.compare(to, key) <= 0) return Effect.succeed({ error: "skip" })
    const { countOnly, ...others } = details!
    const range = { from: key, ...to === undefined ? {} : { to } }
    const read = countOnly === true
      ? Effect.map(client.count({ ...range, revision: details!.revision }), (count) => ({
        revision: -1,
        results: { rows: [], more: false, count }
      }))
      : Effect.map(client.page({ ...range, limit, reverse, ...others }), (page) => ({
        revision: page.revision,
        results: shown(page, op)
      }))
    return Effect.match(read, { onFailure: failed, onSuccess: (answer): Answer => answer })
  }
  const transaction = op._tag === "Transaction"
    ? {
      if: op.conditions.map((condition) => ({ condition: Effect.succeed(condition) })),
      then: Object.fromEntries(op.success.map((step, at) => [at, raw(step)])),
      else: Object.fromEntries(op.failure.map((step, at) => [at, raw(step)]))
    }
    : { then: { 0: raw(op) } }
  return Effect.match(client.transact(transaction), {
    onFailure: failed,
    onSuccess: ({ results, revision, succeeded }): Answer => {
      const all = Object.values(results) as ReadonlyArray<Operation.StepResult>
      return {
        revision,
        results: op._tag === "Transaction"
          ? shown({ _tag: "Transaction", revision, succeeded, results: all }, op)
          : shown(all[0]!, op)
      }
    }
  })
}

// etcd, through its JSON gateway (api-grpc-gateway of its documentation): bytes in Base64, 64-bit numbers as strings

const relationNames = { "=": "EQUAL", "!=": "NOT_EQUAL", "<": "LESS", ">": "GREATER" } as const
const targetNames = {
  key: "KEY",
  version: "VERSION",
  createRevision: "CREATE",
  modRevision: "MOD",
  value: "VALUE",
  lease: "LEASE"
} as const
const operandNames = {
  version: "version",
  createRevision: "create_revision",
  modRevision: "mod_revision",
  value: "value",
  lease: "lease"
} as const

const requestOf = (
  step: Exclude<Operation.Step, { readonly _tag: "Grant" | "Revoke" }>
): readonly [path: string, name: string, body: unknown] => {
  switch (step._tag) {
    case "Put":
      return ["put", "request_put", {
        key: text(step.key),
        value: text(step.value),
        prev_kv: step.previous ?? false,
        lease: String(step.lease ?? 0),
        ignore_value: step.keepValue ?? false,
        ignore_lease: step.keepLease ?? false
      }]
    case "Delete":
      return ["deleterange", "request_delete_range", {
        key: text(step.key),
        range_end: text(step.end),
        prev_kv: step.previous ?? false
      }]
    case "Range": {
      const { details = {}, end, key, limit, reverse } = step
      return ["range", "request_range", {
        key: text(key),
        range_end: text(end),
        limit,
        revision: details.revision ?? 0,
        sort_order: reverse ? "DESCEND" : "ASCEND",
        sort_target: targetNames[details.sortBy ?? "key"],
        keys_only: details.keysOnly ?? false,
        count_only: details.countOnly ?? false,
        min_mod_revision: details.minModRevision ?? 0,
        max_mod_revision: details.maxModRevision ?? 0,
        min_create_revision: details.minCreateRevision ?? 0,
        max_create_revision: details.maxCreateRevision ?? 0
      }]
    }
    case "Transaction": {
      const steps = (all: ReadonlyArray<Operation.Step>) =>
        all.map((each) => {
          if (each._tag === "Grant" || each._tag === "Revoke") throw new Error(`${each._tag} stands alone`)
          const [, name, body] = requestOf(each)
          return { [name]: body }
        })
      return ["txn", "request_txn", {
        compare: step.conditions.map(({ end, expected, key, relation, target }) => ({
          key: text(key),
          range_end: text(end),
          result: relationNames[relation],
          target: targetNames[target],
          [operandNames[target]]: typeof expected === "object" ? text(expected) : String(expected)
        })),
        success: steps(step.success),
        failure: steps(step.failure)
      }]
    }
  }
}

// oxlint-disable-next-line typescript/no-explicit-any
type Json = any

const rowIn = (kv: Json): Row => ({
  key: kv.key,
  value: kv.value ?? "",
  create: Number(kv.create_revision),
  mod: Number(kv.mod_revision),
  version: Number(kv.version),
  lease: String(kv.lease ?? 0)
})

const told = (response: Json, step: Operation.Step): unknown => {
  switch (step._tag) {
    case "Put":
      return { put: response.prev_kv === undefined ? [] : [rowIn(response.prev_kv)] }
    case "Grant":
      return { ttlMillis: 1000 * Number(response.TTL) }
    case "Revoke":
      return {}
    case "Delete":
      return { deleted: Number(response.deleted ?? 0), previous: (response.prev_kvs ?? []).map(rowIn) }
    case "Range":
      return {
        rows: settled((response.kvs ?? []).map(rowIn), step),
        more: response.more ?? false,
        count: Number(response.count ?? 0)
      }
    case "Transaction": {
      const succeeded = response.succeeded ?? false
      const steps = succeeded ? step.success : step.failure
      const results = (response.responses ?? []).map((each: Json, at: number) => {
        const inner: Json = Object.values(each)[0]
        return withRevision(steps[at]!, Number(inner.header?.revision), told(inner, steps[at]!))
      })
      return { succeeded, results }
    }
  }
}

const errors: ReadonlyArray<readonly [RegExp, string]> = [
  [/has been compacted/, "Compacted"],
  [/future revision/, "FutureRevision"],
  [/requested lease not found/, "LeaseNotFound"],
  [/key not found/, "KeyNotFound"],
  [/lease already exists/, "LeaseExists"],
  [/duplicate key|too many operations/, "TransactionInvalid"]
]

const byBytes = (one: string, other: string) => Buffer.compare(Buffer.from(one, "base64"), Buffer.from(other, "base64"))

const callOf = (op: Op): readonly [path: string, body: unknown] => {
  switch (op._tag) {
    case "Compact":
      return ["kv/compaction", { revision: op.revision, physical: true }]
    case "Grant":
      return ["lease/grant", { ID: String(op.id), TTL: op.ttlMillis / 1000 }]
    case "Revoke":
      return ["lease/revoke", { ID: String(op.id) }]
    case "Look":
      return ["lease/timetolive", { ID: String(op.id), keys: true }]
    default:
      return [`kv/${requestOf(op)[0]}`, requestOf(op)[2]]
  }
}

/** `fetch` takes several times as much CPU time. */
const post = (url: string, body: unknown): Promise<Json> =>
  new Promise((resolve, reject) => {
    Http.request(url, { method: "POST" }, (response) => resolve(json(response)))
      .on("error", reject)
      .end(JSON.stringify(body))
  })

export const askEtcd = (endpoint: string, op: Op): Effect.Effect<Answer> =>
  Effect.promise(async () => {
    const [path, body] = callOf(op)
    const answer = await post(`http://${endpoint}/v3/${path}`, body)
    if (answer.error !== undefined) {
      return { error: errors.find(([pattern]) => pattern.test(answer.error))?.[1] ?? answer.error }
    }
    if (op._tag === "Look") return { revision: -1, results: (answer.keys ?? []).sort(byBytes) }
    return { revision: Number(answer.header.revision), results: op._tag === "Compact" ? {} : told(answer, op) }
  })

/** Starts one etcd member with an empty store, and returns its client address. */
export const start = Effect.gen(function*() {
  const [client, peer] = yield* FreePorts.take(2)
  const endpoint = `127.0.0.1:${client}`
  const directory = yield* Effect.acquireRelease(
    Effect.sync(() => Fs.mkdtempSync(Path.join(Os.tmpdir(), "dkv-etcd-"))),
    (path) => Effect.sync(() => Fs.rmSync(path, { recursive: true, force: true }))
  )
  yield* Effect.acquireRelease(
    Effect.sync(() =>
      spawn("etcd", [
        `--data-dir=${directory}`,
        `--listen-client-urls=http://${endpoint}`,
        `--advertise-client-urls=http://${endpoint}`,
        `--listen-peer-urls=http://127.0.0.1:${peer}`,
        `--initial-advertise-peer-urls=http://127.0.0.1:${peer}`,
        `--initial-cluster=default=http://127.0.0.1:${peer}`,
        "--max-txn-ops=1024",
        "--logger=zap",
        "--log-level=error"
      ], { stdio: "ignore" })
    ),
    (child) =>
      Effect.callback<void>((resume) => {
        child.once("exit", () => resume(Effect.void))
        child.kill()
      })
  )
  const isUp = Effect.tryPromise(() => fetch(`http://${endpoint}/health`))
  yield* Effect.retry(isUp, Schedule.spaced("50 millis").pipe(Schedule.upTo({ duration: "20 seconds" })))
  return endpoint
})
