/**
 * Hashes of passwords, by scrypt (RFC 7914) in a thread of its own, one at a time: the threads that sync the log must stay
 * free. A wrong password is answered late, and its sender has to wait longer each time. So others are still served.
 *
 * A hash is the text `scrypt$` with the cost as a power of two, block size, parallelism, salt and hash, separated by `$`.
 * Salt and hash are in Base64.
 */
import { Monotonic } from "@dkv/protocol"
import { Effect, Schema } from "effect"
import type { Scope } from "effect"
import * as Crypto from "node:crypto"
import { Worker } from "node:worker_threads"
import * as Limits from "../Limits.ts"

/** A login cannot be checked now: too many passwords wait, or this member lacks the present users (`isBehind`). */
export class PasswordError extends Schema.TaggedError<PasswordError>()("PasswordError", {
  message: Schema.String,
  isBehind: Schema.optional(Schema.Boolean)
}) {}

export interface Attempt {
  readonly user: string
  readonly password: string
  /** As `hash` has made it. Without one, the attempt fails after the same time. */
  readonly hash: string
  /** Addresses are served in rotation, and so are the users of each. */
  readonly address: string
  /** Another member has found that this password has this hash. */
  readonly isProven?: boolean
}

export interface Passwords {
  /** Makes a token or a ticket. The default takes the random bytes of the system. */
  readonly secret?: () => Uint8Array
  /**
   * Returns `present` if that is a hash of this password. Tools for configuration set the same password again and again, and a
   * new hash would end all logins with it.
   */
  readonly hash: (password: string, present?: string) => Effect.Effect<string, PasswordError>
  readonly verify: (attempt: Attempt) => Effect.Effect<boolean, PasswordError>
}

const cost = { power: 15, blockSize: 8, parallelism: 1 }

interface Task {
  readonly password: string
  readonly salt: Buffer
  readonly power: number
  readonly blockSize: number
  readonly parallelism: number
}

const encode = ({ blockSize, parallelism, power, salt }: Task, hash: Uint8Array): string =>
  ["scrypt", power, blockSize, parallelism, salt.toString("base64"), Buffer.from(hash).toString("base64")].join("$")

const decode = (text: string, password: string): { readonly task: Task; readonly hash: Buffer } | undefined => {
  const [name, power, blockSize, parallelism, salt = "", hash = ""] = text.split("$")
  return name !== "scrypt" ? undefined : {
    task: {
      password,
      power: Number(power),
      blockSize: Number(blockSize),
      parallelism: Number(parallelism),
      salt: Buffer.from(salt, "base64")
    },
    hash: Buffer.from(hash, "base64")
  }
}

const program = `
const { parentPort } = require("node:worker_threads")
const { scryptSync } = require("node:crypto")
parentPort.on("message", ({ password, salt, power, blockSize, parallelism }) => {
  const options = { N: 2 ** power, r: blockSize, p: parallelism, maxmem: 2 ** 30 }
  parentPort.postMessage(scryptSync(password, salt, 32, options))
})`

interface Job {
  readonly task: Task
  readonly expected: Buffer | undefined
  /** Whether the same password was right meanwhile. */
  readonly isKnown: () => boolean
  /** Notes that the password is right. Its caller may have left, and then comes again. */
  readonly remember: () => void
  readonly done: (result: Effect.Effect<Uint8Array, PasswordError>) => void
}

/** The attempts of an address for a user that wait, and until when they have to. */
interface Source {
  readonly waiting: Array<Job>
  failures: number
  notBefore: number
}

const any = <A>(all: Array<A>): A => all.splice(Crypto.randomInt(all.length), 1)[0]!

/** Moves an entry of a map behind the others. */
const last = <A>(map: Map<string, A>, key: string, value: A): void => {
  map.delete(key)
  map.set(key, value)
}

/** The attempts that wait, by address and user. */
class Queue {
  size = 0
  private readonly addresses = new Map<string, Map<string, Source>>()
  /** Addresses whose last password was right. They come first. */
  private readonly good = new Map<string, true>()

