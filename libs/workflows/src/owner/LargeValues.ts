/** The large values of a run during one round at its owner. */
import { Effect, Exit, Scope } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import { persistently } from "@dkv/shards/base/Retries"
import * as Warnings from "@dkv/shards/base/Warnings"
import type { Pin } from "@dkv/shards/storage/Commits"
import { withRank } from "@dkv/shards/storage/space/Overdraft"
import type { Quota } from "@dkv/shards/storage/space/Quota"
import type { Journal } from "../journal/Journal.ts"
import * as Uploads from "../large/Uploads.ts"
import * as Text from "../large/Text.ts"
import * as Values from "../large/Values.ts"
import type { RunServices } from "./RunServices.ts"

export interface Setting {
  readonly shared: RunServices
  readonly journal: Journal
  /** As for the `Writer` of the round. */
  readonly quota: () => Quota | undefined
  readonly rank: () => number
  /** Called when the journal has got a large value. No line of the shared journal may name it. */
  readonly onGrowth: () => void
}

/** Mutable. */
export class LargeValues {
  readonly pins: Array<Pin> = []
  private readonly setting: Setting
  private scope: Scope.Closeable | undefined

  constructor(setting: Setting) {
    this.setting = setting
  }

  /** Takes the value as it is now, and packs it in its turn. Its memory counts at once, so further runs wait. */
  pack(value: unknown): Effect.Effect<Values.Reference> {
    const { journal, onGrowth, shared: { uploads } } = this.setting
    const bytes = Text.longLengthOf(value)
    const packing = uploads.withPermit(Values.packInTurns(Text.of(value)))
    return Effect.suspend(() => {
      journal.unpackedBytes += bytes
      onGrowth()
      return Effect.ensuring(packing, Effect.sync(() => void (journal.unpackedBytes -= bytes)))
    })
  }

  /** Stores the parts of a value, and returns a revision that has them all. They stay at least until the round ends. */
  keep(reference: Values.Reference): Effect.Effect<number> {
    return Effect.gen({ self: this }, function*() {
      const { journal, onGrowth, quota, rank, shared: { store, sender: { reserve }, uploads } } = this.setting
      // A run mostly returns a value that its journal has counted already.
      if (!journal.large.some(({ hash }) => hash === reference.hash)) journal.countLarge(reference)
      onGrowth()
      while ((yield* quota()?.admit(reference.bytes) ?? Effect.succeed(true)) === false) {
        yield* Warnings.warn("no room for runs", `runs wait: ${yield* reserve.explain}`)
        yield* Effect.sleep(Limits.fullRetryMillis)
      }
      const attempt = Effect.flatMap(
        Scope.fork(this.scope ??= Scope.makeUnsafe()),
        (scope) =>
          Uploads.upload(withRank(store, rank()), journal.start!.envelope.address, reference).pipe(
            Scope.provide(scope),
            Effect.onError(() => Scope.close(scope, Exit.void))
          )
      )
      const { pin, revision } = yield* persistently("store a large value")(uploads.withPermit(attempt))
      this.pins.push(pin)
      return revision
    })
  }

  /** The round does not wait for the end of the pins. */
  close(): void {
    if (this.scope !== undefined) this.setting.shared.fork(Scope.close(this.scope, Exit.void))
  }
}
