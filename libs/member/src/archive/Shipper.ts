/**
 * The part of a running member that keeps the backup up to date. The leader writes. All members keep the entries that are not uploaded,
 * so that the next leader can go on without a new base.
 */
import { Periodic } from "@dkv/base"
import type { MemberStopped } from "@dkv/raft"
import { Clock, Effect, Exit, Option, Schedule, Scope } from "effect"
import * as MemberId from "../identity/MemberId.ts"
import type { MemberIdentity } from "../identity/MemberIdentity.ts"
import * as Archive from "./Archive.ts"
import * as Lag from "./Lag.ts"
import * as Limits from "./Limits.ts"
import { Marks } from "./Marks.ts"
import * as Records from "./Records.ts"
import * as Verdict from "./Verdict.ts"
import { type Failure, type Member as Writing, type Progress, Writer } from "./Writer.ts"

export type Member = Omit<Writing, "marks">

type Round = Progress | "following"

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
  run(member: Member, identity: MemberIdentity): Effect.Effect<never, MemberStopped> {
    return Effect.scoped(Effect.gen({ self: this }, function*() {
      const lag = yield* Lag.make(member.archive.bucket.url, identity, () => this.writer?.own.baseFailure)
      yield* Effect.addFinalizer(() => Effect.gen(() => this.stopWriting()))
      yield* Effect.addFinalizer((exit) =>
        Exit.hasInterrupts(exit) ? Effect.gen(() => this.finish(member, lag)) : Effect.void
      )
      yield* Effect.forkScoped(
        Effect.forever(Effect.andThen(Effect.gen(() => this.watchLog(member)), Periodic.pause(Limits.roundMillis)))
      )
      for (let failures = 0;;) {
        const begun = yield* Clock.currentTimeMillis
        const round = yield* Effect.result(Effect.gen(() => this.round(member, lag, false)))
        if (round._tag === "Failure" && round.failure._tag === "MemberStopped") return yield* round.failure
        failures = round._tag === "Success" ? 0 : failures + 1
        if (round._tag === "Success" && round.success === "current") lag.onShipped(begun)
        yield* lag.onRound(round._tag === "Failure" ? round.failure.message : undefined)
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

  private *round(member: Member, lag: Lag.Lag, isLast: boolean): Effect.fn.Return<Round, Failure> {
    const { role, term } = yield* member.node.status
    lag.onRole(role === "Leader")
    if (role !== "Leader" || this.writer?.own.term !== term) yield* this.stopWriting()
    if (role !== "Leader") return yield* this.follow(member, lag)
    if (!this.hasCheckedServer) yield* Archive.checkServer(member.archive)
    this.hasCheckedServer = true
    if (this.writer === undefined) {
      const scope = Scope.makeUnsafe()
      this.writer = { scope, own: new Writer({ ...member, marks: this.marks }, term, yield* MemberId.make, scope) }
    }
    const progress = yield* Effect.result(this.writer.own.round(isLast))
    if (progress._tag === "Success") return progress.success
    const now = yield* member.node.status
    // The failure may only show that it was deposed.
    const isDeposed = (now.role !== "Leader" || now.term !== term) && progress.failure._tag !== "MemberStopped"
    return isDeposed ? "following" : yield* progress.failure
  }

  /** The leader reports a bucket that fails. Meanwhile this member keeps its entries. */
  private *follow(member: Member, lag: Lag.Lag): Effect.fn.Return<Round> {
    const now = yield* Clock.currentTimeMillis
    if (Math.abs(now - this.followedAt) < Limits.heartbeatMillis) return "following"
    this.followedAt = now
    const { lastIndex } = yield* member.node.status
    // A request that hangs must not hold up a new leader.
    const found = yield* Effect.option(Effect.timeout(Records.end(member.archive), Limits.startMillis))
    const end = Option.getOrUndefined(found)
    if (end === undefined || Verdict.ofCluster("", end, member)._tag !== "Own") return "following"
    this.shippedIndex = end.head.last.index
    const shippedAt = this.shippedIndex >= lastIndex ? now : end.head.marks.at(-1)?.[0]
    if (shippedAt !== undefined) lag.onShipped(shippedAt)
    return "following"
  }

  private *stopWriting(): Effect.fn.Return<void> {
    const { writer } = this
    if (writer === undefined) return
    this.shippedIndex = writer.own.pinnedIndex ?? this.shippedIndex
    this.writer = undefined
    yield* Scope.close(writer.scope, Exit.void)
  }

  /** Only the one member of a cluster can tell that no other goes on. */
  private *finish(member: Member, lag: Lag.Lag): Effect.fn.Return<void> {
    const { configuration, role } = yield* member.node.status
    if (role !== "Leader") return
    yield* Effect.gen(() => this.round(member, lag, configuration.members.length === 1)).pipe(
      Effect.repeat({ while: (round) => round === "more" }),
      Effect.repeat({ while: (round) => round === "waiting", schedule: Schedule.spaced(Limits.roundMillis / 10) }),
      Effect.interruptible,
      Effect.timeout(Limits.stopMillis),
      Effect.catch(({ message }) => Effect.logWarning(`the backup may lack the last writes of this member: ${message}`))
    )
  }
}
