/**
 * The storage below a member's state. Faults can slow it down, make an operation fail, and damage a row. The data is in
 * the storage underneath, which outlives this one.
 */
import { Storage } from "@dkv/storage"
import { Effect, Layer, Random } from "effect"
import { equal } from "../rules/Disks.ts"

export type StorageOperation = "write" | "flush"

/** The share of reads that stall, and how many times longer they take. */
const stalls = { share: 0.02, factor: 200 }

const ignore = () => {}

export class SimStorage {
  readonly layer: Layer.Layer<Storage.Storage>
  /** The last time at which it became slow. */
  slowedAt = -Infinity
  private delayMillis = 0
  private failing: StorageOperation | undefined
  /** Called when an injected failure or delay takes effect. */
  private failed = ignore
  private slowed = ignore
  private hasFailed = false
  /** The key of a damaged row. */
  private damaged: Uint8Array | undefined

  private readonly readMillis: number

  /** A read takes about `readMillis`, and a few take much longer. */
  constructor(underneath: Layer.Layer<Storage.Storage>, readMillis = 0) {
    this.readMillis = readMillis
    const guarded = <A>(operation: StorageOperation, use: Effect.Effect<A, Storage.StorageError>) =>
      Effect.suspend(() => {
        if (this.failing === operation) {
          this.failing = undefined
          this.hasFailed = true
          this.failed()
          const message = `injected failure of ${operation}`
          return Effect.fail(new Storage.StorageError({ reason: "Io", message }))
        }
        if (this.delayMillis === 0) return use
        this.slowed()
        this.slowed = ignore
        return Effect.andThen(Effect.sleep(this.delayMillis), use)
      })
    this.layer = Layer.effect(
      Storage.Storage,
      Effect.map(Effect.service(Storage.Storage), (storage) => ({
        ...storage,
        ...this.reading(storage),
        snapshot: Effect.map(storage.snapshot, (reader) => ({ ...reader, ...this.reading(reader) })),
        replace: Effect.map(storage.replace, (replacement) => ({
          ...replacement,
          commit: Effect.map(replacement.commit, () => this.repair())
        })),
        write: (batch: Parameters<typeof storage.write>[0]) => guarded("write", storage.write(batch)),
        flush: guarded("flush", storage.flush)
      }))
    ).pipe(Layer.provide(underneath))
  }

  get isSlow(): boolean {
    return this.delayMillis > 0
  }

  /** Call it when the member starts. */
  begin(): void {
    this.hasFailed = false
  }

  /** Returns whether an injected failure since the last start explains an error with this reason. */
  accountsFor(reason: string): boolean {
    return reason === "Io" && this.hasFailed
  }

  /** Delays each write and each flush from now on. */
  slow(millis: number, now: number, hit = ignore): void {
    this.slowed = hit
    this.slowedAt = now
    this.delayMillis = millis
  }

  /** Makes the next such operation fail without effect. */
  fail(operation: StorageOperation, hit = ignore): void {
    this.failed = hit
    this.failing = operation
  }

  /** Makes reads of this row fail, until the whole content is replaced. */
  damage(key: Uint8Array): void {
    this.damaged = key
  }

  get isDamaged(): boolean {
    return this.damaged !== undefined
  }

  /** Removes the damage. */
  repair(): void {
    this.damaged = undefined
  }

  /** Reads that fail if they include the damaged row. */
  private reading({ get, getMany, scan }: Storage.Reader): Storage.Reader {
    const sound = <A>(read: Effect.Effect<A, Storage.StorageError>, hits: (found: A, key: Uint8Array) => boolean) =>
      Effect.flatMap(this.delayed(read), (found) => {
        const { damaged } = this
        return damaged !== undefined && hits(found, damaged) ? Effect.fail(corrupt(damaged)) : Effect.succeed(found)
      })
    return {
      get: (key) => sound(get(key), (_, damaged) => equal(key, damaged)),
      getMany: (keys) => sound(getMany(keys), (_, damaged) => keys.some((key) => equal(key, damaged))),
      scan: (options) => sound(scan(options), (rows, damaged) => rows.some(({ key }) => equal(key, damaged)))
    }
  }

  /** Writes may come before the read sees the rows, or before it returns them. */
  private delayed<A, E>(read: Effect.Effect<A, E>): Effect.Effect<A, E> {
    if (this.readMillis === 0) return read
    const pause = Effect.flatMap(
      Random.next,
      (roll) => Effect.sleep(this.readMillis * (roll < stalls.share ? stalls.factor * roll / stalls.share : roll))
    )
    return Effect.andThen(pause, Effect.tap(read, pause))
  }

  speedUp(): void {
    this.delayMillis = 0
  }

  /** Removes all faults that have not taken effect. */
  heal(): void {
    this.failing = undefined
    this.speedUp()
  }
}

const corrupt = (key: Uint8Array) =>
  new Storage.StorageError({ reason: "Corrupt", message: `the row ${Buffer.from(key).toString("hex")} is damaged` })