  /** False if there are too many. */
  add(job: Job, address: string, user: string): boolean {
    const sources = this.addresses.get(address) ?? new Map<string, Source>()
    const source = sources.get(user) ?? { waiting: [], failures: 0, notBefore: 0 }
    if (source.waiting.length >= Limits.passwordsOfSourceMax) this.drop(source)
    if (this.size >= Limits.passwordsMax && !this.makeRoom(countOf(sources), this.good.has(address))) return false
    source.waiting.push(job)
    this.size++
    sources.set(user, source)
    this.addresses.set(address, sources)
    return true
  }

  /** Refuses any attempt, so that no sender can hold all places. */
  private drop({ waiting }: Source): void {
    any(waiting).done(tooMany)
    this.size--
  }

  /** Takes a place from the address with most attempts, if that has more than a new one would. Good ones get any place. */
  private makeRoom(own: number, isGood: boolean): boolean {
    let [most, count]: [ReadonlyMap<string, Source> | undefined, number] = [undefined, isGood ? 0 : own + 1]
    for (const [address, sources] of this.addresses) {
      const found = countOf(sources)
      if (found > count && !(isGood && this.good.has(address))) [most, count] = [sources, found]
    }
    if (most === undefined) return false
    this.drop([...most.values()].reduce((one, two) => one.waiting.length < two.waiting.length ? two : one))
    return true
  }

  /** The next attempt, with its source. Both address and user come last from now on. */
  take(now: number): readonly [Source, Job, (isRight: boolean) => void] | undefined {
    for (const isGood of [true, false]) {
      for (const address of this.addresses.keys()) {
        const taken = this.good.has(address) === isGood ? this.takeFrom(address, now) : undefined
        if (taken !== undefined) return taken
      }
    }
    return undefined
  }

  private takeFrom(address: string, now: number): readonly [Source, Job, (isRight: boolean) => void] | undefined {
    const sources = this.addresses.get(address)
    if (sources === undefined) return undefined
    for (const [user, source] of sources) {
      if (source.waiting.length === 0) {
        if (source.notBefore + Limits.passwordForgetMillis < now) sources.delete(user)
        continue
      }
      if (source.notBefore > now) continue
      last(sources, user, source)
      last(this.addresses, address, sources)
      this.size--
      const note = (isRight: boolean): void => {
        this.good.delete(address)
        if (isRight) this.good.set(address, true)
        if (this.good.size > Limits.passwordsKnownMax) this.good.delete(this.good.keys().next().value!)
      }
      // Any of them, so that the one with the right password is checked among many with wrong ones.
      return [source, any(source.waiting), note]
    }
    if (sources.size === 0) this.addresses.delete(address)
    return undefined
  }

  /** The caller does not wait any more. */
  remove(job: Job, address: string, user: string): void {
    const sources = this.addresses.get(address)
    const source = sources?.get(user)
    const at = source?.waiting.indexOf(job) ?? -1
    if (sources === undefined || source === undefined || at < 0) return
    source.waiting.splice(at, 1)
    this.size--
    if (source.waiting.length === 0 && source.failures === 0) sources.delete(user)
  }
}

/** Those who have an IPv6 address can change its second half. */
const networkOf = (address: string): string => {
  const [head = "", tail] = address.replace(/^::ffff:(?=\d+\.)/i, "").split("::")
  if (!address.includes(":") || head.includes(".")) return head
  const groups = head === "" ? [] : head.split(":")
  while (tail !== undefined && groups.length < 4) groups.push("0")
  return groups.slice(0, 4).join(":")
}

const countOf = (sources: ReadonlyMap<string, Source>): number => {
  let count = 0
  for (const { waiting } of sources.values()) count += waiting.length
  return count
}

