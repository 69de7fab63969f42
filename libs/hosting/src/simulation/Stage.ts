/** The time, the network and the history of one seed. */
import { Limits, Slices } from "@dkv/runtime/internal"
import { SimSockets } from "@dkv/world/SimSockets"
import { type Machine, World } from "@dkv/world/World"
import { Effect } from "effect"
import { createHash } from "node:crypto"
import { promiseHooks } from "node:v8"
import * as RealTime from "../testing/RealTime.ts"

/** The wall clocks begin here. */
export const startMillis: number = Date.UTC(2030, 0, 1)

export class Stage {
  readonly world: World
  readonly sockets: SimSockets
  /** The first thing that was broken. */
  failure: string | undefined
  /** The world's own hash has the lengths of messages. These have ids of fibers, which differ from run to run. */
  hash = 0
  /** The last events, without commits. */
  readonly events: Array<string> = []
  /** Nothing is recorded any more. */
  isOver = false
  private readonly trace: ((line: string) => void) | undefined

  constructor(seed: number, trace: ((line: string) => void) | undefined) {
    this.trace = trace
    this.world = new World(seed, { shuffle: false })
    this.sockets = new SimSockets(this.world, {
      delayMinMillis: 0.1,
      delayMeanMillis: this.world.prng.pick([0.5, 2, 10]),
      segmentBytesMax: Number.MAX_SAFE_INTEGER,
      windowBytes: Infinity
    })
  }

  /** Adds an event to the hash, and to the trace. */
  record(text: string): void {
    if (this.isOver) return
    for (const character of `${this.world.now} ${text}`) {
      this.hash = Math.imul(this.hash ^ character.charCodeAt(0), 0x01000193) >>> 0
    }
    this.trace?.(this.stamped(text))
  }

  /** An event that an error shows. Its detail is not in the hash. */
  say(text: string, detail = ""): void {
    if (this.isOver) return
    this.record(text)
    if (detail !== "") this.trace?.(detail.replace(/^/gm, " ".repeat(11)))
    if (this.events.push(this.stamped(text)) > Limits.simulatedEventsShown) this.events.shift()
  }

  /** The same for a line of a log. Only its last repeat is shown, because repeats would hide the faults. */
  log(place: string, message: string, detail: string): void {
    if (this.isOver) return
    const text = `${place} logs: ${message}`
    const earlier = this.events.findIndex((event) => event.endsWith(text))
    if (earlier >= 0) this.events.splice(earlier, 1)
    this.say(text, detail)
  }

  fail(failure: string): void {
    if (this.isOver) return
    this.failure = failure
    this.say(failure.split("\n")[0]!)
    this.isOver = true
  }

  /** Lets time pass until `isDone`. Returns false if that takes longer than `millis`. */
  until(isDone: () => boolean, millis: number): Effect.Effect<boolean> {
    return Effect.gen({ self: this }, function*() {
      const end = this.world.now + millis
      let hasPromises: boolean
      // Promises go on before the next task, as in Node. An `await` of one that is resolved already only makes a new one.
      const note = () => hasPromises = true
      const unhook = promiseHooks.createHook({ init: note, settled: note })
      // The time also ends in a world that has nothing to do.
      const cancel = this.world.after(millis + 1, () => {})
      yield* Effect.addFinalizer(() => Effect.sync(() => [unhook, cancel].forEach((stop) => stop())))
      yield* RealTime.turn
      while (!isDone()) {
        hasPromises = false
        if (this.world.now > end) return false
        this.world.single()
        if (hasPromises) yield* RealTime.turn
        // The turns of bodies need the real event loop.
        while (!Slices.isIdle()) yield* RealTime.turn
      }
      return true
    }).pipe(Effect.scoped)
  }

  /** Effect makes the ids of workflows with Web Crypto, which answers from another thread. This one answers at a fixed step. */
  cryptoOf(machine: Machine): typeof globalThis.crypto {
    const digest = (algorithm: string, data: Uint8Array): Promise<ArrayBuffer> => {
      const { buffer } = Uint8Array.from(createHash(algorithm).update(data).digest())
      const { promise, resolve } = Promise.withResolvers<ArrayBuffer>()
      this.world.after(0, () => resolve(buffer), machine)
      return promise
    }
    const getRandomValues = (array: Uint8Array): Uint8Array => {
      new Uint8Array(array.buffer, array.byteOffset, array.byteLength).forEach((_, at, bytes) =>
        bytes[at] = this.world.prng.below(256)
      )
      return array
    }
    return { subtle: { digest }, getRandomValues } as unknown as typeof globalThis.crypto
  }

  private stamped(text: string): string {
    return `${(this.world.skippingNow / 1000).toFixed(3).padStart(8)} ${text}`
  }
}
