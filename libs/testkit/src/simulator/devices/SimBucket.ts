/** A bucket whose requests are slow, fail, lose their answers, or arrive after their sender has given up. */
import { Bucket, MemoryBucket } from "@dkv/member"
import type { Prng } from "@dkv/world/Prng"
import type { World } from "@dkv/world/World"
import { Effect } from "effect"
import type { Events } from "../rules/Events.ts"

const delayMeanMillis = 150
const failureChance = 0.1

export class SimBucket {
  private readonly objects: MemoryBucket.Objects = new Map()
  /** The same objects without faults. */
  readonly sound: Bucket.Bucket = MemoryBucket.make(this.objects)
  readonly faulty: Bucket.Bucket
  isHealed = false
  private readonly late: Array<Effect.Effect<unknown, unknown>> = []
  private readonly prng: Prng
  private readonly events: Events

  constructor(world: World, events: Events) {
    const { sound } = this
    this.prng = world.prng.fork()
    this.events = events
    const request = this.request.bind(this)
    this.faulty = {
      url: sound.url,
      create: (name, bytes) => request(Effect.andThen(this.arrive, sound.create(name, bytes))),
      get: (name) => request(sound.get(name)),
      list: (range) => request(sound.list(range)),
      remove: (name) => request(sound.remove(name))
    }
  }

  /** They come just before the next write, which is the worst moment. */
  private readonly arrive = Effect.suspend(() => Effect.all(this.late.splice(0).map((one) => Effect.ignore(one))))

  private request<A>(effect: Effect.Effect<A, Bucket.BucketError>): Effect.Effect<A, Bucket.BucketError> {
    const { prng } = this
    const way = Effect.suspend(() => Effect.sleep(prng.exponential(delayMeanMillis / 2)))
    const noAnswer = Effect.fail(new Bucket.BucketError({ message: "the bucket has not answered" }))
    return Effect.andThen(way, () => {
      if (this.isHealed || !prng.chance(failureChance)) return Effect.tap(effect, way)
      this.events.add("failed requests to a bucket")
      const fate = prng.pick(["lost", "late", "done"])
      if (fate === "late") this.late.push(effect)
      return Effect.andThen(fate === "done" ? Effect.andThen(effect, way) : way, noAnswer)
    })
  }
}