export const make: Effect.Effect<Passwords, never, Scope.Scope> = Effect.gen(function*() {
  const now = yield* Monotonic.reader
  const queue = new Queue()
  let worker: Worker | undefined
  yield* Effect.addFinalizer(() => Effect.promise(() => worker?.terminate() ?? Promise.resolve(0)))

  const derive = (task: Task): Effect.Effect<Uint8Array, PasswordError> =>
    Effect.callback((resume) => {
      // The default for code reserves so much virtual memory that a limit on it can end the process.
      worker ??= new Worker(program, { eval: true, resourceLimits: { codeRangeSizeMb: 16 } })
      worker.unref()
      const end = (result: Effect.Effect<Uint8Array, PasswordError>): void => {
        worker?.removeAllListeners("message").removeAllListeners("error")
        resume(result)
      }
      worker.once("message", (hash: Uint8Array) => end(Effect.succeed(hash)))
      worker.once("error", ({ message }) => {
        end(Effect.fail(new PasswordError({ message: `the password could not be checked: ${message}` })))
        worker = undefined
      })
      worker.postMessage(task)
    })

  const run = Effect.gen(function*() {
    const next = queue.take(now())
    if (next === undefined) return yield* Effect.sleep(Limits.passwordCheckMillis)
    const [source, { done, expected, isKnown, remember, task }, note] = next
    if (expected !== undefined && isKnown()) return done(Effect.succeed(expected))
    const begun = now()
    const result = yield* Effect.result(derive(task))
    if (result._tag === "Failure" || expected === undefined) return done(Effect.fromResult(result))
    const isRight = Crypto.timingSafeEqual(result.success, expected)
    if (isRight) remember()
    done(Effect.fromResult(result))
    note(isRight)
    if (isRight) {
      source.failures = 0
      return
    }
    const took = now() - begun
    source.notBefore = now() + Math.min(Limits.passwordDelayMillisMax, 100 * 2 ** source.failures++)
    yield* Effect.sleep(Math.min(took * Limits.passwordRest, Limits.passwordRestMillisMax))
  })
  let isRunning = false
  const start = yield* Effect.map(Effect.context<Scope.Scope>(), (context) => () => {
    if (isRunning) return
    isRunning = true
    const loop = Effect.whileLoop({ while: () => queue.size > 0, body: () => run, step: () => {} })
    Effect.runForkWith(context)(Effect.forkScoped(Effect.ensuring(
      loop,
      Effect.sync(() => {
        isRunning = false
      })
    )))
  })

  const wait = (
    address: string,
    user: string,
    task: Task,
    expected: Buffer | undefined,
    memory: Pick<Job, "isKnown" | "remember"> = { isKnown: () => false, remember: () => {} }
  ) =>
    Effect.callback<Uint8Array, PasswordError>((resume) => {
      const job: Job = { task, expected, ...memory, done: resume }
      if (!queue.add(job, address, user)) return resume(tooMany)
      start()
      return Effect.sync(() => queue.remove(job, address, user))
    })

  /** A client that comes again need not wait. The key is only in memory. */
  const key = Crypto.randomBytes(32)
  const proofs = new Map<string, Buffer>()
  const proofOf = (password: string) => Crypto.createHmac("sha256", key).update(password).digest()
  const dummy = encode({ ...cost, password: "", salt: Crypto.randomBytes(16) }, Crypto.randomBytes(32))

  return {
    hash: Effect.fnUntraced(function*(password, present = "") {
      const stored = decode(present, password)
      if (stored !== undefined && Crypto.timingSafeEqual(yield* wait("", "", stored.task, undefined), stored.hash)) {
        return present
      }
      const task = { ...cost, password, salt: Crypto.randomBytes(16) }
      return encode(task, yield* wait("", "", task, undefined))
    }),
    verify: Effect.fnUntraced(function*({ address, hash, isProven = false, password, user }) {
      const proof = proofOf(password)
      const isKnown = (): boolean => {
        const known = proofs.get(hash)
        return known !== undefined && Crypto.timingSafeEqual(known, proof)
      }
      const remember = (): void => {
        proofs.set(hash, proof)
        if (proofs.size > Limits.passwordsKnownMax) proofs.delete(proofs.keys().next().value!)
      }
      if (isProven) remember()
      if (isKnown()) return true
      const stored = decode(hash, password)
      const { hash: expected, task } = stored ?? decode(dummy, password)!
      const derived = yield* wait(networkOf(address), user, task, expected, { isKnown, remember })
      return stored !== undefined && Crypto.timingSafeEqual(derived, expected)
    })
  }
})

const tooMany = Effect.fail(
  new PasswordError({ message: "too many passwords wait to be checked: try again in a few seconds" })
)
