/**
 * Patches the clock, chance and the HTTP requests of the process. The patches act only on the body whose turn is open. All other code gets the
 * original functions. `docs/reference/workflow-rules/process.md` lists them.
 */
// @effect-diagnostics globalDate:off globalFetch:off nodeBuiltinImport:off
import nodeCrypto from "node:crypto"
import { syncBuiltinESMExports } from "node:module"
import * as Requests from "./Requests.ts"
import * as TemporalNow from "./TemporalNow.ts"

/** What the open turn answers. Undefined and false leave a call to the original. `callee` is the function that was called. */
export interface Answers {
  readonly now: (callee: Function) => number | undefined
  /** 32 bytes. */
  readonly draw: (kind: "random" | "uuid", callee: Function) => Buffer | undefined
  readonly onRandomBytes: (callee: Function) => void
  readonly onRequest: Requests.Notify
}

/** All copies of dkv in a process share the patches. */
interface Shared {
  turn: Answers | undefined
  /** The time of a test, for the code that it runs. */
  testClock: (() => number | undefined) | undefined
  readonly patches: WeakSet<Function>
  readonly guards: Array<Requests.Guard>
  /** The classes that stand in for `Date`, with their originals, and how many turns and tests use one. */
  readonly dates: WeakMap<DateConstructor, DateConstructor>
  dateUsers: number
}

export const shared: Shared = (globalThis as Record<symbol, Shared>)[Symbol.for("dkv/globals/2")] ??= {
  turn: undefined,
  testClock: undefined,
  patches: new WeakSet(),
  guards: [],
  dates: new WeakMap(),
  dateUsers: 0
}

type Patch = (original: never) => Function

const timeFor = (callee: Function): number | undefined => shared.turn?.now(callee) ?? shared.testClock?.()

const standIn: ProxyHandler<DateConstructor> = {
  apply(Original): string {
    return Reflect.construct(Original, argumentsOfDate([], standIn.apply!)).toString()
  },
  construct(Original, given, subclass): Date {
    return Reflect.construct(Original, argumentsOfDate(given, standIn.construct!), subclass)
  }
}

const argumentsOfDate = (given: Array<unknown>, callee: Function): Array<unknown> => {
  const time = given.length === 0 ? timeFor(callee) : undefined
  return time === undefined ? given : [time]
}

let last: Readonly<Record<"original" | "replaced", DateConstructor>> | undefined

/** Libraries compare classes, as in `type === Date`. So the global is another one only until `restoreDate`. */
export const replaceDate = (): void => {
  shared.dateUsers++
  if (shared.dates.has(Date)) return
  if (last?.original !== Date) {
    last = { original: Date, replaced: new Proxy(Date, standIn) }
    shared.dates.set(last.replaced, Date)
  }
  globalThis.Date = last.replaced
}

export const restoreDate = (): void => {
  if (--shared.dateUsers === 0) globalThis.Date = shared.dates.get(Date) ?? Date
}

const now: Patch = (original: () => number) =>
  function now(): number {
    return timeFor(now) ?? original()
  }

const random: Patch = (original: () => number) =>
  function random(): number {
    const bytes = shared.turn?.draw("random", random)
    return bytes === undefined ? original() : fractionOf(bytes)
  }

const uuid: Patch = (original: Function) =>
  function randomUUID(this: unknown, options?: unknown): string {
    const bytes = shared.turn?.draw("uuid", randomUUID)
    return bytes === undefined ? original.call(this, options) : uuidOf(bytes)
  }

/** Libraries keep pools of these bytes for the whole process, so they stay real. */
const bytes: Patch = (original: Function) =>
  function draw(this: unknown, ...given: Array<unknown>): unknown {
    shared.turn?.onRandomBytes(draw)
    return original.apply(this, given)
  }

const guard = Requests.guardOf((what, callee) => shared.turn?.onRequest(what, callee))

type Place = readonly [owner: () => object, name: string, patch: Patch]

const ofGlobals: ReadonlyArray<Place> = [
  [() => Date, "now", now],
  ...TemporalNow.names.map((name): Place => [TemporalNow.owner, name, TemporalNow.patchOf(name, timeFor)]),
  [() => Math, "random", random],
  [() => globalThis, "fetch", Requests.patchOfFetch(shared.guards)],
  [() => crypto, "randomUUID", uuid],
  [() => crypto, "getRandomValues", bytes]
]

const ofNodeCrypto: ReadonlyArray<Place> = [
  [() => nodeCrypto, "randomUUID", uuid],
  ...["randomBytes", "randomFillSync", "randomInt", "randomUUIDv7"].map((
    name
  ): Place => [() => nodeCrypto, name, bytes])
]

/** Returns false if the function is read-only. */
const patchOne = ([ownerOf, name, make]: Place): boolean => {
  const original: unknown = Reflect.get(ownerOf(), name)
  if (typeof original !== "function" || shared.patches.has(original)) return true
  const patched = make(original as never)
  // A mock or a framework finds its own fields on it.
  Object.setPrototypeOf(patched, original)
  shared.patches.add(patched)
  return Reflect.set(ownerOf(), name, patched)
}

/** Patches each global that is not patched. Fake timers and frameworks replace some of them at any time. */
export const patch = (): void => {
  const [, name] = ofGlobals.find((place) => !patchOne(place)) ?? []
  if (name === undefined) return
  throw new Error(
    `workflows cannot run, because the global ${name} is read-only: start Node without --frozen-intrinsics`
  )
}

// Libraries copy these functions when they load. And a later sync would also copy the fake timers of a test, for good.
for (const place of [...ofGlobals, ...ofNodeCrypto]) patchOne(place)
syncBuiltinESMExports()
shared.guards.push(guard)
Requests.watchHttp(guard)

/** A number from 0 to below 1. */
export const fractionOf = (bytes: Buffer): number => Number(bytes.readBigUInt64BE() >> 11n) / 2 ** 53

/** Source: RFC 9562, section 5.4. */
export const uuidOf = (bytes: Buffer): string => {
  bytes[6] = bytes[6]! & 0x0f | 0x40
  bytes[8] = bytes[8]! & 0x3f | 0x80
  return bytes.toString("hex", 0, 16).replace(/(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-")
}
