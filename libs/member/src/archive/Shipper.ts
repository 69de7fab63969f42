/**
 * The part of a running member that keeps the backup up to date. The leader writes. All members keep the entries that are not uploaded,
 * so that the next leader can go on without a new base.
 */
import { Periodic } from "@dkv/base"
import type { MemberStopped } from "@dkv/raft"
import { Clock, Effect, Exit, Option, Scope } from "effect"
import * as MemberId from "../identity/MemberId.ts"
import * as Archive from "./Archive.ts"
import * as Lag from "./Lag.ts"
import * as Limits from "./Limits.ts"
import { Marks } from "./Marks.ts"
import * as Records from "./Records.ts"
import * as Verdict from "./Verdict.ts"
import { type Failure, type Member as Writing, Writer } from "./Writer.ts"

export type Member = Omit<Writing, "marks">

/** Mutable. It exists before raft starts, which asks for its pin. */
export class Shipper {
  private readonly marks = new Marks()
  /** The bucket has the entries up to here. Until that is known, the log keeps all. */
  private shippedIndex: number | undefined
  /** The log is too large, or has lost entries after that index already. */
  private isReleased = false
  private writer: { readonly own: Writer; readonly scope: Scope.Closeable } | undefined
  private followedAt = -Infinity
  private hasCheckedServer = false

  /** See `RaftNode.Options`. */
  readonly pinnedIndex = (): number =>
    this.isReleased ? Infinity : this.writer?.own.pinnedIndex ?? this.shippedIndex ?? 0

  /** Fails if the member has to stop. When it is interrupted, a leader uploads its last entries. */
  run(member: Member): Effect.Effect<never, MemberStopped> {
    return Effect.scoped(Effect.gen({ self: this }, function*() {
      const lag = yield* Lag.make(member.archive.bucket.url)
      yield* Effect.addFinalizer(() => Effect.gen(() => this.stopWriting()))
      yield* Effect.addFinalizer((exit) =>
        Exit.hasInterrupts(exit) ? Effect.gen(() => this.finish(member)) : Effect.void
      )
      yield* Effect.forkScoped(
        Effect.forever(Effect.andThen(Effect.gen(() => this.watchLog(member)), Periodic.pause(Limits.roundMillis)))
      )
      for (let failures = 0;;) {
        const begun = yield* Clock.currentTimeMillis
        const round = yield* Effect.result(Effect.gen(() => this.round(member)))
        if (round._tag === "Failure" && round.failure._tag === "MemberStopped") return yield* round.failure
        failures = round._tag === "Success" ? 0 : failures + 1
        yield* round._tag === "Success" ? lag.onRound(round.success, begun) : lag.onFailure(round.failure.message)
        if (round._tag === "Success" && round.success === "more") continue
        yield* Periodic.pause(Math.min(Limits.roundMillis * 2 ** Math.max(failures - 1, 0), Limits.retryMillisMax))
      }
    }))
  }

  /** It also runs while a request hangs. */
  private *watchLog({ log, node }: Member): Effect.fn.Return<void> {
    const { appliedIndex, previousIndex } = yield* node.status
    this.marks.add(yield* Clock.currentTimeMillis, appliedIndex)
    const pinned = this.writer?.own.pinnedIndex ?? (this.shippedIndex ??= previousIndex)
    this.marks.dropUpTo(Math.max(pinned, previousIndex))
    this.isReleased = pinned < previousIndex || (yield* log.sizeBytes) > Limits.logBytesMax
  }

  private *round(member: Member): Effect.fn.Return<Lag.Round, Failure> {
    const { role, term } = yield* member.node.status
    if (role !== "Leader" || this.writer?.own.term !== term) yield* this.stopWriting()
    if (role !== "Leader") return yield* this.follow(member)
    if (!this.hasCheckedServer) yield* Archive.checkServer(member.archive)
    this.hasCheckedServer = true
    if (this.writer === undefined) {
      const scope = Scope.makeUnsafe()
      this.writer = { scope, own: new Writer({ ...member, marks: this.marks }, term, yield* MemberId.make, scope) }
    }
    const progress = yield* Effect.result(this.writer.own.round())
    if (progress._tag === "Success") return progress.success
    const now = yield* member.node.status
    // The failure may only show that it was deposed.
    const isDeposed = (now.role !== "Leader" || now.term !== term) && progress.failure._tag !== "MemberStopped"
    return isDeposed ? "following" : yield* progress.failure
  }

  /** The leader reports a bucket that fails. Meanwhile this member keeps its entries. */
  private *follow(member: Member): Effect.fn.Return<Lag.Round> {
    const now = yield* Clock.currentTimeMillis
    if (this.marks.lastForRecord === undefined || Math.abs(now - this.followedAt) < Limits.heartbeatMillis) {
      return "following"
    }
    this.followedAt = now
    // A request that hangs must not hold up a new leader.
    const found = yield* Effect.option(Effect.timeout(Records.end(member.archive), Limits.startMillis))
    const end = Option.getOrUndefined(found)
    if (end !== undefined && Verdict.ofCluster("", end, member)._tag === "Own") this.shippedIndex = end.head.last.index
    return "following"
  }

  private *stopWriting(): Effect.fn.Return<void> {
    const { writer } = this
    if (writer === undefined) return
    this.shippedIndex = writer.own.pinnedIndex ?? this.shippedIndex
    this.writer = undefined
    yield* Scope.close(writer.scope, Exit.void)
  }

  private *finish({ node }: Member): Effect.fn.Return<void> {
    const writer = this.writer?.own
    if (writer === undefined || (yield* node.status).role !== "Leader") return
    yield* Effect.repeat(Effect.suspend(() => writer.round()), { while: (progress) => progress === "more" }).pipe(
      Effect.interruptible,
      Effect.timeout(Limits.stopMillis),
      Effect.catch(({ message }) => Effect.logWarning(`the backup may lack the last writes of this member: ${message}`))
    )
  }
}
