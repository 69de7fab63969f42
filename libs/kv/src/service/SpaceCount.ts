/**
 * Counts the size of a store whose size is not known, because it comes from an older version. The leader does so once:
 * a command fixes the revision, all members count the changes from there on, and a second command has the size of all
 * keys at that revision.
 */
import { Monotonic } from "@dkv/protocol"
import { Phrases } from "@dkv/protocol/internal"
import { StateMachine } from "@dkv/raft"
import type { RaftNode } from "@dkv/raft"
import { Effect } from "effect"
import * as Command from "../command/Command.ts"
import * as Features from "../command/Features.ts"
import * as History from "../mvcc/History.ts"
import type { KvReader } from "../KvReader.ts"
import * as Limits from "../Limits.ts"
import * as Pages from "../format/Pages.ts"
import * as Space from "../format/Space.ts"
import { type Store, storedMeta } from "../apply/Store.ts"
import { corrupt, fromStorage } from "../format/StoreFailure.ts"
import { endOfKeys, type Range } from "../format/KeyRange.ts"

/** Reads all keys, with pauses, so that the member can do other work. */
export const measure = (store: Store): Effect.Effect<
  { readonly since: number; readonly live: number },
  StateMachine.StateMachineError
> =>
  Effect.scoped(Effect.gen(function*() {
    yield* store.settled
    const reader = yield* fromStorage(store.storage.snapshot)
    const { compactedRevision, space: { since } } = yield* storedMeta(reader)
    // Then old changes are missing although nothing is damaged.
    if (compactedRevision > since) {
      return yield* new StateMachine.StateMachineError({
        reason: "Io",
        message: `revision ${since}, at which the count began, is compacted: begin again`
      })
    }
    let live = 0
    let rest: Range = { from: "", to: endOfKeys }
    while (true) {
      const begun = yield* Monotonic.now
      const page = yield* Pages.readKeys(reader, rest, false)
      for (let start = 0; start < page.rows.length; start += Limits.largeRowsMax) {
        const part = page.rows.slice(start, start + Limits.largeRowsMax)
        const rows = yield* History.storedRowsAt(reader, part, since)
        for (const [at, row] of rows.entries()) {
          if (row === undefined) return yield* corrupt(`a change after revision ${since} is missing`)
          live += Space.bytesOf(part[at]!.key.length - 1, row)
        }
      }
      if (page.complete) return { since, live }
      rest = page.rest
      yield* Effect.sleep(((yield* Monotonic.now) - begun) * Limits.cleaningPauseFactor)
    }
  }))

const warning = (space: Space.Space): string => {
  const size = `it has ${Phrases.size(Space.used(space))}, and the limit is ${Phrases.size(space.bytesMax)}`
  const what = Space.isAtLimit(space)
    ? `the store is full: ${size}. Writes that add data are refused`
    : `the store is nearly full: ${size}. There, writes that add data are refused`
  return `${what}: delete keys, remove old revisions with dkvctl compact, ` +
    "or raise the limit with dkvctl cluster-settings --space-limit"
}

/** Of a leader: counts the store if that was not done, and warns when it is nearly full or has an alarm. */
export const run = (
  raft: RaftNode.RaftNode["Service"],
  { countSpace, space }: KvReader["Service"],
  send: (command: Uint8Array) => Effect.Effect<unknown, { readonly message: string }>
): Effect.Effect<void> =>
  countSpace === undefined || space === undefined ? Effect.void : Effect.gen(function*() {
    let warnedAt = -Infinity
    let alarmed = ""
    const count = Effect.gen(function*() {
      yield* send(Command.beginCount)
      const { live, since } = yield* countSpace
      yield* send(Command.encodeEndOfCount(since, live))
    })
    let isCounted = false
    while (true) {
      // The limit does not hold before the store is counted.
      yield* Effect.sleep(isCounted ? Limits.spaceCheckMillis : Limits.spaceFirstCheckMillis)
      const { level = 1, role } = yield* raft.status
      if (role !== "Leader" || level < Features.levels.space) continue
      const present = yield* space
      isCounted = true
      if (!present.isCounted) {
        yield* Effect.catch(count, ({ message }) => Effect.logDebug(`the store could not be counted: ${message}`))
        continue
      }
      const alarms = Space.alarmsOf(present).map(({ kind, member }) => `${kind} of member ${member}`).join(", ")
      if (alarms !== alarmed && alarms !== "") {
        yield* Effect.logWarning(`writes that add data are refused until these alarms are disarmed: ${alarms}`)
      }
      alarmed = alarms
      const at = yield* Monotonic.now
      const isNearlyFull = present.bytesMax > 0 &&
        Space.used(present) >= Limits.spaceWarningShare * present.bytesMax
      if (!isNearlyFull || at - warnedAt < Limits.spaceWarningMillis) continue
      warnedAt = at
      yield* Effect.logWarning(warning(present))
    }
  })
