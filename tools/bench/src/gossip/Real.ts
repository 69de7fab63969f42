/** The figures of one real gossip member in this process, on RocksDB and with the thread for signatures. */
import { Bytes, Calls, DigestTree, Entity, Gossip, KeyRing, Replica, Rule, Signatures, Value } from "@dkv/gossip"
import type { Proof } from "@dkv/gossip"
import { NodeNetwork } from "@dkv/gossip/node"
import { RocksDbStorage } from "@dkv/storage/rocksdb"
import { Effect, Fiber, Layer, Result } from "effect"
import { createPublicKey, randomBytes, verify } from "node:crypto"
import { monitorEventLoopDelay, performance } from "node:perf_hooks"
import { BenchError } from "../BenchError.ts"
import * as Limits from "../Limits.ts"
import type { Figures } from "./Figures.ts"

const owner = Entity.generate()
const root = owner.publicKey

/** Any time in the past will do. */
const time = 1_000_000_000_000
const batchWrites = 1000

export const layer = (directory: string): Layer.Layer<Gossip.Services, Gossip.StartError> =>
  Layer.provide(Gossip.layer({ name: "bench", root }), [
    RocksDbStorage.layer({ directory }),
    NodeNetwork.layer({ listen: "127.0.0.1:0" }),
    KeyRing.layerNone,
    Signatures.layerWorker
  ])

const keyOf = (number: number): string => `/a/${String(number).padStart(13, "0")}`

/** Two new key pairs, with the chain that leads to the second. */
const newWriter = () => {
  const [middle, signer] = [Entity.generate(), Entity.generate()]
  const grants = Result.getOrThrow(Result.all([
    Rule.grant({ root, issuer: owner, time }, { holder: middle.publicKey, pattern: "/**", mayPassOn: true }),
    Rule.grant({ root, issuer: middle, time }, { holder: signer.publicKey, pattern: "/a/**" })
  ]))
  return { signer, grants }
}

const signed = (from: number, count: number, writerOf: typeof newWriter): ReadonlyArray<Proof.Proven> =>
  Array.from({ length: count }, (_, at) => {
    const { grants, signer } = writerOf()
    const value = Value.sign(root, signer, { key: keyOf(from + at), value: randomBytes(Limits.valueBytes), time })
    return { ...Result.getOrThrow(value), signerKey: signer.publicKey, grants }
  })

const putAll = Effect.fnUntraced(function*(all: ReadonlyArray<Proof.Proven>) {
  const calls = yield* Calls.Calls
  const left = all.values()
  const caller = Effect.gen(function*() {
    for (const value of left) yield* calls.putTransaction(value)
  })
  yield* Effect.replicateEffect(caller, Limits.gossipCallers, { concurrency: "unbounded", discard: true })
})

const expectKeys = Effect.fnUntraced(function*(count: number) {
  const { keyCount } = yield* (yield* Calls.Calls).status
  if (keyCount !== count) return yield* new BenchError({ message: `the member has ${keyCount} keys, not ${count}` })
})

const cpuSeconds = (): number => {
  const { system, user } = process.cpuUsage()
  return (system + user) / 1e6
}

const longestDelayMillis = Effect.fnUntraced(function*<E, R>(work: Effect.Effect<unknown, E, R>) {
  const delays = monitorEventLoopDelay({ resolution: 1 })
  delays.enable()
  // The monitor needs a tick before the work, and one after it.
  yield* Effect.andThen(Effect.delay(work, 10), Effect.sleep(10))
  delays.disable()
  return delays.max / 1e6
})

/** As many writes again come first, and are not counted. */
export const writes = Effect.fnUntraced(function*(cache: "warm" | "cold") {
  const writer = newWriter()
  const count = cache === "warm" ? Limits.gossipWarmWrites : Limits.gossipColdWrites
  const all = signed(0, 2 * count, cache === "warm" ? () => writer : newWriter)
  yield* putAll(all.slice(0, count))
  const before = cpuSeconds()
  yield* putAll(all.slice(count))
  const value = count / (cpuSeconds() - before)
  yield* expectKeys(2 * count)
  return [{ name: `verified writes, cache ${cache}`, unit: "per CPU second", value }] satisfies Figures
})

/** Shows the speed of this machine, for a comparison with the writes. */
export const signature = (): Figures => {
  const message = randomBytes(Limits.valueBytes)
  const [key, bytes] = [createPublicKey(owner.privateKey), Entity.sign(owner, message)]
  const before = cpuSeconds()
  for (let count = 0; count < Limits.gossipColdWrites; count++) verify(null, message, key, bytes)
  const value = Limits.gossipColdWrites / (cpuSeconds() - before)
  return [{ name: "verifications of node:crypto alone", unit: "per CPU second", value }]
}

/** Fills the member, and then revokes the grant of all its keys. */
export const keys = Effect.gen(function*() {
  const calls = yield* Calls.Calls
  const writer = newWriter()
  yield* putAll(signed(0, 1, () => writer))
  const before = process.memoryUsage.rss()
  for (let at = 1; at <= Limits.gossipKeys; at += batchWrites) yield* putAll(signed(at, batchWrites, () => writer))
  const addedBytes = process.memoryUsage.rss() - before
  yield* expectKeys(Limits.gossipKeys + 1)
  const revocation = Result.getOrThrow(Rule.revocation({ root, issuer: owner, time }, writer.grants[0]))
  const { content } = yield* Replica.Replica
  const reviewed = Effect.repeat(Effect.sleep(10), { while: () => content.needsReview })
  const delay = yield* longestDelayMillis(Effect.andThen(calls.putRevocation(revocation), reviewed))
  yield* expectKeys(0)
  return [
    { name: "100 000 keys: added resident memory", unit: "MB", value: addedBytes / 1e6 },
    { name: "100 000 keys revoked: longest delay of the event loop", unit: "ms", value: delay }
  ] satisfies Figures
})

/** The root is computed after each single write, which is the worst case. */
export const digest = (): Figures => {
  const tree = new DigestTree.DigestTree()
  const entries = (version: number) =>
    Array.from({ length: Limits.gossipKeys }, (_, at) => ({ name: keyOf(at), hash: Bytes.sha256(`${version} ${at}`) }))
  for (const entry of entries(0)) tree.set(entry)
  tree.digest()
  const updates = entries(1)
  const start = performance.now()
  for (const entry of updates) {
    tree.set(entry)
    tree.digest()
  }
  const value = 1000 * (performance.now() - start) / updates.length
  return [{ name: "100 000 keys: digest update per write", unit: "µs", value }]
}

/** Each sender offers a full message, 1 ms after the one before. Each signature takes a whole verification to refute. */
export const flood = Effect.gen(function*() {
  const replica = yield* Replica.Replica
  const writer = newWriter()
  const genuine = signed(0, 1, () => writer)
  yield* putAll(genuine)
  const offers = Array.from({ length: Limits.floodSenders }, (_, sender) => {
    const first = 1 + sender * Limits.floodSignatures
    const values = Array.from({ length: Limits.floodSignatures }, (_, at) => ({
      ...genuine[0]!,
      key: keyOf(first + at)
    }))
    return replica.offer({ rules: [], values, sender: `member ${sender}`, origin: "session" })
  })
  const value = yield* longestDelayMillis(
    Effect.flatMap(Effect.forEach(offers, (offer) => Effect.delay(Effect.forkChild(offer), 1)), Fiber.joinAll)
  )
  yield* expectKeys(1)
  return [{ name: "flood of signatures: longest delay of the event loop", unit: "ms", value }] satisfies Figures
})
