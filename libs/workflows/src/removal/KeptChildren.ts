/**
 * A finished child stays while its parent may replay. Retention would look at it again after each of its retention times, which may be a
 * minute. So it lists the child a week ahead, and notes that below the parent. The parent lists it at its true time again when its round
 * ends. If that fails, as at a crash or on an older runner, the child only stays for the rest of that week.
 */
import { Effect, Option } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import * as Layout from "@dkv/shards/storage/Layout"
import * as Records from "@dkv/shards/storage/Records"
import type { Commits } from "@dkv/shards/storage/Commits"
import type { Store } from "@dkv/shards/storage/Store"
import * as Format from "../journal/Format.ts"
import type { Journal } from "../journal/Journal.ts"
import type * as RunRequests from "../requests/RunRequests.ts"

const aheadMillis = 7 * 86_400_000

const tag = "kept"

/** The payload of a note. */
interface Note {
  /** The key of the child in the list, without the prefix of the application. */
  readonly listed: string
  readonly endedAt: number
}

export interface Child {
  readonly key: string
  readonly requestId: string
  readonly record: Format.Ended
}

/** Returns false if the parent has changed meanwhile. */
export const keep = (
  { layout }: Store,
  commits: Commits,
  { created, replied, start: { envelope: { address, requestId } } }: RunRequests.Found,
  children: ReadonlyArray<Child>,
  now: number
): ReturnType<Commits["attempt"]> =>
  commits.attempt((changes) => {
    changes.created.set(layout.keyed(address, "run", ""), created)
    changes.expected.set(layout.replies(requestId), replied)
    for (const child of children) {
      const ahead = Layout.withTime(child.key, now + aheadMillis)
      const note: Note = { listed: ahead.slice(layout.prefix.length), endedAt: Layout.timeOf(child.key) }
      changes.writes.set(child.key, undefined).set(ahead, Records.encode(child.record)).set(
        layout.keyed(address, tag, child.requestId),
        Records.encode(Format.row(child.requestId, address, tag, child.requestId, note))
      )
    }
  })

/** Follows the end of a round. No note comes after the result of a run. */
export const release = Effect.fnUntraced(
  function*({ commits, store: { client, layout } }: RunRequests.Access, journal: Journal) {
    if (!journal.entries.values().some(({ child }) => child !== undefined)) return
    const prefix = layout.requests(journal.start!.envelope.address, tag)
    for (let more = true; more;) {
      const page = yield* client.page({ prefix, limit: Limits.batchMax })
      if (page.kvs.length === 0) return
      const rows = page.kvs.map((stored) => Records.decode<Format.Row>(stored))
      const notes = rows.map(({ envelope }) => envelope.payload as Note)
      const { kvs } = yield* client.getMany(notes.map(({ listed }) => layout.prefix + listed))
      yield* commits.attempt(({ writes }) => {
        for (const row of rows) writes.set(layout.request(Records.nameOf(row)), undefined)
        for (const [at, { endedAt, listed }] of notes.entries()) {
          const record = Option.getOrUndefined(kvs[at]!)?.value
          const key = layout.prefix + listed
          if (record !== undefined) writes.set(key, undefined).set(Layout.withTime(key, endedAt), record)
        }
      })
      more = page.more
    }
  },
  Effect.catch(({ message }) =>
    Effect.logWarning(`the finished children of a run may stay for a week longer: ${message}`)
  )
)
