/**
 * The side that starts a session and makes all requests. It descends into the ranges whose hashes differ, fetches what
 * the other side has newer, and offers what it has newer itself. Rules come first.
 *
 * Values are stored as they are found. So a session after a broken one finds only the rest.
 */
import { Effect, Random } from "effect"
import { decode } from "../Bytes.ts"
import { GossipError } from "../GossipError.ts"
import { isNewer } from "../grants/Value.ts"
import * as Limits from "../Limits.ts"
import * as Pace from "../Pace.ts"
import * as DigestTree from "../tree/DigestTree.ts"
import { countOf, type Items } from "../tree/Offer.ts"
import type { Replica } from "../tree/Replica.ts"
import { type Channel, WireError } from "../wire/Wire.ts"
import * as Messages from "./Messages.ts"
import * as Side from "./Side.ts"

/** Counts of rules and values. Mutable, so that a broken session leaves its counts too. */
export class Tally {
  receivedCount = 0
  sentCount = 0
  /** By either side. */
  refusedCount = 0
  /** Why this side refused the first of them. */
  refusal: string | undefined
  /** Full pieces of large messages, in both directions. */
  pieceCount = 0
  /** The other member has refused the session, because it is being filled again. */
  isPeerIncomplete?: boolean
}

export interface Session {
  readonly replica: Replica["Service"]
  readonly channel: Channel
  /** Whose budget of signatures the received items use. */
  readonly sender: string
  readonly tally: Tally
}

interface Differences {
  /** Still to compare. */
  readonly ranges: Array<DigestTree.Range>
  readonly wanted: Array<Messages.Listed>
  readonly offered: Array<Messages.Listed>
}

const noEntries = DigestTree.emptyHash.slice(0, Messages.shortHashBytes)

const broken = (fault: string): WireError => new WireError({ message: `its answer is malformed: ${fault}` })

export const run: (session: Session) => Effect.Effect<void, WireError | GossipError> = Effect.fnUntraced(
  function*(session) {
    for (const part of ["rules", "values"] as const) {
      const { digests, isBusy } = yield* ask(session, Messages.hello, {})
      if (isBusy && digests.rules === Messages.incomplete.rules) {
        session.tally.isPeerIncomplete = true
        return yield* new GossipError({ reason: "Busy", message: "its data is being filled again: try again later" })
      }
      if (isBusy) return yield* new GossipError({ reason: "Busy", message: "it has other sessions: try again later" })
      if (digests[part] !== session.replica.digests()[part]) yield* reconcile(session, part)
    }
  }
)

const ask = <A, B>({ channel }: Session, request: Messages.Request<A, B>, value: A): Effect.Effect<B, WireError> =>
  channel.send(Messages.encode(request, value)).pipe(
    Effect.andThen(channel.receive),
    Effect.flatMap((bytes) => Effect.mapError(Effect.fromResult(decode(bytes, request.answer.read)), broken))
  )

const reconcile = Effect.fnUntraced(function*(session: Session, part: Messages.Part) {
  const found: Differences = { ranges: [DigestTree.whole], wanted: [], offered: [] }
  while (found.ranges.length > 0) {
    // In random order, so that values that are always refused cannot use up each session.
    const ranges = yield* Random.shuffle(found.ranges.splice(-Limits.rangesMax))
    const descriptions = yield* ask(session, Messages.describe, { part, ranges })
    if (descriptions.length !== ranges.length) return yield* broken("it describes other ranges")
    for (const [at, range] of ranges.entries()) yield* compare(session, part, range, descriptions[at]!, found)
    // A rule needs those of lower rank, so all differences of rules are found before one is sent.
    const countMax = part === "rules" ? 4 * Limits.rulesMax : Limits.batchItemsMax
    if (found.ranges.length > 0 && found.wanted.length + found.offered.length < countMax) continue
    yield* fetchAll(session, part, yield* namesOf(part, found.wanted.splice(0)))
    yield* offerAll(session, part, yield* namesOf(part, found.offered.splice(0)))
  }
})

/** Values come in random order, so that sessions that share a slow link move different ones. */
const namesOf = (part: Messages.Part, entries: Array<Messages.Listed>): Effect.Effect<Array<string>> =>
  part === "rules"
    ? Effect.succeed(entries.sort((a, b) => a.order - b.order).map(({ name }) => name))
    : Random.shuffle(entries.map(({ name }) => name))

const compare = Effect.fnUntraced(function*(
  { replica: { content } }: Session,
  part: Messages.Part,
  range: DigestTree.Range,
  theirs: Messages.Description,
  found: Differences
) {
  if (theirs._tag === "Branch") {
    if (range.depth === DigestTree.depthMax) return yield* broken("its tree is too deep")
    for (const [digit, hash] of Side.childHashes(content, part, range).entries()) {
      if (hash === theirs.hashes[digit]) continue
      const child = DigestTree.childOf(range, digit)
      if (theirs.hashes[digit] !== noEntries) found.ranges.push(child)
      else yield* Pace.forEach(Side.list(content, part, child), (own) => found.offered.push(own))
    }
    return
  }
  const others = new Map(theirs.entries.map((entry) => [entry.name, entry]))
  yield* Pace.forEach(Side.list(content, part, range), (own) => {
    const other = others.get(own.name)
    const isSame = other?.hash === own.hash
    if (!isSame && other !== undefined && isNewer({ ...other, time: other.order }, { ...own, time: own.order })) return
    others.delete(own.name)
    if (!isSame) found.offered.push(own)
  })
  found.wanted.push(...others.values())
})

const take = Effect.fnUntraced(function*({ replica, sender, tally }: Session, items: Items) {
  if (countOf(items) === 0) return
  const outcome = yield* replica.offer({ ...items, sender, origin: "session" })
  const refusals = Side.lasting(outcome)
  tally.receivedCount += countOf(outcome.added)
  tally.refusedCount += refusals.length
  tally.refusal ??= refusals[0]
})

const fetchAll = Effect.fnUntraced(function*(session: Session, part: Messages.Part, all: ReadonlyArray<string>) {
  for (let at = 0; at < all.length;) {
    const { count, items } = yield* ask(session, Messages.fetch, {
      part,
      names: all.slice(at, at + Limits.batchItemsMax)
    })
    if (count === 0) return yield* broken("it covers no key")
    yield* take(session, items)
    at += count
  }
})

const offerAll = Effect.fnUntraced(function*(session: Session, part: Messages.Part, all: ReadonlyArray<string>) {
  for (let at = 0; at < all.length;) {
    const { count, items } = yield* Side.read(session.replica, part, all.slice(at, at + Limits.batchItemsMax))
    const { addedCount, refusedCount, revocations } = yield* ask(session, Messages.offer, items)
    session.tally.sentCount += addedCount
    session.tally.refusedCount += refusedCount
    yield* take(session, { rules: revocations, values: [] })
    at += count
  }
})
