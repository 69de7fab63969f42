/** One watch of a client: where it is, and the changes that its program has not taken. Mutable. */
import type { Watch as Wire } from "@dkv/protocol"
import { Signal } from "@dkv/protocol"
import { Deferred, Effect } from "effect"
import type { NonEmptyReadonlyArray } from "effect/Array"
import type { ClientError } from "../ClientError.ts"
import * as Limits from "../Limits.ts"
import type { ReceivedChange } from "./ReceivedChange.ts"
import type { Change, Changes, Compacted } from "./Watch.ts"

export interface Request extends Omit<Wire.Watch, "id"> {
  /** The program also gets the revisions that the watch reaches without a change. */
  readonly withProgress?: boolean
}

export class OpenWatch {
  /** Completes when a member serves the watch for the first time. */
  readonly begun = Deferred.makeUnsafe<void, ClientError | Compacted>()
  id = 0
  /** The member does not serve it, because the program has to take what waits first. */
  isParked = false
  /** The member has begun to serve it, on the present connection. */
  isServed = false
  /** When it was handed to the connection, or a member that follows the cluster has last confirmed it. */
  confirmedAt = 0
  /** The next revision. 0: changes from now on. */
  next: number

  readonly request: Omit<Request, "from">

  private readonly resume: (watch: OpenWatch) => void
  private readonly filled = new Signal()
  private waiting: Array<Changes> = []
  private bytes = 0
  /** The changes of `next` that have arrived, if it comes in parts. */
  private part: Array<Change> = []
  private failure: ClientError | Compacted | undefined

  /** `resume` is called when the member should serve a parked watch again. */
  constructor(request: Request, resume: (watch: OpenWatch) => void) {
    const { from, ...others } = request
    this.request = others
    this.next = from
    this.resume = resume
  }

  /** What a member has to serve from now on. */
  get wanted(): Wire.Watch {
    this.part = []
    this.isServed = false
    return { ...this.request, id: this.id, from: this.next }
  }

  get hasBegun(): boolean {
    return Deferred.isDoneUnsafe(this.begun)
  }

  get isFull(): boolean {
    return this.bytes > Limits.watchBytesMax
  }

  begin(revision: number): void {
    this.isServed = true
    if (this.next === 0) this.reach(revision)
    Deferred.doneUnsafe(this.begun, Effect.void)
  }

  /** Adds a change of the revision that is being received. */
  add(change: ReceivedChange): void {
    const { previous } = this.request
    this.bytes += previous ? change.bytesWithPrevious : change.bytes
    this.part.push(previous ? change.withPrevious : change.alone)
  }

  /** Every change up to this revision has arrived. */
  reach(revision: number): void {
    if (revision < this.next) return
    this.next = revision + 1
    if (this.part.length === 0 && this.request.withProgress !== true) return
    // A later revision includes the progress that the program has not taken yet.
    if (this.waiting.at(-1)?.changes.length === 0) this.waiting.pop()
    this.waiting.push({ revision, changes: this.part })
    this.part = []
    this.filled.raise()
  }

  fail(error: ClientError | Compacted): void {
    this.failure ??= error
    Deferred.doneUnsafe(this.begun, Effect.fail(error))
    this.filled.raise()
  }

  /** Takes the next changes. Fails after the last one if the watch has ended. */
  readonly take: Effect.Effect<NonEmptyReadonlyArray<Changes>, ClientError | Compacted> = Effect.suspend(() => {
    const [first, ...rest] = this.waiting
    if (first !== undefined) {
      this.waiting = []
      this.bytes = 0
      return Effect.succeed([first, ...rest])
    }
    if (this.failure !== undefined) return Effect.fail(this.failure)
    if (this.isParked) this.resume(this)
    // Without `yieldNow` the program would run on the stack of the connection.
    return Effect.andThen(this.filled.wait, Effect.andThen(Effect.yieldNow, this.take))
  })
}
